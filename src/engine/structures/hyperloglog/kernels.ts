import {
  add,
  addBytePairs,
  and,
  type Int,
  isZero,
  load,
  loadTriples,
  lookUp,
  maxBytes,
  minBytes,
  or,
  shiftLeft,
  shiftRight,
  splat,
  store,
  storeTriples,
  subtractBytes,
  sumHalfwords,
  tableOf,
  type Vector,
  vectorBytes,
  xor,
} from "../../../base/kernels/simd.ts";

// The kernels of union.ts. The memory starts with the ranks, one byte for each register. A rank is at most 63.

export const memoryPages = 1;
const rankCount = 16_384;
/** The offset of the packed registers, which have six bits each. */
export const packedAt: Int = rankCount;
/** The packed size of a vector of ranks. */
const packedVectorBytes = (vectorBytes * 3) / 4;

/** Raises each rank to the value of its packed register, if that is higher. */
export function merge(): void {
  const lowPair = splat(0x0000_0fff);
  const highPair = splat(0x0fff_0000);
  const evenRanks = splat(0x003f_003f);
  const oddRanks = splat(0x3f00_3f00);
  let at = 0;
  let from = packedAt;
  do {
    // Move each pair of registers to a 16-bit boundary, and then each register to a byte.
    const packed = loadTriples(from);
    const pairs = or(and(packed, lowPair), and(shiftLeft(packed, 4), highPair));
    const ranks = or(and(pairs, evenRanks), and(shiftLeft(pairs, 2), oddRanks));
    store(at, maxBytes(load(at), ranks));
    at += vectorBytes;
    from += packedVectorBytes;
  } while (at < rankCount);
}

/** Sets the packed registers to the ranks. */
export function pack(): void {
  const evenRanks = splat(0x003f_003f);
  const oddRanks = splat(0x0fc0_0fc0);
  const lowPair = splat(0x0000_0fff);
  const highPair = splat(0x00ff_f000);
  let at = 0;
  let to = packedAt;
  do {
    const ranks = load(at);
    const pairs = or(and(ranks, evenRanks), and(shiftRight(ranks, 2), oddRanks));
    storeTriples(to, or(and(pairs, lowPair), and(shiftRight(pairs, 4), highPair)));
    at += vectorBytes;
    to += packedVectorBytes;
  } while (at < rankCount);
}

/** Up to this rank, every partial sum is a multiple of 2 ** -40 and at most 2 ** 13, so it fits into a double. */
const exactRankMax = 40;
/** The sums of a block cannot overflow a byte or a 16-bit integer. */
const blockBytes = 64 * vectorBytes;
const eachByte = 0x0101_0101;
let zeros = 0;

/** Returns the number of ranks that were 0 in the last call of `sumRanks`. */
export function zeroRanks(): Int {
  return zeros;
}

/**
 * Returns the sum of 2 ** -rank over the ranks that are not 0. The sum is exact, and thus independent of the order of
 * the additions. It is Infinity if a rank is too high for that.
 */
export function sumRanks(): number {
  // The high and the low byte of 2 ** (15 - index).
  const highPowers = tableOf(128, 64, 32, 16, 8, 4, 2, 1, 0, 0, 0, 0, 0, 0, 0, 0);
  const lowPowers = tableOf(0, 0, 0, 0, 0, 0, 0, 0, 128, 64, 32, 16, 8, 4, 2, 1);
  const ones = splat(eachByte);
  let sum: number = 0;
  zeros = rankCount;
  for (let block = 0; block < rankCount; block += blockBytes) {
    // A pass adds the 16 ranks from `first`, in multiples of `unit`. Another follows only if the block has higher ranks.
    for (let first = 1, unit = 1.0 / 65_536; ; first += 16, unit /= 65_536) {
      const firsts = splat(first * eachByte);
      let highest = splat(0);
      let nonzero = highest;
      let high = highest;
      let low = highest;
      let at = block;
      do {
        const ranks = load(at);
        const indexes = subtractBytes(ranks, firsts);
        highest = maxBytes(highest, ranks);
        nonzero = add(nonzero, minBytes(ranks, ones));
        high = add(high, addBytePairs(lookUp(highPowers, indexes)));
        low = add(low, addBytePairs(lookUp(lowPowers, indexes)));
        at += vectorBytes;
      } while (at < block + blockBytes);
      sum += unit * (256 * sumHalfwords(high) + sumHalfwords(low));
      if (hasRankAbove(highest, first + 15)) continue;
      if (hasRankAbove(highest, exactRankMax)) sum = Infinity;
      zeros -= sumHalfwords(addBytePairs(nonzero));
      break;
    }
  }
  return sum;
}

function hasRankAbove(ranks: Vector, limit: Int): boolean {
  return !isZero(xor(ranks, minBytes(ranks, splat(limit * eachByte))));
}
