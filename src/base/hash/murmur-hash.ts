/**
 * Computes MurmurHash64A of `length` bytes at `start`, as Redis does for HyperLogLogs and Bloom filters, and writes it to
 * `hash`. Each 64-bit number is a pair of 32-bit words, low word first, because BigInt would be 50 times
 * slower.
 */
export function murmurHash64(
  bytes: DataView,
  start: number,
  length: number,
  seedLow: number,
  seedHigh: number,
  hash: Int32Array,
): void {
  hash[0] = length;
  hash[1] = 0;
  multiply(hash);
  hash[0] = hash[0]! ^ seedLow;
  hash[1] = hash[1]! ^ seedHigh;
  let at = start;
  for (const whole = start + length - 7; at < whole; at += 8) {
    block[0] = bytes.getInt32(at, true);
    block[1] = bytes.getInt32(at + 4, true);
    multiply(block);
    shift(block);
    multiply(block);
    hash[0] = hash[0]! ^ block[0]!;
    hash[1] = hash[1]! ^ block[1]!;
    multiply(hash);
  }
  if (at < start + length) {
    for (let i = 0; at < start + length; i++, at++) {
      const word = i >>> 2;
      hash[word] = hash[word]! ^ (bytes.getUint8(at) << ((i & 3) * 8));
    }
    multiply(hash);
  }
  shift(hash);
  multiply(hash);
  shift(hash);
}

/** Scratch buffer for the current 8-byte input block. */
const block = new Int32Array(2);

/** Computes `number ^= number >> 47` on a 64-bit value. */
function shift(number: Int32Array): void {
  number[0] = number[0]! ^ (number[1]! >>> 15);
}

/** The multiplier 0xc6a4a7935bd1e995, split into its 32-bit words and the 16-bit halves of the lower word. */
const factorHigh = 0xc6a4a793 | 0;
const factorLow = 0x5bd1e995;
const factorUpper = 0x5bd1;
const factorLower = 0xe995;

/** Multiplies a 64-bit value in place by the multiplier, modulo 2^64. No intermediate sum exceeds 32 bits. */
function multiply(number: Int32Array): void {
  const low = number[0]!;
  const upper = low >>> 16;
  const lower = low & 0xffff;
  const first = upper * factorLower + ((lower * factorLower) >>> 16);
  const second = lower * factorUpper + (first & 0xffff);
  const carry = upper * factorUpper + (first >>> 16) + (second >>> 16);
  number[1] = carry + Math.imul(low, factorHigh) + Math.imul(number[1]!, factorLow);
  number[0] = Math.imul(low, factorLow);
}
