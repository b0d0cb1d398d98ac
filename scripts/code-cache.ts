import type { RangeReader } from "./chunk-loader.ts";

/** Returns the path of a script's V8 code cache, which is valid for only one build of Node.js. */
export function codeCachePath(script: string): string {
  return `${script}.${process.version}-${process.platform}-${process.arch}.cache`;
}

/** Joins the code caches of all chunks. The result begins with the offset of each and of the end, as 32-bit integers. */
export function joinCodeCaches(caches: readonly Buffer[]): Buffer {
  const offsets = new Uint32Array(caches.length + 1);
  offsets[0] = offsets.byteLength;
  for (const [index, cache] of caches.entries()) offsets[index + 1] = offsets[index]! + cache.length;
  return Buffer.concat([new Uint8Array(offsets.buffer), ...caches]);
}

/** Returns a function that reads the code cache of one of `count` chunks from the result of `joinCodeCaches`. */
export function codeCacheReader(read: RangeReader, count: number): (index: number) => Buffer {
  const offsets = new Uint32Array(new Uint8Array(read(0, 4 * (count + 1))).buffer);
  return (index) => read(offsets[index]!, offsets[index + 1]!);
}
