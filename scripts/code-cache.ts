import type { RangeReader } from "./chunk-loader.ts";

/** Returns the path of a script's V8 code cache, which is valid for only one build of Node.js. */
export function codeCachePath(script: string): string {
  return `${script}.${process.version}-${process.platform}-${process.arch}.cache`;
}

/** Joins the code caches of all chunks. The result begins with the start and end offsets of each, as 32-bit integers. */
export function joinCodeCaches(caches: readonly Buffer[]): Buffer {
  const offsets = Buffer.alloc(8 * caches.length);
  let end = offsets.length;
  for (const [index, cache] of caches.entries()) {
    offsets.writeUInt32LE(end, 8 * index);
    end += cache.length;
    offsets.writeUInt32LE(end, 8 * index + 4);
  }
  return Buffer.concat([offsets, ...caches]);
}

/** Reads the code cache of one chunk from the result of `joinCodeCaches`. */
export function readCodeCache(read: RangeReader, index: number): Buffer {
  const offsets = read(8 * index, 8 * index + 8);
  return read(offsets.readUInt32LE(0), offsets.readUInt32LE(4));
}
