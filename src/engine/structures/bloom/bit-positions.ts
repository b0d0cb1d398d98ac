import { murmurHash64 } from "../../../base/hash/murmur-hash.ts";
import type { Span } from "../../storage/trees/item.ts";

/** The positions of one item's bits (README.md). Bit `i` is the bit `firstBit + i * bitStep`, modulo 32, of the word `words[i]`. */
export class BitPositions {
  readonly words: Int32Array;
  /** The two 64-bit hashes: the first position, and the distance to each further one. */
  readonly #start = new Int32Array(2);
  readonly #step = new Int32Array(2);

  constructor(probesMax: number) {
    this.words = new Int32Array(probesMax);
  }

  get firstBit(): number {
    return this.#start[0]! & 31;
  }

  get bitStep(): number {
    return this.#step[0]! & 31;
  }

  hash({ view, from, to }: Span): void {
    const start = this.#start;
    murmurHash64(view, from, to - from, seedLow, seedHigh, start);
    murmurHash64(view, from, to - from, start[0]!, start[1]!, this.#step);
  }

  /**
   * Sets the first `count` of `words`, for a layer of `size` words. Each follows from the previous one without a division
   * or a branch, which would take most of the time of a command.
   */
  locate(count: number, size: number): void {
    const { words } = this;
    const stepLow = this.#step[0]!;
    const stepHigh = this.#step[1]!;
    let low = this.#start[0]!;
    let high = this.#start[1]!;
    let word = wordAt(high >>> 0, low, size);
    const wordStep = wordAt(stepHigh >>> 0, stepLow, size);
    /** What a position loses when it exceeds 2^64. */
    const overflow = wordAt(2 ** 32, 0, size);
    for (let i = 0; i < count; i++) {
      words[i] = word;
      const nextLow = (low + stepLow) | 0;
      const nextHigh = (high + stepHigh - carryMask(low, stepLow, nextLow)) | 0;
      word = wrap(word + wordStep + (((low & 31) + (stepLow & 31)) >> 5) - size, size);
      word = wrap(word - (overflow & carryMask(high, stepHigh, nextHigh)), size);
      low = nextLow;
      high = nextHigh;
    }
  }
}

/** Returns the word of a 64-bit position. It takes two steps, whose operands are exact as doubles. */
function wordAt(high: number, low: number, size: number): number {
  const upper = high * 2 ** 20 + (low >>> 12);
  const lower = (upper - Math.floor(upper / size) * size) * 2 ** 7 + ((low >>> 5) & 127);
  return (lower - Math.floor(lower / size) * size) | 0;
}

/** Returns -1 if the unsigned addition of `a` and `b` with this result has overflowed, and otherwise 0. */
function carryMask(a: number, b: number, sum: number): number {
  return ((a & b) | ((a | b) & ~sum)) >> 31;
}

/** Adds `size` to a negative word. */
function wrap(word: number, size: number): number {
  return word + ((word >> 31) & size);
}

const seedLow = 0x5bd1e995;
const seedHigh = 0xc6a4a793 | 0;
