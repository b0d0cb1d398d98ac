/**
 * Returns Node.js options for the heap that V8 chooses in a container. Without the second option, V8 sizes the young
 * generation for this machine, instead of 12 MiB in a container of 512 MiB.
 */
export function containerHeapOptions(containerMiB: number): string[] {
  return [
    `--max-old-space-size=${containerMiB / 2}`,
    `--max-semi-space-size=${Math.ceil(containerMiB / 128)}`,
  ];
}
