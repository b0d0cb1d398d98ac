import { limits } from "../../../base/limits.ts";
import { copyBytes } from "../../../base/words.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, isEtcdKey, valueStart } from "../../storage/memory/record.ts";
import { isChunked, stringLength } from "../../storage/trees/head.ts";
import { ChunkWriter } from "../../structures/strings/chunk-writer.ts";
import { openString } from "../../structures/strings/string-reader.ts";
import { growValue } from "../shared/values.ts";

/**
 * Gives the first key its next version, with a string of at least `size` bytes, and returns the handle for
 * `overwrite`. `handle` is 0 for a missing key. A string over `contiguousBytesMax` is converted to chunks.
 */
export function beginEdit(
  x: Execution,
  handle: number,
  size: number,
  contiguousBytesMax: number = limits.editedBytesMax,
): number {
  const { arena } = x.keyspace;
  const length = Math.max(size, stringLength(arena, handle));
  if (isChunked(arena, handle)) return writer.open(x, handle).update(handle, length);
  // Only a contiguous string can have the flag that protects etcd's keys from eviction.
  const bytesMax = handle !== 0 && isEtcdKey(arena, handle) ? limits.valueBytesMax : contiguousBytesMax;
  if (length <= bytesMax || !x.state.rules.chunkedStrings) return growValue(x, handle, size);
  if (handle === 0) return writer.open(x).put(1, length);
  const old = openString(x.keyspace, handle).bytes();
  x.extraWork += old.length;
  return writer.open(x).write(0, old, 0, old.length).update(handle, length);
}

/** Writes bytes[from, to) at `offset`, within the string that `beginEdit` has returned. */
export function overwrite(
  x: Execution,
  handle: number,
  offset: number,
  bytes: Buffer,
  from: number,
  to: number,
): void {
  const { arena } = x.keyspace;
  if (isChunked(arena, handle))
    writer.open(x, handle).write(offset, bytes, from, to).save(handle, stringLength(arena, handle));
  else copyBytes(bytes, from, to, bytesOf(arena, handle), valueStart(arena, handle) + offset);
}

const writer = new ChunkWriter();
