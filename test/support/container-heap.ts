/**
 * Returns Node.js options for the heap that V8 chooses in a container, on Node.js 24, which has the largest. Without
 * the second option, V8 sizes the young generation for this machine: up to 192 MiB, instead of 3 MiB in a container of 512 MiB.
 */
export function containerHeapOptions(containerMiB: number): string[] {
  const semiSpaceMiB = containerMiB <= 512 ? 1 : Math.min(containerMiB / 64, 64);
  return [`--max-old-space-size=${containerMiB / 2}`, `--max-semi-space-size=${semiSpaceMiB}`];
}
