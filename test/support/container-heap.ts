/**
 * Returns Node.js options for a heap that is at least as large as the one that V8 chooses in a container. Without the
 * second option, it sizes the young generation for this machine: up to 192 MiB on Node.js 24, instead of 3 MiB in a container of 512 MiB.
 */
export function containerHeapOptions(containerMiB: number): string[] {
  const semiSpaceMiB = Math.min(Math.max(containerMiB / 64, 16), 64);
  return [`--max-old-space-size=${containerMiB / 2}`, `--max-semi-space-size=${semiSpaceMiB}`];
}
