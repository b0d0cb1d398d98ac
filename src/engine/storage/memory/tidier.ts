import type { Arena } from "./arena.ts";

/** With fewer bytes than this in free slots, no records are moved. */
const wasteBytesMin = 8 << 20;
/** The part of the memory that may be free slots before records are moved. */
const wasteFraction = 0.2;
/** Bounds of the tidier while memory is tight. */
const tightWasteBytesMin = 1 << 20;
const tightWasteFraction = 0.01;
const tightSparseFraction = 0.97;
/** A page is emptied when less than this part of it is in use. */
const sparseFraction = 0.75;
/** Most records moved, or pages looked at, in one step. A step also ends after `bytesPerStep`. */
const movesPerStep = 4;
const bytesPerStep = 1 << 14;
/** Most steps in one turn, about 10 µs. A turn also ends after `bytesPerTurn`. */
const stepsPerTurn = 16;
const bytesPerTurn = 1 << 16;

/**
 * Gives memory back after records were deleted or changed their size: moves the records of a sparse page into free slots
 * of other pages until the page is empty. Does one step with every write, and several with every tick, since no more
 * writes may follow those that left the gaps.
 */
export class Tidier {
  readonly #arena: Arena;
  readonly #context: { readonly isTight: boolean };
  readonly #relocate: (handle: number) => number;
  /** The number of the page that is being emptied; 0: none. */
  #page = 0;
  /** Where the next step goes on in the page, in units of 8 bytes. */
  #unit = 0;

  /** `relocate` moves a record to another page and returns its bytes; 0 where no other page has room. */
  constructor(arena: Arena, context: { readonly isTight: boolean }, relocate: (handle: number) => number) {
    this.#arena = arena;
    this.#context = context;
    this.#relocate = relocate;
  }

  /** Whether a page is being emptied, or enough memory lies in free slots to begin with one. */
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

  turn(): void {
    let moved = 0;
    for (let steps = 0; steps < stepsPerTurn && moved < bytesPerTurn; steps++) moved += this.step();
  }

  forget(): void {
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
