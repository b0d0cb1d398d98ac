const STAR = 42;
const DOLLAR = 36;

/**
 * Finds the likely keys of the next commands in a pipeline, so that their records can be prefetched together.
 * The first argument of each command counts as its key. The input is not validated, so the result is only a
 * hint; it is always within the given bytes.
 */
export class Lookahead {
  /** The number of keys that `scan` has found. */
  count = 0;
  /** The offset of the first byte of each key. */
  readonly start: Int32Array = new Int32Array(lookaheadMax);
  /** The offset just past the last byte of each key. */
  readonly end: Int32Array = new Int32Array(lookaheadMax);

  /**
   * Scans up to `lookaheadMax` commands in bytes [at, end). Returns the offset of the first command that it
   * left for the next call, or `end` if the rest is incomplete, not RESP, or not worth scanning. `gapBytes`
   * is the number of bytes to skip between two commands, as in the payload of a log entry.
   */
  scan(bytes: Buffer, at: number, end: number, gapBytes: number = 0): number {
    let p = at;
    this.count = 0;
    for (let commands = 0; commands < lookaheadMax; commands++) {
      if (p >= end || bytes[p] !== STAR) return end;
      let count = 0;
      for (p++; p < end && bytes[p]! >= 0x30 && count <= argumentsMax; p++)
        count = count * 10 + bytes[p]! - 0x30;
      if (count > argumentsMax) return end;
      p += 2;
      for (let i = 0; i < count; i++) {
        if (p >= end || bytes[p] !== DOLLAR) return end;
        let size = 0;
        for (p++; p < end && bytes[p]! >= 0x30 && size < end; p++) size = size * 10 + bytes[p]! - 0x30;
        p += size + 4;
        if (p > end) return end;
        if (i === 1 && size <= keyBytesMax) {
          this.start[this.count] = p - 2 - size;
          this.end[this.count++] = p - 2;
        }
      }
      p += gapBytes;
    }
    return Math.min(p, end);
  }
}

/** The number of commands in one scan. It exceeds the number of cache misses that a CPU core can overlap. */
export const lookaheadMax = 32;
/** Scanning stops at a command with more arguments, because it takes much longer than its key lookup. */
const argumentsMax = 32;
/** Longer keys are not prefetched, because a key that turns out to be missing is hashed a second time. */
const keyBytesMax = 128;
