import { KvorumError } from "../base/errors.ts";
import { ReplyError } from "../protocol/reply.ts";
import { type BloomFilter, damagedFilter, olderFilter, oversizedFilter } from "../rdb/bloom/filter.ts";
import { decodeHeader, encodeHeader, isStorable } from "../rdb/bloom/header.ts";
import type { ValueSink } from "../rdb/value.ts";
import { isUnsupported, type SendCommand } from "./cluster-keys.ts";
import { valid } from "./pages.ts";

/**
 * Reads a Bloom filter with BF.SCANDUMP, and passes it to `sink`. The header is read first, so the result has every item
 * that the filter had then.
 */
export async function readFilterInChunks(ask: SendCommand, key: Buffer, sink: ValueSink): Promise<void> {
  let iterator = 0;
  const next = async (): Promise<Buffer> => {
    const [following, chunk] = valid(await ask(["BF.SCANDUMP", key, iterator])) as [number, Buffer];
    iterator = following;
    return chunk;
  };
  const encoded = await next();
  const header = decodeHeader(encoded, 0, encoded.length);
  if (header === undefined) return sink.unknown(`${olderFilter}, or ${damagedFilter}`);
  if (!isStorable(header.layers)) return sink.unknown(oversizedFilter());
  const bitmaps = header.layers.map(({ bytes }) => Buffer.alloc(bytes));
  for (const bitmap of bitmaps)
    for (let at = 0; at < bitmap.length;) {
      const chunk = await next();
      if (iterator === 0 || at + chunk.length > bitmap.length)
        throw new KvorumError("ERR", "the Bloom filter was replaced while it was being read");
      at += chunk.copy(bitmap, at);
    }
  if (sink.filter === undefined) sink.unknown("a Bloom filter");
  else sink.filter({ ...header, bitmaps });
}

/** Yields the arguments of BF.LOADCHUNK that create a filter, with chunks of up to `chunkBytes`. Zero bytes need none. */
export function* chunksOf(
  filter: BloomFilter,
  chunkBytes: number,
): Iterable<[iterator: number, data: Buffer]> {
  const zeros = Buffer.alloc(chunkBytes);
  let iterator = 1;
  yield [iterator, encodeHeader(filter)];
  for (const bitmap of filter.bitmaps)
    for (let at = 0; at < bitmap.length; at += chunkBytes) {
      const chunk = bitmap.subarray(at, at + chunkBytes);
      iterator += chunk.length;
      if (!chunk.equals(zeros)) yield [iterator, chunk];
    }
}

/** Returns why a destination cannot store the Bloom filters of Redis, or "" if it can. Its RESTORE would report only bad data. */
export async function missingFilterSupport(ask: SendCommand, key: Buffer): Promise<string> {
  // This write always fails. Valkey's filters lack it.
  const reply = await ask(["BF.LOADCHUNK", key, -1, ""]);
  if (!(reply instanceof ReplyError) || !isUnsupported(reply)) return "";
  return "the cluster lacks the Bloom filters of Redis: load the module RedisBloom";
}
