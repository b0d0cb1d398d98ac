import { countInWord } from "../words.ts";

// The vector operations of the kernels, for running them as JavaScript. A vector is a single 32-bit lane here, so no
// operation allocates. In WebAssembly, simd.as replaces this file, and a vector has four lanes.

/** A signed 32-bit integer. It must not overflow, because only WebAssembly would wrap it. */
export type Int = number;
/** A float32. Pass the result of each arithmetic operation to `fround`. */
export type Float = number;
/** A vector of 32-bit integer lanes, each of which is also four bytes in little-endian order. */
export type Vector = number;
/** A vector of float32 lanes. */
export type Floats = number;

export const vectorBytes: Int = 4;

let memory: DataView;

/** Selects the memory that the following loads and stores access. */
export function selectMemory(view: DataView): void {
  memory = view;
}

export const load = (at: Int): Vector => memory.getInt32(at, true);
export const store = (at: Int, a: Vector): void => memory.setInt32(at, a, true);
/** Loads three bytes into each lane, and clears the fourth. It may read four more bytes. */
export const loadTriples = (at: Int): Vector => memory.getInt32(at, true) & 0xff_ffff;
/** Stores the low three bytes of each lane. It may overwrite the four bytes after them. */
export const storeTriples = (at: Int, a: Vector): void => store(at, a);
/** Counts the set bits of the vector at an offset. */
export const countBitsAt = (at: Int): Int => countInWord(memory.getInt32(at, true));

/** Returns a vector with `value` in each lane. Call it outside of loops. */
export const splat = (value: Int): Vector => value;
export const and = (a: Vector, b: Vector): Vector => a & b;
export const or = (a: Vector, b: Vector): Vector => a | b;
export const xor = (a: Vector, b: Vector): Vector => a ^ b;
export const add = (a: Vector, b: Vector): Vector => (a + b) | 0;
export const shiftLeft = (a: Vector, bits: Int): Vector => a << bits;
/** Shifts each lane right, and preserves its sign. */
export const shiftRight = (a: Vector, bits: Int): Vector => a >> bits;
export const isZero = (a: Vector): boolean => a === 0;

/** Adds each pair of adjacent bytes, which gives unsigned 16-bit integers. */
export const addBytePairs = (a: Vector): Vector => (a & 0x00ff_00ff) + ((a >> 8) & 0x00ff_00ff);
/** Returns the sum of the unsigned 16-bit integers of a vector. */
export const sumHalfwords = (a: Vector): Int => (a & 0xffff) + (a >>> 16);

const highBits = 0x8080_8080 | 0;

/** Subtracts bytes below 128, modulo 256. */
export const subtractBytes = (a: Vector, b: Vector): Vector => ((a | highBits) - b) ^ highBits;
/** Returns the lower of each two bytes, which must be below 128. */
export const minBytes = (a: Vector, b: Vector): Vector => a ^ b ^ maxBytes(a, b);

/** Returns the higher of each two bytes, which must be below 128. */
export function maxBytes(a: Vector, b: Vector): Vector {
  const isHigher = ((a | highBits) - b) & highBits;
  return b ^ ((a ^ b) & (isHigher - (isHigher >>> 7)));
}

/** Returns a table of 16 bytes for `lookUp`. Call it outside of loops. */
export function tableOf(...entries: Int[]): Uint8Array {
  const table = new Uint8Array(256);
  table.set(entries);
  return table;
}

/** Replaces each byte with its entry in the table, or with 0 if it is above 15. */
export const lookUp = (table: Uint8Array, a: Vector): Vector =>
  table[a & 255]! |
  (table[(a >> 8) & 255]! << 8) |
  (table[(a >> 16) & 255]! << 16) |
  (table[a >>> 24]! << 24);

export const fround: (value: Float) => Float = Math.fround;
export const loadFloat = (at: Int): Float => memory.getFloat32(at, true);
export const loadFloats = (at: Int): Floats => loadFloat(at);
export const storeFloats = (at: Int, a: Floats): void => memory.setFloat32(at, a, true);
export const zeroFloats = (): Floats => 0;
export const addFloats = (a: Floats, b: Floats): Floats => fround(a + b);
export const subtractFloats = (a: Floats, b: Floats): Floats => fround(a - b);
export const multiplyFloats = (a: Floats, b: Floats): Floats => fround(a * b);
