import type { Arena } from "./arena.ts";
import type { MemoryCounters } from "./counters.ts";
import { type Pressure, Waste } from "./waste.ts";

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
  readonly #waste: Waste;
  readonly #counters: MemoryCounters | undefined;
  readonly #relocate: (handle: number) => number;
  /** The number of the page that is being emptied; 0: none. */
  #page = 0;
  /** The offset in the page at which the next step continues, in units of 8 bytes. */
  #unit = 0;
  /** The last page that was checked, and how many were checked since a sparse one was found. */
  #checked = 0;
  #misses = 0;

  /**
   * `relocate` moves a record to another page and returns its size in bytes, or 0 if no page is available.
   */
  constructor(
    arena: Arena,
    pressure: Pressure,
    relocate: (handle: number) => number,
    counters?: MemoryCounters,
  ) {
    this.#counters = counters;
    this.#arena = arena;
    this.#waste = new Waste(arena, pressure);
    this.#relocate = relocate;
  }

  /** Whether a page is being emptied, or enough memory is in free slots to start on one. */
  get isRunning(): boolean {
    return this.#page !== 0 || this.#waste.isHigh();
  }

  /** Moves a few records, or looks for a sparse page. Returns the bytes that were moved. */
  step(): number {
    if (this.#page !== 0) return this.#empty();
    if (this.#waste.isHigh()) this.#findPage();
    return 0;
  }

  #findPage(): void {
    const arena = this.#arena;
    for (let checks = 0; checks < movesPerStep; checks++) {
      this.#checked = (this.#checked + 1) % arena.pageCount;
      if (!arena.drainIfSparse(this.#checked, this.#waste.sparseFraction)) continue;
      [this.#page, this.#unit, this.#misses] = [this.#checked, 0, 0];
      return;
    }
    this.#misses += movesPerStep;
    if (this.#misses < arena.pageCount) return;
    this.#misses = 0;
    this.#waste.accept();
  }

  /** Does several steps. Returns false if no page is being emptied, and too little memory is in free slots to start on one. */
  tick(): boolean {
    if (this.#page === 0 && !this.#waste.isHigh()) return false;
    let moved = 0;
    for (let steps = 0; steps < stepsPerTick && moved < bytesPerTick; steps++) moved += this.step();
    return true;
  }

  reset(): void {
    this.#page = 0;
  }

  #empty(): number {
    let moved = 0;
    for (let moves = 0; moves < movesPerStep && moved < bytesPerStep; moves++) {
      // The page may have been released, and its number used again.
      const handle = this.#arena.isDraining(this.#page << 17)
        ? this.#arena.nextInPage(this.#page, this.#unit)
        : 0;
      const bytes = handle === 0 ? 0 : this.#relocate(handle);
      if (handle !== 0 && this.#counters !== undefined)
        this.#counters[bytes === 0 ? "unmovedRecords" : "movedRecords"]++;
      if (bytes === 0) {
        if (handle !== 0) this.#waste.accept();
        this.#arena.reopen(this.#page);
        this.#page = 0;
        break;
      }
      moved += bytes;
      this.#unit = (handle & 0x1ffff) + 1;
    }
    return moved;
  }
}
