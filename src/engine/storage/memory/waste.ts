import type { Arena } from "./arena.ts";

/** Whether memory is nearly used up. See `ApplyContext.isTight`. */
export interface Pressure {
  readonly isTight: boolean;
}

/** An arena with less in free slots is never defragmented. */
const wasteBytesMin = 1 << 20;
/** Defragmentation starts when free slots take this many bytes, and this fraction of the resident memory. */
const relaxed = { bytesMin: 8 << 20, fraction: 0.2, sparseFraction: 0.75 };
const tight = { bytesMin: wasteBytesMin, fraction: 0.01, sparseFraction: 0.97 };

/** Decides whether the free slots of an arena are worth defragmenting. */
export class Waste {
  readonly #arena: Arena;
  readonly #pressure: Pressure;
  /** The waste that the last attempt could not release, and the thresholds that it used. */
  #remainingBytes = 0;
  #remainingAt = relaxed;

  constructor(arena: Arena, pressure: Pressure) {
    this.#arena = arena;
    this.#pressure = pressure;
  }

  /** A page is emptied if less than this fraction of it is in use. */
  get sparseFraction(): number {
    return this.#thresholds.sparseFraction;
  }

  isHigh(): boolean {
    const { residentBytes, usedBytes } = this.#arena;
    const bytes = residentBytes - usedBytes;
    if (bytes < this.#remainingBytes) this.#remainingBytes = bytes;
    if (bytes < tight.bytesMin) return false;
    const thresholds = this.#thresholds;
    const newBytes = bytes - (thresholds === this.#remainingAt ? this.#remainingBytes : 0);
    return newBytes >= thresholds.bytesMin && bytes >= residentBytes * thresholds.fraction;
  }

  /** Records that the current waste cannot be released, so that only more of it starts another attempt. */
  accept(): void {
    this.#remainingBytes = this.#arena.residentBytes - this.#arena.usedBytes;
    this.#remainingAt = this.#thresholds;
  }

  get #thresholds(): typeof relaxed {
    return this.#pressure.isTight ? tight : relaxed;
  }
}
