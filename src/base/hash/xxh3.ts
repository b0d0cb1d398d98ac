import { viewOf } from "../words.ts";

/**
 * Computes the 64-bit XXH3 hash of the bytes [from, to) of `view`, with seed 0 and the default secret, as the
 * DIGEST command of Redis does. It follows the xxHash specification, which has one method per range of lengths.
 */
export function xxh3(view: DataView, from: number, to: number): bigint {
  const length = to - from;
  if (length <= 8) return hashTiny(view, from, to);
  if (length <= 16) {
    const low = u64(view, from) ^ u64(secret, 24) ^ u64(secret, 32);
    const high = u64(view, to - 8) ^ u64(secret, 40) ^ u64(secret, 48);
    scratch.setBigUint64(0, low, true);
    return avalanche(BigInt(length) + scratch.getBigUint64(0) + high + foldedProduct(low, high));
  }
  const start = BigInt(length) * prime1;
  return avalanche(length <= 240 ? sumMedium(view, from, to, start) : sumLong(view, from, to, start));
}

/** Like `xxh3`, for an input of more than 240 bytes that is not contiguous. `read` returns a range of it. */
export function xxh3InParts(length: number, read: (from: number, to: number) => Buffer): bigint {
  const partBytes = 32 * 64 * stripesPerBlock;
  lanes.set(initialLanes);
  for (let at = 0; at < length; at += partBytes) {
    const part = read(at, Math.min(at + partBytes, length - 1));
    addStripes(viewOf(part), 0, part.length);
  }
  return avalanche(mergeLanes(viewOf(read(length - 64, length)), 64, BigInt(length) * prime1));
}

/** Computes the 128-bit XXH3 hash of at least 4 bytes, as its lower and upper half. */
export function xxh128(view: DataView, from: number, to: number): [low: bigint, high: bigint] {
  const length = to - from;
  if (length <= 16) return length <= 8 ? hash128Tiny(view, from, to) : hash128Short(view, from, to);
  const size = BigInt(length);
  if (length > 240) {
    const low = avalanche(sumLong(view, from, to, size * prime1));
    return [low, avalanche(foldLanes(117, ~(size * prime2)))];
  }
  let [low, high] = [size * prime1, 0n];
  const mixPair = (first: number, second: number, secretAt: number): void => {
    low = (low + mix(view, first, secretAt)) ^ (u64(view, second) + u64(view, second + 8));
    high = (high + mix(view, second, secretAt + 16)) ^ (u64(view, first) + u64(view, first + 8));
  };
  if (length <= 128)
    for (let at = ((length - 1) >> 5) * 16; at >= 0; at -= 16) mixPair(from + at, to - at - 16, 2 * at);
  else {
    for (let at = 0; at < 128; at += 32) mixPair(from + at, from + at + 16, at);
    [low, high] = [avalanche(low), avalanche(high)];
    for (let at = 128; at + 32 <= length; at += 32) mixPair(from + at, from + at + 16, at - 125);
    mixPair(to - 16, to - 32, 103);
  }
  return [avalanche(low + high), wrap(-avalanche(low * prime1 + high * prime4 + size * prime2))];
}

function hash128Tiny(view: DataView, from: number, to: number): [bigint, bigint] {
  const combined = (BigInt(view.getUint32(to - 4, true)) << 32n) | BigInt(view.getUint32(from, true));
  const product = (combined ^ u64(secret, 16) ^ u64(secret, 24)) * (prime1 + BigInt(4 * (to - from)));
  const high = wrap((product >> 64n) + (product << 1n));
  let low = wrap(product) ^ (high >> 3n);
  low = wrap((low ^ (low >> 35n)) * mixPrime2);
  return [low ^ (low >> 28n), avalanche(high)];
}

function hash128Short(view: DataView, from: number, to: number): [bigint, bigint] {
  const last = u64(view, to - 8);
  const product = (u64(view, from) ^ last ^ u64(secret, 32) ^ u64(secret, 40)) * prime1;
  const keyed = last ^ u64(secret, 48) ^ u64(secret, 56);
  const high = wrap((product >> 64n) + keyed + BigInt.asUintN(32, keyed) * 0x85ebca76n);
  scratch.setBigUint64(0, high, true);
  const mixed = (wrap(product + (BigInt(to - from - 1) << 54n)) ^ scratch.getBigUint64(0)) * prime2;
  return [avalanche(mixed), avalanche((mixed >> 64n) + high * prime2)];
}

function hashTiny(view: DataView, from: number, to: number): bigint {
  const length = to - from;
  if (length === 0) return avalancheOfXxh64(u64(secret, 56) ^ u64(secret, 64));
  if (length <= 3) {
    const [first, middle, last] = [from, from + (length >> 1), to - 1].map((at) => view.getUint8(at));
    const combined = (middle! << 24) | (first! << 16) | (length << 8) | last!;
    return avalancheOfXxh64(BigInt((combined ^ secret.getInt32(0, true) ^ secret.getInt32(4, true)) >>> 0));
  }
  const combined = (BigInt(view.getUint32(from, true)) << 32n) | BigInt(view.getUint32(to - 4, true));
  let hash = combined ^ u64(secret, 8) ^ u64(secret, 16);
  hash = wrap((hash ^ rotateLeft(hash, 49n) ^ rotateLeft(hash, 24n)) * mixPrime2);
  hash = wrap((hash ^ ((hash >> 35n) + BigInt(length))) * mixPrime2);
  return hash ^ (hash >> 28n);
}

