import type { Arena } from "./arena.ts";

/**
 * A record holds a key, its value and its metadata in one arena slot. Its layout in 32-bit words:
 *
 *     word 0   flags: history | deadline | raw | collection | short, 1 bit each | value length 27 bits
 *     word 1   key length 16 bits | modified revision, high 16 bits
 *     word 2   modified revision, low 32 bits
 *   ┌ word     deadline, low 32 bits            ┐
 *   │ word     deadline, sign and high 21 bits  │ if `deadline`: ms since 1970, negative if absolute
 *   └ word     index in its deadline heap       ┘
 *     word     created revision, low 32 bits                                if `history`
 *   ┌ word     version, high 16 bits | created revision, high 16 bits     ┐ if `history` and not `short`
 *   └ word     version, low 32 bits                                       ┘
 *     key bytes, value bytes
 *
 * The "history" words hold the created revision and the version. Most keys of a cache are written once and
 * omit them: created = modified and version = 1. Most other keys are short and rarely written, and use the
 * "short" form: the version takes the upper byte of the key length, and both revisions share their high bits.
 * Revisions and versions have 48 bits, enough for nine years at a million writes per second.
 */
export const historyFlag: number = 1 << 31;
export const deadlineFlag: number = 1 << 30;
/** The value was edited in place (APPEND, SETRANGE), so OBJECT ENCODING returns "raw". */
export const rawFlag: number = 1 << 29;
/** The value is a collection or a chunked string, and begins with a header (../trees/head.ts). */
export const collectionFlag: number = 1 << 28;
/**
 * `rawFlag` and `collectionFlag` together mark a string that was written through the etcd API, which exempts
 * it from eviction. The mark stays until the key is deleted or replaced by a collection.
 */
export const etcdFlags: number = rawFlag | collectionFlag;
/**
 * Marks the compact header form, in which the created revision and the version take one extra word instead of
 * three.
 */
export const shortFormFlag: number = 1 << 27;
export const lengthMask = 0x07ffffff;
/** Maximum key length and maximum version of a record with `shortFormFlag`. */
const shortFormMax = 255;

const headerWords = 3;
const deadlineWords = 3;

/** Maximum header size in bytes, with all optional words present. */
export const headerBytesMax = 36;

/** The size of a record's header, given its first word. */
export function headerBytes(word0: number): number {
  return 12 + ((word0 >>> 31) + ((word0 >>> 30) & 1)) * 12 - ((word0 >>> 24) & 8);
}

/** Index of a record's first word in the words of its page. */
export function firstWord(handle: number): number {
  return (handle & 0x1ffff) << 1;
}

/** Index of a record's first byte in the bytes of its page. */
export function firstByte(handle: number): number {
  return (handle & 0x1ffff) << 3;
}

export function wordsOf(arena: Arena, handle: number): Int32Array {
  return arena.words[handle >>> 17]!;
}

export function bytesOf(arena: Arena, handle: number): Buffer {
  return arena.bytes[handle >>> 17]!;
}

/** The page of a record as a DataView, for unaligned access. */
export function viewOfPage(arena: Arena, handle: number): DataView {
  return arena.views[handle >>> 17]!;
}

export function keyLength(arena: Arena, handle: number): number {
  return keyLengthAt(wordsOf(arena, handle), firstWord(handle));
}

/** The key length of the record that starts at word `at`. */
export function keyLengthAt(words: Int32Array, at: number): number {
  return (words[at + 1]! >>> 16) & (0xffff >>> ((words[at]! >>> 24) & 8));
}

/** The offset of the key in the record's page (`bytesOf`). */
export function keyStart(arena: Arena, handle: number): number {
  return firstByte(handle) + headerBytes(wordsOf(arena, handle)[firstWord(handle)]!);
}

/** Compares two records by the bytes of their keys. The result is negative if `a` comes first. */
export function compareKeys(arena: Arena, a: number, b: number): number {
  const startA = keyStart(arena, a);
  const startB = keyStart(arena, b);
  const lengthA = keyLength(arena, a);
  const lengthB = keyLength(arena, b);
  const bytesA = bytesOf(arena, a);
  const bytesB = bytesOf(arena, b);
  const length = Math.min(lengthA, lengthB);
  if (length > loopedBytesMax)
    return bytesA.compare(bytesB, startB, startB + lengthB, startA, startA + lengthA);
  for (let i = 0; i < length; i++) {
    const difference = bytesA[startA + i]! - bytesB[startB + i]!;
    if (difference !== 0) return difference;
  }
  return lengthA - lengthB;
}

/** Keys up to this length are compared in a loop, which is faster than a call into Node.js. */
const loopedBytesMax = 64;

export function valueLength(arena: Arena, handle: number): number {
  return wordsOf(arena, handle)[firstWord(handle)]! & lengthMask;
}

/** The offset of the value in the record's page (`bytesOf`). */
export function valueStart(arena: Arena, handle: number): number {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  return firstByte(handle) + headerBytes(words[at]!) + keyLengthAt(words, at);
}

/** The current size of a record in bytes, including its header. */
export function recordLength(arena: Arena, handle: number): number {
  const word0 = wordsOf(arena, handle)[firstWord(handle)]!;
  return recordBytes(word0, keyLength(arena, handle), word0 & lengthMask);
}

export function isRaw(arena: Arena, handle: number): boolean {
  return (wordsOf(arena, handle)[firstWord(handle)]! & etcdFlags) === rawFlag;
}

/** Whether the value is a collection or a chunked string. */
export function isCollection(arena: Arena, handle: number): boolean {
  return (wordsOf(arena, handle)[firstWord(handle)]! & etcdFlags) === collectionFlag;
}

