/**
 * Redis 8.8 can store an array's numbers with reduced precision. JSON.GET then prints the shortest decimal that
 * identifies each: 0.3, not 0.300048828125. The `shortest…` functions return that decimal.
 */

/** Decodes an IEEE 754 binary16 number. */
export function float16(bits: number): number {
  const exponent = (bits >>> 10) & 31;
  const fraction = bits & 1023;
  const finite = (exponent === 0 ? fraction : (1024 + fraction) * (1 << (exponent - 1))) / 0x100_0000;
  const magnitude = exponent === 31 ? Infinity : finite;
  return bits < 0x8000 ? magnitude : -magnitude;
}

const scratch = new DataView(new ArrayBuffer(4));

/** Decodes a bfloat16 number, which is the upper half of a binary32. */
export function bfloat16(bits: number): number {
  scratch.setUint32(0, bits << 16);
  return scratch.getFloat32(0);
}

export function shortestFloat16(bits: number, decode: (bits: number) => number): number {
  const value = decode(bits);
  if (!Number.isFinite(value) || Number.isInteger(value)) return value;
  // The numbers that round to `value` lie between the midpoints to its neighbors.
  const low = Math.abs(value + decode(bits - 1)) / 2;
  const high = Math.abs(value + decode(bits + 1)) / 2;
  for (let digits = 1; ; digits++) {
    const decimal = Number(value.toPrecision(digits));
    if (Math.abs(decimal) > low && Math.abs(decimal) < high) return decimal;
  }
}

export function shortestFloat32(value: number): number {
  if (!Number.isFinite(value) || value === 0) return value;
  // Rounding a normal number to six digits also finds any shorter decimal, padded with zeros.
  for (let digits = Math.abs(value) < normalFloat32Min ? 1 : 6; ; digits++) {
    const decimal = Number(value.toPrecision(digits));
    if (Math.fround(decimal) === value) return decimal;
  }
}

const normalFloat32Min = 1.1754943508222875e-38;
