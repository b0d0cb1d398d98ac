/** By default, V8 gives the old generation half of the memory, but at least this. */
const defaultBytesMin = 268_435_456; // 256 MiB

/**
 * Returns the limit of V8's old generation, or undefined if it is unknown. V8 reports only `heapBytesMax`, which
 * includes a young generation of 3 to 192 MiB, depending on the memory and the version.
 *
 * @param options NODE_OPTIONS, followed by the options of the command line.
 */
export function oldHeapBytesOf(
  options: string,
  memoryBytes: number,
  heapBytesMax: number,
): number | undefined {
  if (/--max[-_](?:heap[-_]size|old[-_]space[-_]size[-_]percentage)/.test(options)) return undefined;
  const givenMiB = Number([...options.matchAll(/--max[-_]old[-_]space[-_]size="?(\d+)/g)].at(-1)?.[1]);
  const bytes = givenMiB > 0 ? givenMiB * 2 ** 20 : Math.max(memoryBytes / 2, defaultBytesMin);
  return bytes < heapBytesMax ? bytes : undefined;
}