/** Whether the key was written through the etcd API. */
export function isEtcdKey(arena: Arena, handle: number): boolean {
  return flagsOf(arena, handle) === etcdFlags;
}

/** Marks a string as written through the etcd API. */
export function markEtcdKey(arena: Arena, handle: number): void {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  words[at] = words[at]! | etcdFlags;
}

/** The kind of a record's value: `rawFlag`, `collectionFlag`, `etcdFlags`, or 0. */
export function flagsOf(arena: Arena, handle: number): number {
  return wordsOf(arena, handle)[firstWord(handle)]! & (rawFlag | collectionFlag);
}

/** Sets the kind of a record's value (see `flagsOf`) and its length. */
export function setFlagsAndLength(arena: Arena, handle: number, flags: number, length: number): void {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  words[at] = (words[at]! & (historyFlag | shortFormFlag | deadlineFlag)) | flags | length;
}

export function markRaw(arena: Arena, handle: number): void {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  words[at] = words[at]! | rawFlag;
}

/** The expiry time of a record, encoded as described in ../keys/deadline.ts; 0 for none. */
export function deadlineOf(arena: Arena, handle: number): number {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  if ((words[at]! & deadlineFlag) === 0) return 0;
  return words[at + headerWords + 1]! * 2 ** 32 + (words[at + headerWords]! >>> 0);
}

export function writeDeadline(words: Int32Array, at: number, deadline: number): void {
  words[at + headerWords] = deadline | 0;
  words[at + headerWords + 1] = Math.floor(deadline / 2 ** 32);
}

export function heapIndexOf(arena: Arena, handle: number): number {
  return wordsOf(arena, handle)[firstWord(handle) + headerWords + 2]!;
}

export function setHeapIndex(arena: Arena, handle: number, index: number): void {
  wordsOf(arena, handle)[firstWord(handle) + headerWords + 2] = index;
}

export function modifiedOf(arena: Arena, handle: number): number {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  return (words[at + 1]! & 0xffff) * 2 ** 32 + (words[at + 2]! >>> 0);
}

export function createdOf(arena: Arena, handle: number): number {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  if (words[at]! >= 0) return modifiedOf(arena, handle);
  const history = historyAt(words[at]!, at);
  const high = words[(words[at]! & shortFormFlag) === 0 ? history + 1 : at + 1]! & 0xffff;
  return high * 2 ** 32 + (words[history]! >>> 0);
}

/** The number of writes to a key since it was created, including the first. */
export function versionOf(arena: Arena, handle: number): number {
  const words = wordsOf(arena, handle);
  const at = firstWord(handle);
  if (words[at]! >= 0) return 1;
  if ((words[at]! & shortFormFlag) !== 0) return words[at + 1]! >>> 24;
  const history = historyAt(words[at]!, at);
  return (words[history + 1]! >>> 16) * 2 ** 32 + (words[history + 2]! >>> 0);
}

/** Returns the flags of the smallest header that can store these revisions and this version. */
export function historyFor(keyBytes: number, created: number, modified: number, version: number): number {
  if (version === 1 && created === modified) return 0;
  const isShortForm =
    keyBytes <= shortFormMax && version <= shortFormMax && highBits(created) === highBits(modified);
  return isShortForm ? historyFlag | shortFormFlag : historyFlag;
}

/** Writes words 1 and 2 of a record's header: the length of the key and the modified revision. */
export function writeModified(words: Int32Array, at: number, length: number, revision: number): void {
  words[at + 1] = (length << 16) | highBits(revision);
  words[at + 2] = revision | 0;
}

/**
 * Writes the created revision and the version, if the header has `historyFlag`. Call this after
 * `writeModified`.
 */
export function writeHistory(words: Int32Array, at: number, created: number, version: number): void {
  if (words[at]! >= 0) return;
  const history = historyAt(words[at]!, at);
  words[history] = created | 0;
  if ((words[at]! & shortFormFlag) !== 0) words[at + 1] = words[at + 1]! | (version << 24);
  else {
    words[history + 1] = (highBits(version) << 16) | highBits(created);
    words[history + 2] = version | 0;
  }
}

/** Whether a record's header can store its next version, modified at `revision`. */
export function canBumpVersion(words: Int32Array, at: number, revision: number): boolean {
  const word0 = words[at]!;
  const word1 = words[at + 1]!;
  if (word0 >= 0) return false;
  return (
    (word0 & shortFormFlag) === 0 ||
    (word1 >>> 24 !== shortFormMax && (word1 & 0xffff) === highBits(revision))
  );
}

/** Increments a record's version and sets its modified revision in place. Requires `canBumpVersion`. */
export function bumpVersion(words: Int32Array, at: number, revision: number): void {
  const word0 = words[at]!;
  const word1 = words[at + 1]!;
  if ((word0 & shortFormFlag) !== 0) {
    words[at + 1] = word1 + (1 << 24);
    words[at + 2] = revision | 0;
    return;
  }
  writeModified(words, at, word1 >>> 16, revision);
  const history = historyAt(word0, at);
  const low = (words[history + 2]! + 1) | 0;
  words[history + 2] = low;
  if (low === 0) words[history + 1] = words[history + 1]! + 0x10000;
}

function highBits(number: number): number {
  return number < 2 ** 32 ? 0 : Math.floor(number / 2 ** 32);
}

function historyAt(word0: number, at: number): number {
  return at + headerWords + ((word0 & deadlineFlag) === 0 ? 0 : deadlineWords);
}

/**
 * The size of a record in bytes. `shape` is its word 0; only the history, short and deadline flags matter.
 */
export function recordBytes(shape: number, keyBytes: number, valueBytes: number): number {
  return headerBytes(shape) + keyBytes + valueBytes;
}
