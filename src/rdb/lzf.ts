/**
 * The LZF algorithm, which Redis uses to compress strings. Compressed data is a sequence of these bit
 * patterns:
 *
 *     000nnnnn …                      n + 1 literal bytes
 *     nnnooooo oooooooo               a back-reference: n + 2 bytes (n = 1 to 6) at distance o + 1
 *     111ooooo nnnnnnnn oooooooo      a back-reference: n + 9 bytes at distance o + 1
 */
export const literalsMax = 32;
const distanceMax = 8_192;
export const repeatedMax = 264;
const shortRepeat = 7;
/** Maximum expansion ratio: three compressed bytes can encode a match of 264 bytes. */
const growthMax: number = repeatedMax / 3;

/** Whether `packedBytes` compressed bytes could possibly decompress to `size` bytes. */
export function canUnpackTo(packedBytes: number, size: number): boolean {
  return size <= packedBytes * growthMax;
}

/**
 * Decompresses bytes[from, to) into the first `size` bytes of `into`. Returns false if the data is corrupt or
 * has a different size.
 */
export function unpackLzf(
  bytes: Uint8Array,
  from: number,
  to: number,
  into: Uint8Array,
  size: number,
): boolean {
  let at = from;
  let out = 0;
  while (at < to) {
    const control = bytes[at++]!;
    if (control < literalsMax) {
      const stop = at + control + 1;
      if (stop > to || out + control + 1 > size) return false;
      while (at < stop) into[out++] = bytes[at++]!;
      continue;
    }
    let count = control >>> 5;
    if (count === shortRepeat) {
      if (at >= to) return false;
      count += bytes[at++]!;
    }
    if (at >= to) return false;
    let source = out - ((control & 31) << 8) - bytes[at++]! - 1;
    const stop = out + count + 2;
    if (source < 0 || stop > size) return false;
    // Copy byte by byte, because a match may overlap its own output.
    while (out < stop) into[out++] = into[source++]!;
  }
  return out === size;
}

/**
 * Compresses bytes[from, to), which must be at least three bytes, into `into` at offset `start`. Returns the
 * compressed size, or 0 if it would exceed `capacity`. Finds the same matches as Redis, so the output is
 * identical.
 */
export function packLzf(
  bytes: Uint8Array,
  from: number,
  to: number,
  into: Uint8Array,
  start: number,
  capacity: number,
): number {
  const base = baseFor(to - from) - from;
  const end = start + capacity;
  const last = to - 3;
  /** Offset of the control byte of the current literal run. */
  let head = start;
  let out = start + 1;
  let at = from;
  // Redis never uses the first byte as the start of a match.
  into[out++] = bytes[at++]!;
  /** The three bytes at `at` as one integer. The lowest byte is filled in by the loop. */
  let three = threeAt(bytes, at) & 0xffff00;
  while (at <= last) {
    three |= bytes[at + 2]!;
    const slot = slotOf(three);
    const before = lastPositions[slot]! - base;
    lastPositions[slot] = at + base;
    if (at - before > distanceMax || threeAt(bytes, before) !== three) {
      if (out >= end) return 0;
      into[out++] = bytes[at++]!;
      three = (three << 8) & 0xffff00;
      if (out - head > literalsMax) {
        into[head] = literalsMax - 1;
        head = out++;
      }
      continue;
    }
    const literals = out - head - 1;
    if (literals === 0) out--;
    else into[head] = literals - 1;
    if (out + 4 >= end) return 0;

    const repeated = matchLength(bytes, before, at, to);
    const distance = at - before - 1;
    const count = repeated - 2;
    if (count < shortRepeat) into[out++] = (count << 5) | (distance >>> 8);
    else {
      into[out++] = (shortRepeat << 5) | (distance >>> 8);
      into[out++] = count - shortRepeat;
    }
    into[out++] = distance;
    head = out++;
    at += repeated;
    if (at > last) break;
    lastPositions[slotOf(threeAt(bytes, at - 2))] = at - 2 + base;
    lastPositions[slotOf(threeAt(bytes, at - 1))] = at - 1 + base;
    three = threeAt(bytes, at) & 0xffff00;
  }

  if (out + 3 > end) return 0;
  while (at < to) {
    into[out++] = bytes[at++]!;
    if (out - head > literalsMax) {
      into[head] = literalsMax - 1;
      head = out++;
    }
  }
  const literals = out - head - 1;
  if (literals === 0) out--;
  else into[head] = literals - 1;
  return out - start;
}

/**
 * Hash table from a three-byte sequence to its last position, plus a base that grows with each call. Entries
 * from earlier inputs are therefore out of match range, so the table is only cleared when the base would
 * overflow.
 */
const lastPositions: Int32Array = new Int32Array(65_536);
let nextBase: number = distanceMax;

function baseFor(size: number): number {
  if (nextBase + size + distanceMax >= 2 ** 31) {
    lastPositions.fill(0);
    nextBase = distanceMax;
  }
  const base = nextBase;
  nextBase += size + distanceMax;
  return base;
}

function threeAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
}

function slotOf(three: number): number {
  return ((three >>> 8) - 5 * three) & 0xffff;
}

/**
 * Returns the length of the match between offsets `before` and `at`. As in Redis, a match stops short of the
 * end of the input.
 */
function matchLength(bytes: Uint8Array, before: number, at: number, to: number): number {
  const maxLength = Math.min(to - at - 2, repeatedMax);
  const stop = Math.max(maxLength > 16 ? 19 : 3, maxLength);
  let count = 3;
  while (count < stop && bytes[before + count] === bytes[at + count]) count++;
  return count;
}
