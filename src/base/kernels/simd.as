// The operations of simd.ts as WebAssembly instructions. scripts/kernels.ts puts this AssemblyScript in place of the import.

type Int = i32;
type Float = f32;
type Vector = v128;
type Floats = v128;

const vectorBytes: Int = 16;

// V8 rebuilds a constant vector in each iteration of a loop. An exported variable cannot be turned into a constant.
export let zero = i32x4(0, 0, 0, 0);
export let unpackedTriples = i8x16(0, 1, 2, -1, 3, 4, 5, -1, 6, 7, 8, -1, 9, 10, 11, -1);
export let packedTriples = i8x16(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1);

function load(at: Int): Vector { return v128.load(at); }
function store(at: Int, a: Vector): void { v128.store(at, a); }
function loadTriples(at: Int): Vector { return i8x16.swizzle(load(at), unpackedTriples); }
function storeTriples(at: Int, a: Vector): void { store(at, i8x16.swizzle(a, packedTriples)); }
// On x64, the scalar population count is faster than i8x16.popcnt.
function countBitsAt(at: Int): Int { return i32(popcnt(i64.load(at)) + popcnt(i64.load(at, 8))); }

function splat(value: Int): Vector { return or(i32x4.splat(value), zero); }
function and(a: Vector, b: Vector): Vector { return v128.and(a, b); }
function or(a: Vector, b: Vector): Vector { return v128.or(a, b); }
function xor(a: Vector, b: Vector): Vector { return v128.xor(a, b); }
function add(a: Vector, b: Vector): Vector { return i32x4.add(a, b); }
function shiftLeft(a: Vector, bits: Int): Vector { return i32x4.shl(a, bits); }
function shiftRight(a: Vector, bits: Int): Vector { return i32x4.shr_s(a, bits); }
function isZero(a: Vector): bool { return !v128.any_true(a); }

function addBytePairs(a: Vector): Vector { return i16x8.extadd_pairwise_i8x16_u(a); }
function sumHalfwords(a: Vector): Int {
  const b = i32x4.extadd_pairwise_i16x8_u(a);
  return i32x4.extract_lane(b, 0) + i32x4.extract_lane(b, 1) + i32x4.extract_lane(b, 2) + i32x4.extract_lane(b, 3);
}

function subtractBytes(a: Vector, b: Vector): Vector { return i8x16.sub(a, b); }
function minBytes(a: Vector, b: Vector): Vector { return i8x16.min_u(a, b); }
function maxBytes(a: Vector, b: Vector): Vector { return i8x16.max_u(a, b); }
function tableOf(
  a: u8, b: u8, c: u8, d: u8, e: u8, f: u8, g: u8, h: u8, i: u8, j: u8, k: u8, l: u8, m: u8, n: u8, o: u8, p: u8,
): Vector {
  return or(i8x16(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p), zero);
}
function lookUp(table: Vector, a: Vector): Vector { return i8x16.swizzle(table, a); }

function fround(value: Float): Float { return value; }
function loadFloat(at: Int): Float { return f32.load(at); }
function loadFloats(at: Int): Floats { return load(at); }
function storeFloats(at: Int, a: Floats): void { store(at, a); }
function zeroFloats(): Floats { return f32x4.splat(0); }
function addFloats(a: Floats, b: Floats): Floats { return f32x4.add(a, b); }
function subtractFloats(a: Floats, b: Floats): Floats { return f32x4.sub(a, b); }
function multiplyFloats(a: Floats, b: Floats): Floats { return f32x4.mul(a, b); }
