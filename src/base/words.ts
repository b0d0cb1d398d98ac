/**
 * Returns a DataView of a buffer, which reads an unaligned 32-bit word twice as fast as four byte reads. The
 * most recent views are cached, because a command alternates between a few buffers: the request, the stored
 * keys and the reply.
 */
export function viewOf(bytes: Uint8Array): DataView {
  if (bytes === lastBytes) return lastView;
  return otherView(bytes);
}

/** Empties the cache of `viewOf`, which may hold the last reference to a large buffer. */
export function clearViewCache(): void {
  viewOf(new Uint8Array(0));
  cachedBuffers.fill(lastBytes);
  cachedViews.fill(lastView);
}

function otherView(bytes: Uint8Array): DataView {
  let slot = cachedBuffers.indexOf(bytes);
  if (slot < 0) {
    slot = oldest;
    oldest = (oldest + 1) % cachedBuffers.length;
    cachedBuffers[slot] = bytes;
    cachedViews[slot] = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }
  lastBytes = bytes;
  lastView = cachedViews[slot]!;
  return lastView;
}

/**
 * Up to this length, copying 32-bit words in a loop is faster than a native copy, which allocates a view of
 * the range. The table shows ns per copy for each method (Node.js 20, x64):
 *
 *     bytes   1 word/iteration   4 words/iteration   set(subarray)   copy   set(new Uint8Array)
 *        64                 42                  21              59     56                    52
 *       128                 79                  39              60     57                    54
 *       256                164                  67              62     59                    56
 *      1024                642                 261              79     76                    71
 *
 * 64-bit words are not an option: doubles may change the bits of a NaN, and each BigInt is a heap object.
 */
const wordCopyBytesMax = 192;

/**
 * Copies from[start, end) into `to` at offset `at`. `fromView` and `toView` are DataViews of the two buffers.
 */
export function copyRange(
  from: Uint8Array,
  fromView: DataView,
  start: number,
  end: number,
  to: Uint8Array,
  toView: DataView,
  at: number,
): void {
  if (end - start > wordCopyBytesMax) {
    if (from === to) to.copyWithin(at, start, end);
    else to.set(new Uint8Array(fromView.buffer, fromView.byteOffset + start, end - start), at);
    return;
  }
  let target = at;
  let i = start;
  for (const whole = end - 15; i < whole; i += 16, target += 16) {
    toView.setInt32(target, fromView.getInt32(i, true), true);
    toView.setInt32(target + 4, fromView.getInt32(i + 4, true), true);
    toView.setInt32(target + 8, fromView.getInt32(i + 8, true), true);
    toView.setInt32(target + 12, fromView.getInt32(i + 12, true), true);
  }
  for (const whole = end - 3; i < whole; i += 4, target += 4)
    toView.setInt32(target, fromView.getInt32(i, true), true);
  for (; i < end; i++) toView.setUint8(target++, fromView.getUint8(i));
}

/**
 * Copies from[start, end) when no DataView is available. For a short range, copying bytes is cheaper than
 * creating a view.
 */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start > byteCopyBytesMax)
    to.set(new Uint8Array(from.buffer, from.byteOffset + start, end - start), at);
  else for (let i = start; i < end; i++) to[at + i - start] = from[i]!;
}

const byteCopyBytesMax = 80;

/** Up to this length, `compareRanges` is faster than a native comparison. */
export const comparedBytesMax = 128;

/**
 * Compares two short byte ranges lexicographically. Returns a negative number if the first sorts before the
 * second.
 */
export function compareRanges(
  view: DataView,
  from: number,
  to: number,
  other: DataView,
  otherFrom: number,
  otherTo: number,
): number {
  const shorter = Math.min(to - from, otherTo - otherFrom);
  let i = 0;
  while (i + 4 <= shorter && view.getInt32(from + i, true) === other.getInt32(otherFrom + i, true)) i += 4;
  for (; i < shorter; i++) {
    const order = view.getUint8(from + i) - other.getUint8(otherFrom + i);
    if (order !== 0) return order;
  }
  return to - from - (otherTo - otherFrom);
}

let lastBytes: Uint8Array = new Uint8Array(0);
let lastView: DataView = new DataView(lastBytes.buffer);
/** Ring buffer of recently used buffers and their views. */
const cachedBuffers: Uint8Array[] = Array<Uint8Array>(4).fill(lastBytes);
const cachedViews: DataView[] = Array<DataView>(4).fill(lastView);
/** Index of the ring buffer slot to replace next. */
let oldest = 0;

/** Counts the set bits of a 32-bit word. It sums them per pair of bits, per nibble, per byte, and then over the bytes. */
export function countInWord(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
