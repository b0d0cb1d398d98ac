import { type Int64, joinInt64, parseInt64 } from "./int64.ts";

/**
 * A stream entry ID such as `1700000000000-0`: a time in ms and a sequence number within that ms. Both are
 * unsigned 64-bit integers, stored as 32-bit halves (`high` and `low` are the sequence). Instances are
 * mutable so that they can be reused.
 */
export class StreamId {
  msHigh = 0;
  msLow = 0;
  high = 0;
  low = 0;

  assign({ msHigh, msLow, high, low }: StreamId): this {
    this.msHigh = msHigh;
    this.msLow = msLow;
    this.high = high;
    this.low = low;
    return this;
  }

  /** Sets this ID to `ms`-0. `ms` must be a safe integer. */
  setTime(ms: number): this {
    this.msHigh = Math.floor(ms / 2 ** 32) | 0;
    this.msLow = ms | 0;
    this.high = 0;
    this.low = 0;
    return this;
  }

  /**
   * Sets this ID to the minimum, 0-0, which no entry can have (`bits` = 0), or to the maximum (`bits` = -1).
   */
  fill(bits: 0 | -1): this {
    this.msHigh = bits;
    this.msLow = bits;
    this.high = bits;
    this.low = bits;
    return this;
  }

  get isZero(): boolean {
    return (this.msHigh | this.msLow | this.high | this.low) === 0;
  }

  get isGreatest(): boolean {
    return (this.msHigh & this.msLow & this.high & this.low) === -1;
  }

  /**
   * Returns a negative number if this ID sorts before `other`, 0 if they are equal, and otherwise a positive
   * number.
   */
  compare(other: StreamId): number {
    if (this.msHigh !== other.msHigh) return compareHalves(this.msHigh, other.msHigh);
    if (this.msLow !== other.msLow) return compareHalves(this.msLow, other.msLow);
    if (this.high !== other.high) return compareHalves(this.high, other.high);
    return this.low === other.low ? 0 : compareHalves(this.low, other.low);
  }

  /** Increments this ID. Returns false if it wrapped around from the maximum to 0-0. */
  forward(): boolean {
    const isGreatest = this.isGreatest;
    this.low = (this.low + 1) | 0;
    if (this.low === 0) this.high = (this.high + 1) | 0;
    if ((this.low | this.high) === 0) this.msLow = (this.msLow + 1) | 0;
    if ((this.low | this.high | this.msLow) === 0) this.msHigh = (this.msHigh + 1) | 0;
    return !isGreatest;
  }

  /** Decrements this ID. Returns false if it wrapped around from 0-0 to the maximum. */
  back(): boolean {
    const { isZero } = this;
    if ((this.low | this.high | this.msLow) === 0) this.msHigh = (this.msHigh - 1) | 0;
    if ((this.low | this.high) === 0) this.msLow = (this.msLow - 1) | 0;
    if (this.low === 0) this.high = (this.high - 1) | 0;
    this.low = (this.low - 1) | 0;
    return !isZero;
  }

  /** Adds a 64-bit integer, given as two 32-bit halves, to the time part, modulo 2^64. */
  addTime(high: number, low: number): void {
    const sum = (this.msLow + low) | 0;
    this.msHigh = (this.msHigh + high + (sum >>> 0 < this.msLow >>> 0 ? 1 : 0)) | 0;
    this.msLow = sum;
  }

  /** Adds a 64-bit integer, given as two 32-bit halves, to the sequence number, modulo 2^64. */
  addSequence(high: number, low: number): void {
    const sum = (this.low + low) | 0;
    this.high = (this.high + high + (sum >>> 0 < this.low >>> 0 ? 1 : 0)) | 0;
    this.low = sum;
  }

  /** This ID's time minus that of `other`, as a signed integer. */
  timeSince(other: StreamId): Int64 {
    return difference(this.msHigh, this.msLow, other.msHigh, other.msLow);
  }

