import { viewOf } from "../../../base/words.ts";
import type { Arena } from "../../storage/memory/arena.ts";
import {
  bytesOf,
  collectionFlag,
  etcdFlags,
  firstByte,
  firstWord,
  headerBytes,
  keyLengthAt,
  lengthMask,
  viewOfPage,
  wordsOf,
} from "../../storage/memory/record.ts";
import { encodingShift, kinds, smallHeadBytes, timedEncoding, treeBit } from "../../storage/trees/head.ts";
import { shortTextEnd } from "../../storage/trees/pack.ts";

/**
 * Fast path that finds a field's value directly in the record of a hash. Most hashes are small and have no
 * field TTLs, and one scan of their bytes is faster than opening them with `Hash`.
 *
 * Returns the offset of the value in the record's page, after its length byte, or `absent` if there is no
 * such field. Returns `elsewhere` if the caller must use `Hash`, because the record is not such a hash or has
 * a long field or value.
 */
export function findInPlace(arena: Arena, handle: number, field: Buffer, from: number, to: number): number {
  const words = wordsOf(arena, handle);
  const word = firstWord(handle);
  const word0 = words[word]!;
  if ((word0 & etcdFlags) !== collectionFlag) return elsewhere;
  const page = viewOfPage(arena, handle);
  const start = firstByte(handle) + headerBytes(word0) + keyLengthAt(words, word);
  if ((page.getUint8(start) & formMask) !== kinds.hash) return elsewhere;
  const end = start + (word0 & lengthMask);
  const length = to - from;
  const other = viewOf(field);
  for (let at = start + smallHeadBytes; at < end;) {
    const fieldLength = page.getUint8(at++);
    if (fieldLength >= shortTextEnd) return elsewhere;
    const value = at + fieldLength;
    const valueLength = page.getUint8(value);
    if (valueLength >= shortTextEnd) return elsewhere;
    if (fieldLength === length && isSame(page, at, other, from, to)) return value + 1;
    at = value + 1 + valueLength;
  }
  return absent;
}

export const absent = 0;
export const elsewhere = -1;

/** The header bits that distinguish a small hash without TTLs from all other collections. */
const formMask: number = 7 | treeBit | (timedEncoding << encodingShift);

function isSame(page: DataView, offset: number, other: DataView, from: number, to: number): boolean {
  let at = offset;
  let i = from;
  for (; i + 4 <= to; i += 4, at += 4) if (page.getInt32(at, true) !== other.getInt32(i, true)) return false;
  for (; i < to; i++, at++) if (page.getUint8(at) !== other.getUint8(i)) return false;
  return true;
}

/** The length of the value that `findInPlace` has found. */
export function lengthInPlace(arena: Arena, handle: number, value: number): number {
  return bytesOf(arena, handle)[value - 1]!;
}
