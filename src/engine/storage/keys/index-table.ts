import { limits } from "../../../base/limits.ts";

/** Whether record `a` comes before record `b`, in an order that is the same on every member. */
export type HandleOrder = (a: number, b: number) => boolean;

/**
 * A linear-probing hash table of (hash, handle) pairs that is kept sorted by hash. Probing starts at the
 * "home" slot, hash × capacity / 2^31, so the position grows with the hash. Example:
 *
 *     hash:   03 . 17 22 22 . 31 . . 58 60 60 61 . 77 …       . = empty (handle 0)
 *     home:    0    2  2  3    4       7  7  8  8     10
 *
 * Invariants: entries are sorted by hash, then by `isBefore`; an entry is never before its home slot; there
 * is no empty slot between an entry and its home slot.
 *
 * Since the order does not depend on the capacity, SCAN cursors stay valid when a table grows, and entries
 * can be moved to a table of another size from front to back (index.ts).
 */
export class IndexTable {
  readonly capacity: number;
  /**
   * The slots in fixed-size segments, so that memory can be released while the table is still being emptied.
   */
  readonly #segments: (Int32Array | undefined)[] = [];
  /**
   * The LRU or LFU statistics of each slot (accesses.ts), in one array per two segments. Undefined if
   * accesses are not tracked.
   */
  #uses: (Int32Array | undefined)[] | undefined = undefined;
  /** The number of entries in each block of slots. Blocks far beyond `capacity` are not counted. */
  readonly #counts: Uint16Array;
  #denseBlocks = 0;
  readonly #scale: number;
  readonly #pool: SegmentPool;
  readonly #isBefore: HandleOrder;

  constructor(capacity: number, pool: SegmentPool, isBefore: HandleOrder) {
    this.capacity = capacity;
    this.#scale = capacity / hashes;
    this.#pool = pool;
    this.#isBefore = isBefore;
    // Probing can push entries past the last home slot, so add spare slots. `#addSegment` adds more on
    // demand.
    const slots = capacity + overrunSlots;
    for (let at = 0; at < slots; at += segmentSlots) this.#segments.push(undefined);
    this.#counts = new Uint16Array(this.slots >> blockBits);
  }

  /** Whether some range of hashes has so many entries that they would not fit a smaller table. */
  get isDense(): boolean {
    return this.#denseBlocks > 0;
  }

  /** Given an empty slot, returns the last slot of its block if the whole block is empty, and otherwise itself. */
  skipEmpty(slot: number): number {
    return this.#counts[slot >> blockBits] === 0 ? slot | blockMask : slot;
  }

  get residentBytes(): number {
    return this.#live * segmentBytes;
  }

  #live = 0;