  /** This ID's sequence number minus that of `other`, as a signed integer. */
  sequenceSince(other: StreamId): Int64 {
    return difference(this.high, this.low, other.high, other.low);
  }

  /** Reads an ID from 16 big-endian bytes, an encoding whose byte order matches ID order. */
  read(view: DataView, at: number): this {
    this.msHigh = view.getInt32(at);
    this.msLow = view.getInt32(at + 4);
    this.high = view.getInt32(at + 8);
    this.low = view.getInt32(at + 12);
    return this;
  }

  write(view: DataView, at: number): void {
    view.setInt32(at, this.msHigh);
    view.setInt32(at + 4, this.msLow);
    view.setInt32(at + 8, this.high);
    view.setInt32(at + 12, this.low);
  }

  /**
   * Parses `ms-sequence` as Redis does. If the sequence is omitted, it is filled with `missing`: 0, or -1 for
   * the maximum. Returns false if the text is not a valid ID.
   */
  parse(bytes: Buffer, from: number, to: number, missing: 0 | -1): boolean {
    if (to - from > textBytesMax) return false;
    let dash = from;
    while (dash < to && bytes[dash] !== 45 && bytes[dash] !== 0) dash++;
    if (!parseHalves(bytes, from, dash)) return false;
    this.msHigh = parsed.high;
    this.msLow = parsed.low;
    this.high = missing;
    this.low = missing;
    // Redis treats a NUL byte as the end of the string.
    if (dash === to || bytes[dash] === 0) return true;
    if (!parseHalves(bytes, dash + 1, to)) return false;
    this.high = parsed.high;
    this.low = parsed.low;
    return true;
  }

  toString(): string {
    return `${unsigned(this.msHigh, this.msLow)}-${unsigned(this.high, this.low)}`;
  }
}

/** Size of an encoded ID in memory, in snapshots and in the Redis RDB format. */
export const streamIdBytes = 16;

/** Combines two 32-bit halves into an unsigned integer. */
export function unsigned(high: number, low: number): Int64 {
  return joinInt64(high >>> 0, low >>> 0);
}

function compareHalves(a: number, b: number): number {
  return a >>> 0 < b >>> 0 ? -1 : 1;
}

function difference(high: number, low: number, otherHigh: number, otherLow: number): Int64 {
  const borrow = low >>> 0 < otherLow >>> 0 ? 1 : 0;
  return joinInt64((high - otherHigh - borrow) | 0, (low - otherLow) >>> 0);
}

/** Maximum length of an ID in text form. Redis rejects longer ones. */
const textBytesMax = 127;
/** Output of `parseHalves`, reused to avoid allocation. */
const parsed = { high: 0, low: 0 };

/** Parses an unsigned 64-bit integer into `parsed`. Returns false if the text is invalid. */
function parseHalves(bytes: Buffer, from: number, to: number): boolean {
  const whole = parseInt64(bytes, from, to);
  if (typeof whole === "number" && whole >= 0) {
    parsed.high = Math.floor(whole / 2 ** 32) | 0;
    parsed.low = whole | 0;
    return true;
  }
  const value = whole ?? parseLikeStrtoull(bytes.toString("latin1", from, to));
  if (value === undefined || value < 0) return false;
  const bits = BigInt(value);
  parsed.high = Number(BigInt.asIntN(32, bits >> 32n));
  parsed.low = Number(BigInt.asIntN(32, bits));
  return true;
}

/** Mimics the fallback of Redis to `strtoull`, which accepts leading whitespace, a sign and leading zeros. */
function parseLikeStrtoull(text: string): bigint | undefined {
  const match = /^[ \t\n\v\f\r]*([+-]?)0*(\d{1,20})$/.exec(text.split("\0", 1)[0]!);
  if (match === null) return undefined;
  const size = BigInt(match[2]!);
  if (size >= 2n ** 64n) return undefined;
  return match[1] === "-" ? BigInt.asUintN(64, -size) : size;
}
