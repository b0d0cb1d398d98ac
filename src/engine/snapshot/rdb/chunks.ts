import { limits } from "../../../base/limits.ts";
import type { Output } from "../../../rdb/output.ts";

/** Runs `steps`, which write to `out`, and yields the output in chunks of at most `limits.rdbChunkBytes`. */
export function* chunksOf(steps: Iterable<void>, out: Output): Generator<Buffer, void> {
  for (const _ of steps) if (out.end >= limits.rdbChunkBytes / 2) yield* split(out.take());
  yield* split(out.take());
}

/** Divides a buffer into chunks of at most `limits.rdbChunkBytes`. */
export function* split(bytes: Buffer): Generator<Buffer, void> {
  for (let at = 0; at < bytes.length; at += limits.rdbChunkBytes)
    yield bytes.subarray(at, at + limits.rdbChunkBytes);
}