  home(hash: number): number {
    return (hash * this.#scale) | 0;
  }

  /** The handle in a slot; 0 where the slot is empty. */
  handleAt(slot: number): number {
    const segment = this.#segments[slot >> segmentBits];
    return segment === undefined ? 0 : segment[((slot & segmentMask) << 1) | 1]!;
  }

  hashAt(slot: number): number {
    return this.#segments[slot >> segmentBits]![(slot & segmentMask) << 1]!;
  }

  /** The memory that holds a slot, at `offsetOf(slot)`; undefined if all its slots are empty. */
  segmentOf(slot: number): Int32Array | undefined {
    return this.#segments[slot >> segmentBits];
  }

  offsetOf(slot: number): number {
    return (slot & segmentMask) << 1;
  }

  /** Returns the first slot at or after `slot` that holds `hash`, or -1. */
  seek(slot: number, hash: number): number {
    for (let at = slot; ; at++) {
      const segment = this.#segments[at >> segmentBits];
      if (segment === undefined) return -1;
      const pair = (at & segmentMask) << 1;
      if (segment[pair | 1] === 0) return -1;
      const occupant = segment[pair]!;
      if (occupant >= hash) return occupant === hash ? at : -1;
    }
  }

  /** Number of slots, including the overflow slots beyond `capacity`. */
  get slots(): number {
    return this.#segments.length << segmentBits;
  }

  setHandle(slot: number, handle: number): void {
    this.#segments[slot >> segmentBits]![((slot & segmentMask) << 1) | 1] = handle;
  }

  get hasUses(): boolean {
    return this.#uses !== undefined;
  }

  /** The access statistics of the key in a slot; 0 if there are none. */
  useAt(slot: number): number {
    return this.#uses?.[slot >> useBits]?.[slot & useMask] ?? 0;
  }

  setUse(slot: number, use: number): void {
    const cells = this.#uses?.[slot >> useBits] ?? this.#addUses(slot >> useBits);
    cells[slot & useMask] = use;
  }

  forgetUses(): void {
    for (let i = 0; i < (this.#uses?.length ?? 0); i++) this.#releaseUses(i);
    this.#uses = undefined;
  }

  /**
   * Inserts an entry in order, and moves the entries after it by one slot, up to the next gap. Returns the
   * distance from its home slot to that gap.
   */
  insert(hash: number, handle: number): number {
    const home = this.home(hash);
    let slot = home;
    let movingHash = hash;
    let moving = handle;
    for (;;) {
      const segment = this.#segments[slot >> segmentBits] ?? this.#addSegment(slot >> segmentBits);
      const at = (slot & segmentMask) << 1;
      const occupant = segment[at | 1]!;
      if (occupant === 0) {
        segment[at] = movingHash;
        segment[at | 1] = moving;
        if (this.#uses !== undefined) this.#pushUses(slot, handle);
        if (++this.#counts[slot >> blockBits]! === denseEntries) this.#denseBlocks++;
        return slot - home;
      }
      const occupantHash = segment[at]!;
      if (
        occupantHash > movingHash ||
        (occupantHash === movingHash && (moving !== handle || this.#isBefore(moving, occupant)))
      ) {
        segment[at] = movingHash;
        segment[at | 1] = moving;
        movingHash = occupantHash;
        moving = occupant;
      }
      slot++;
    }
  }

  /** Shifts the access statistics to follow the entries that an insertion displaced, up to `lastSlot`. */
  #pushUses(lastSlot: number, inserted: number): void {
    let slot = lastSlot;
    for (; this.handleAt(slot) !== inserted; slot--) this.setUse(slot, this.useAt(slot - 1));
    this.setUse(slot, 0);
  }

  /** Removes the entry in a slot, and shifts the displaced entries after it back by one. */
  removeAt(slot: number): void {
    let gap = slot;
    for (;;) {
      const next = gap + 1;
      const handle = next < this.slots ? this.handleAt(next) : 0;
      if (handle === 0) break;
      const hash = this.hashAt(next);
      if (this.home(hash) === next) break;
      const segment = this.#segments[gap >> segmentBits]!;
      const at = (gap & segmentMask) << 1;
      segment[at] = hash;
      segment[at | 1] = handle;
      gap = next;
    }
    this.setHandle(gap, 0);
    if (this.#counts[gap >> blockBits]!-- === denseEntries) this.#denseBlocks--;
    if (this.#uses !== undefined) for (let at = slot; at < gap; at++) this.setUse(at, this.useAt(at + 1));
  }

  /** Releases the memory of all slots before the segment of `slot`. */
  releaseBefore(slot: number): void {
    for (let i = (slot >> segmentBits) - 1; i >= 0 && this.#segments[i] !== undefined; i--) this.#release(i);
  }

  releaseAll(): void {
    this.forgetUses();
    for (let i = 0; i < this.#segments.length; i++) if (this.#segments[i] !== undefined) this.#release(i);
  }

  #release(i: number): void {
    this.#pool.give(this.#segments[i]!);
    this.#segments[i] = undefined;
    this.#live--;
    if (i % 2 === 1) this.#releaseUses(i >> 1);
  }

  #releaseUses(i: number): void {
    const cells = this.#uses?.[i];
    if (cells === undefined) return;
    this.#pool.give(cells);
    this.#uses![i] = undefined;
    this.#live--;
  }

  #addUses(i: number): Int32Array {
    const cells = this.#pool.take();
    this.#uses ??= Array.from({ length: (this.#segments.length + 1) >> 1 }, () => undefined);
    this.#uses[i] = cells;
    this.#live++;
    return cells;
  }

  #addSegment(i: number): Int32Array {
    const segment = this.#pool.take();
    this.#segments[i] = segment;
    this.#live++;
    return segment;
  }
}

/** A pool of segments shared by all index tables of an engine. Segments are zeroed before reuse. */
export class SegmentPool {
  readonly #spares: Int32Array[] = [];

  take(): Int32Array {
    const spare = this.#spares.pop();
    if (spare === undefined) return new Int32Array(segmentSlots * 2);
    return spare.fill(0);
  }

  give(segment: Int32Array): void {
    if (this.#spares.length < limits.spareSegmentsMax) this.#spares.push(segment);
  }

  dropSpares(): void {
    this.#spares.length = 0;
  }

  get spareBytes(): number {
    return this.#spares.length * segmentBytes;
  }
}

const segmentBits = 13;
const segmentSlots = 1 << segmentBits;
const segmentMask = segmentSlots - 1;
const blockBits = 10;
const blockMask = (1 << blockBits) - 1;
/** A block is dense at a load factor of 0.6, which a shrink would raise above the maximum. */
const denseEntries = 614;
const useBits = segmentBits + 1;
const useMask = (1 << useBits) - 1;
const segmentBytes = segmentSlots * 8;
const overrunSlots = 64;
/** Number of possible hash values. Hashes have 31 bits. */
const hashes = 2 ** 31;
