import { noteAllocation } from "../base/memory/allocations.ts";

/** Maximum string length for which a JavaScript loop is faster than `Buffer.write`. */
const loopCharactersMax = 32;
/** Maximum string length for which `String.fromCharCode` is faster than `Buffer.toString`. */
const shortCharactersMax = 24;
/** Reusable argument lists for `String.fromCharCode`, indexed by their length. */
const codesByLength: readonly number[][] = Array.from({ length: shortCharactersMax + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);

/**
 * Writes a latin1 string at offset `at`. The caller must ensure capacity. Returns the number of bytes
 * written.
 */
export function writeText(buffer: Buffer, at: number, text: string): number {
  const { length } = text;
  if (length > loopCharactersMax) return buffer.write(text, at, "latin1");
  for (let i = 0; i < length; i++) buffer[at + i] = text.charCodeAt(i);
  return length;
}

/** Returns buffer[from, to) as a latin1 string. Short ones are built without the cost of a native call. */
export function readText(buffer: Buffer, from: number, to: number): string {
  if (to - from > shortCharactersMax) {
    if (to - from > 65_536) noteAllocation(to - from);
    return buffer.toString("latin1", from, to);
  }
  const codes = codesByLength[to - from] ?? [];
  for (let i = 0; i < codes.length; i++) codes[i] = buffer[from + i]!;
  return String.fromCharCode(...codes);
}

/** Replaces each CR and LF in a latin1 string with a space, so that it fits on one line of a reply. */
export function singleLine(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  // `String.replace` needs about 70 bytes of heap per match, which is too much for a string from a script.
  const bytes = Buffer.from(text, "latin1");
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === CR || bytes[i] === LF) bytes[i] = SPACE;
  return bytes.toString("latin1");
}

/**
 * Writes an integer in decimal at offset `at`, where 20 bytes must be available. Returns the offset after it.
 */
export function writeNumber(buffer: Buffer, at: number, value: number): number {
  if (value >= 0 && value < 1e9) {
    let small = value | 0;
    if (small < 10) {
      buffer[at] = 48 + small;
      return at + 1;
    }
    let stop = at + 1;
    for (let rest = (small / 10) | 0; rest > 0; rest = (rest / 10) | 0) stop++;
    for (let p = stop - 1; p >= at; p--) {
      const tenth = (small / 10) | 0;
      buffer[p] = 48 + small - tenth * 10;
      small = tenth;
    }
    return stop;
  }
  return value > 0 && value < 1e15
    ? writeInTwo(buffer, at, value)
    : at + writeText(buffer, at, value.toFixed(0));
}

/**
 * Writes a number of 10 to 15 digits, such as a time in ms, in two 32-bit parts: the last nine digits and the
 * rest. Splitting it by dividing by 1e9 is exact in that range.
 */
function writeInTwo(buffer: Buffer, at: number, value: number): number {
  const high = Math.floor(value / 1e9);
  const start = writeNumber(buffer, at, high);
  for (let p = start + 8, low = (value - high * 1e9) | 0; p >= start; p--) {
    const tenth = (low / 10) | 0;
    buffer[p] = ZERO + low - tenth * 10;
    low = tenth;
  }
  return start + 9;
}

/**
 * Encodes the strings in from[at, end), each preceded by a length byte, as RESP bulk strings at offset
 * `targetOffset` of `to`. The caller must ensure capacity. Returns the offset after the last one.
 */
export function writeBulks(
  from: DataView,
  at: number,
  end: number,
  to: DataView,
  targetOffset: number,
): number {
  let target = targetOffset;
  for (let i = at; i < end;) {
    const length = from.getUint8(i++);
    to.setUint8(target, DOLLAR);
    if (length < 10) {
      to.setUint8(target + 1, ZERO + length);
      target += 2;
    } else {
      let rest = length;
      target++;
      if (length >= 100) {
        const hundreds = (length / 100) | 0;
        to.setUint8(target++, ZERO + hundreds);
        rest -= hundreds * 100;
      }
      const tens = (rest / 10) | 0;
      to.setUint16(target, ((ZERO + tens) << 8) | (ZERO + rest - tens * 10));
      target += 2;
    }
    to.setUint16(target, lineEnd);
    target += 2;
    const stop = i + length;
    for (const lastWordEnd = stop - 3; i < lastWordEnd; i += 4, target += 4)
      to.setInt32(target, from.getInt32(i, true), true);
    for (; i < stop; i++) to.setUint8(target++, from.getUint8(i));
    to.setUint16(target, lineEnd);
    target += 2;
  }
  return target;
}

const LF = 10;
const CR = 13;
const SPACE = 32;
const DOLLAR = 36;
const ZERO = 48;
/** CRLF as a big-endian 16-bit integer. */
const lineEnd = 0x0d0a;
