import type { Arena } from "./arena.ts";

/** Minimum bytes in free slots for defragmentation to start. */
const wasteBytesMin = 8 << 20;
/** Minimum fraction of resident memory in free slots for defragmentation to start. */
const wasteFraction = 0.2;
/** Replacements for `wasteBytesMin`, `wasteFraction` and `sparseFraction` when memory is nearly exhausted. */
const tightWasteBytesMin = 1 << 20;
const tightWasteFraction = 0.01;
const tightSparseFraction = 0.97;
/** A page is emptied when less than this fraction of it is in use. */
const sparseFraction = 0.75;
/** Maximum number of records moved, or pages checked, per step. A step also ends after `bytesPerStep`. */
const movesPerStep = 4;
const bytesPerStep = 1 << 14;
/** Maximum number of steps per tick, which take about 10 µs. A tick also ends after `bytesPerTick`. */
const stepsPerTick = 16;
const bytesPerTick = 1 << 16;

/**
 * Releases memory after records were deleted or resized, by moving the records of a sparse page into free
 * slots of other pages. It runs one step per write, and several per timer tick so that it also finishes when
 * writes stop.
 */
export class Defragmenter {
  readonly #arena: Arena;
  readonly #context: { readonly isTight: boolean };
  readonly #relocate: (handle: number) => number;
  /** The number of the page that is being emptied; 0: none. */
  #page = 0;
  /** The offset in the page at which the next step continues, in units of 8 bytes. */
  #unit = 0;

  /**
   * `relocate` moves a record to another page and returns its size in bytes, or 0 if no other page has space.
   */
  constructor(arena: Arena, context: { readonly isTight: boolean }, relocate: (handle: number) => number) {
    this.#arena = arena;
    this.#context = context;
    this.#relocate = relocate;
  }

  /** Whether a page is being emptied, or enough memory is in free slots to start on one. */
  get isBusy(): boolean {
    if (this.#page !== 0) return true;
    const { residentBytes, usedBytes } = this.#arena;
    const waste = residentBytes - usedBytes;
    if (this.#context.isTight)
      return waste >= tightWasteBytesMin && waste >= residentBytes * tightWasteFraction;
    return waste >= wasteBytesMin && waste >= residentBytes * wasteFraction;
  }

  /** Moves a few records, or looks for a sparse page. Returns the bytes that were moved. */
  step(): number {
    if (this.#page !== 0) return this.#empty();
    if (!this.isBusy) return 0;
    this.#page = this.#arena.sparsePage(
      this.#context.isTight ? tightSparseFraction : sparseFraction,
      movesPerStep,
    );
    this.#unit = 0;
    if (this.#page !== 0) this.#arena.avoid(this.#page);
    return 0;
  }

  tick(): void {
    let moved = 0;
    for (let steps = 0; steps < stepsPerTick && moved < bytesPerTick; steps++) moved += this.step();
  }

  reset(): void {
    this.#page = 0;
  }

  #empty(): number {
    let moved = 0;
    for (let moves = 0; moves < movesPerStep && moved < bytesPerStep; moves++) {
      const handle = this.#arena.nextInPage(this.#page, this.#unit);
      const bytes = handle === 0 ? 0 : this.#relocate(handle);
      if (bytes === 0) {
        this.#page = 0;
        break;
      }
      moved += bytes;
      this.#unit = (handle & 0x1ffff) + 1;
    }
    return moved;
  }
}