/** Mixes an input of 17 to 240 bytes into `sum`, 16 bytes at a time. */
function sumMedium(view: DataView, from: number, to: number, start: bigint): bigint {
  const length = to - from;
  let sum = start;
  if (length <= 128) {
    for (let at = 0; 2 * at < length; at += 16)
      sum += mix(view, from + at, 2 * at) + mix(view, to - at - 16, 2 * at + 16);
    return sum;
  }
  for (let at = 0; at < 128; at += 16) sum += mix(view, from + at, at);
  sum = avalanche(sum);
  for (let at = 128; at + 16 <= length; at += 16) sum += mix(view, from + at, at - 125);
  return sum + mix(view, to - 16, 119);
}

/** Mixes 16 bytes of the input with as many of the secret. */
function mix(view: DataView, at: number, secretAt: number): bigint {
  return foldedProduct(u64(view, at) ^ u64(secret, secretAt), u64(view, at + 8) ^ u64(secret, secretAt + 8));
}

/** Accumulates a longer input in eight lanes, in stripes of 64 bytes, and adds the merged lanes to `start`. */
function sumLong(view: DataView, from: number, to: number, start: bigint): bigint {
  lanes.set(initialLanes);
  addStripes(view, from, to - 1);
  return mergeLanes(view, to, start);
}

/** Adds the whole stripes of a range that starts a block. */
function addStripes(view: DataView, from: number, to: number): void {
  for (let at = from, stripe = 0; at + 64 <= to; at += 64) {
    addStripe(view, at, 8 * stripe);
    stripe = (stripe + 1) % stripesPerBlock;
    if (stripe === 0) scramble();
  }
}

/** Adds the last stripe, which ends at `to`, and returns the sum of `start` and the merged lanes. */
function mergeLanes(view: DataView, to: number, start: bigint): bigint {
  addStripe(view, to - 64, 121);
  return foldLanes(11, start);
}

function foldLanes(secretAt: number, start: bigint): bigint {
  const keyed = (i: number): bigint => lanes[i]! ^ u64(secret, secretAt + 8 * i);
  let sum = start;
  for (let i = 0; i < 8; i += 2) sum += foldedProduct(keyed(i), keyed(i + 1));
  return sum;
}

/** This is the hot loop. It uses 32-bit halves, because reading a BigInt from a DataView allocates. */
function addStripe(view: DataView, at: number, secretAt: number): void {
  for (let lane = 0; lane < 8; lane++) {
    const low = view.getUint32(at + 8 * lane, true);
    const high = view.getUint32(at + 8 * lane + 4, true);
    addToLane(lane ^ 1, low, high);
    const a = low ^ secret.getInt32(secretAt + 8 * lane, true);
    const b = high ^ secret.getInt32(secretAt + 8 * lane + 4, true);
    const productLow = Math.imul(a, b) >>> 0;
    // The rounding error of the double product is below 2^11, so rounding gives the exact upper half.
    addToLane(lane, productLow, (((a >>> 0) * (b >>> 0) - productLow) * 2 ** -32 + 0.5) >>> 0);
  }
}

function addToLane(lane: number, low: number, high: number): void {
  const at = 2 * lane;
  const sum = (halves[at + lowHalf]! + low) >>> 0;
  halves[at + lowHalf] = sum;
  halves[at + 1 - lowHalf]! += high + Number(sum < low);
}

function scramble(): void {
  for (let i = 0; i < 8; i++) {
    const lane = lanes[i]!;
    lanes[i] = BigInt.asUintN(64, (lane ^ (lane >> 47n) ^ scrambleKeys[i]!) * 0x9e3779b1n);
  }
}

function avalanche(value: bigint): bigint {
  const wrapped = wrap(value);
  const hash = wrap((wrapped ^ (wrapped >> 37n)) * mixPrime1);
  return hash ^ (hash >> 32n);
}

function avalancheOfXxh64(value: bigint): bigint {
  let hash = wrap((value ^ (value >> 33n)) * prime2);
  hash = wrap((hash ^ (hash >> 29n)) * prime3);
  return hash ^ (hash >> 32n);
}

/** Multiplies two 64-bit numbers, and returns the XOR of the two halves of the product. */
function foldedProduct(a: bigint, b: bigint): bigint {
  const product = a * b;
  return wrap(product) ^ (product >> 64n);
}

function rotateLeft(value: bigint, bits: bigint): bigint {
  return wrap(value << bits) | (value >> (64n - bits));
}

function wrap(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}

function u64(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true);
}

const prime1 = 0x9e3779b185ebca87n;
const prime2 = 0xc2b2ae3d27d4eb4fn;
const prime3 = 0x165667b19e3779f9n;
const prime4 = 0x85ebca77c2b2ae63n;
const prime5 = 0x27d4eb2f165667c5n;
const mixPrime1 = 0x165667919e3779f9n;
const mixPrime2 = 0x9fb21c651e98df25n;
const stripesPerBlock = 16;

const secret: DataView = viewOf(
  Buffer.from(
    "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221" +
      "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8" +
      "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb" +
      "170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e",
    "hex",
  ),
);
const scrambleKeys: BigUint64Array = BigUint64Array.from({ length: 8 }, (_, i) => u64(secret, 128 + 8 * i));
const initialLanes: BigUint64Array = BigUint64Array.of(
  0xc2b2ae3dn,
  prime1,
  prime2,
  prime3,
  prime4,
  0x85ebca77n,
  prime5,
  0x9e3779b1n,
);
const lanes: BigUint64Array = new BigUint64Array(8);
const halves: Uint32Array = new Uint32Array(lanes.buffer);
/** The index of a lane's lower half among its two `halves`, which depends on the byte order of the CPU. */
const lowHalf: number = new Uint32Array(BigUint64Array.of(1n).buffer).indexOf(1);
const scratch: DataView = new DataView(new ArrayBuffer(8));
