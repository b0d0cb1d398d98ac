import { spend } from "../budget.ts";
import { modulo } from "../run/operators.ts";

/**
 * Conversions between numbers and byte strings, for cmsgpack and struct. They are big-endian unless
 * `isLittle` is set.
 */

const floats = new DataView(new ArrayBuffer(8));

export function bytesOfInteger(value: number, size: number, isLittle = false): string {
  spend(20 * size);
  let text = "";
  let rest = value;
  for (let i = 0; i < size; i++, rest = Math.floor(rest / 256)) {
    const byte = String.fromCharCode(modulo(rest, 256));
    text = isLittle ? text + byte : byte + text;
  }
  return text;
}

/** Decodes an integer. A value above 2^53 is rounded to the nearest double. */
export function integerFrom(
  text: string,
  at: number,
  size: number,
  isSigned: boolean,
  isLittle = false,
): number {
  spend(4 * size);
  // Accumulate two halves, because a single running sum would be rounded more than once.
  let high = 0;
  let low = 0;
  for (let i = 0; i < size; i++) {
    const code = text.charCodeAt(isLittle ? at + size - 1 - i : at + i);
    const byte = i === 0 && isSigned && code > 127 ? code - 256 : code;
    if (i < size - 4) high = high * 256 + byte;
    else low = low * 256 + byte;
  }
  return size > 4 ? high * 2 ** 32 + low : low;
}

export function bytesOfFloat(value: number, size: number, isLittle = false): string {
  spend(200);
  if (Number.isNaN(value)) {
    // NaN bit patterns vary in JavaScript, so always write the one that an x86 CPU produces for 0/0.
    if (size === 4) floats.setUint32(0, 0xffc0_0000, isLittle);
    else floats.setBigUint64(0, 0xfff8_0000_0000_0000n, isLittle);
  } else if (size === 4) floats.setFloat32(0, value, isLittle);
  else floats.setFloat64(0, value, isLittle);
  return String.fromCharCode(...new Uint8Array(floats.buffer, 0, size));
}

export function floatFrom(text: string, at: number, size: number, isLittle = false): number {
  spend(50);
  for (let i = 0; i < size; i++) floats.setUint8(i, text.charCodeAt(at + i));
  return size === 4 ? floats.getFloat32(0, isLittle) : floats.getFloat64(0, isLittle);
}
