import { assert } from "../../../base/assert.ts";
import { type Page, type PagePool, pageOf } from "./pages.ts";
import { classBytes, classes, classOf, slabBytesMax, slotBytes } from "./size-classes.ts";

/**
 * A slab allocator: gives each record a slot in a large buffer, addressed by a 32-bit handle. Handle 0 is
 * null. Layout of handles and pages:
 *
 *     handle:  [ page number, 15 bits | offset in units of 8 bytes, 17 bits ]
 *
 *     page of one size class (1 MiB):  [slot][slot][free][slot][free]|…never used…
 *                                             first free ──► next ──► 0     ^top
 *     page of one large record:        [ record ………………………… ]  a buffer of its own
 *
 * All slots of a page have the same size class. A page returns to the pool when its last record is freed. The
 * first word of a free slot is `freeMark`, so that a scan of the page can skip it; the second word points to
 * the next free slot.
 */
export class Arena {
  /** The bytes of each page, by page number. */
  readonly bytes: Buffer[] = [noPage];
  /** The memory of `bytes` as aligned words of 32 bits, by page number. */
  readonly words: Int32Array[] = [noWords];
  /** The memory of `bytes` for unaligned access, by page number. */
  readonly views: DataView[] = [noView];
  /** Bytes that hold or once held records, and are therefore resident. */
  residentBytes = 0;
  /** Bytes of all slots that hold a record. */
  usedBytes = 0;

  readonly #pool: PagePool;
  readonly #pages: PageInfo[] = [{ ...unusedPage }];
  /** For each size class, the numbers of the pages that have free slots. The last one is filled next. */
  readonly #open: number[][] = new Array<number[]>(classes).fill(noneOpen);
  /** Page numbers that can be used again. */
  readonly #vacant: number[] = [];

  /** Whether `lend` was ever called. */
  hasLent = false;

  constructor(pool: PagePool) {
    this.#pool = pool;
  }

  /** Allocates a slot for `size` bytes. Returns 0 if no page number is left. */
  allocate(size: number): number {
    if (size > slabBytesMax) return this.#allocateLarge(size);
    const sizeClass = classOf(size);
    const open = this.#open[sizeClass]!;
    let number = open.length > 0 ? open[open.length - 1]! : 0;
    if (number === 0) {
      number = this.#openPage(sizeClass);
      if (number === 0) return 0;
    }
    const page = this.#pages[number]!;
    const bytes = classBytes[sizeClass]!;
    let unit = page.free;
    if (unit >= 0) {
      page.free = this.words[number]![unit * 2 + 1]!;
    } else {
      unit = page.top >>> 3;
      page.top += bytes;
      this.residentBytes += bytes;
    }
    page.live++;
    this.usedBytes += bytes;
    if (page.free < 0 && page.top + bytes > page.size) {
      this.#open[sizeClass]!.pop();
      page.open = false;
    }
    return (number << 17) | unit;
  }

  /** Takes ownership of a buffer as the slot of a large record. Returns 0 if no page number is left. */
  adopt(bytes: Buffer): number {
    return this.#installLarge(this.#takeNumber(), () => pageOf(bytes));
  }

  free(handle: number): void {
    const number = handle >>> 17;
    const page = this.#pages[number]!;
    assert(page.live > 0, "a slot is freed once");
    page.live--;
    if (page.sizeClass === largeClass) {
      this.#closeLarge(number, page);
      return;
    }
    this.usedBytes -= classBytes[page.sizeClass]!;
    const unit = handle & 0x1ffff;
    const words = this.words[number]!;
    words[unit * 2] = freeMark;
    words[unit * 2 + 1] = page.free;
    page.free = unit;
    if (!page.open) {
      page.open = true;
      this.#open[page.sizeClass]!.push(number);
    }
    if (page.live === 0) this.#closePage(number, page);
  }

  /** Number of pages that this arena can still allocate. */
  get pagesLeft(): number {
    return this.#vacant.length + this.#pool.numbers - this.bytes.length;
  }

  /** Whether `size` bytes (at most `slabBytesMax`) can be allocated without a new page. */
  hasFreeSlot(size: number): boolean {
    return this.#open[classOf(size)]!.length > 0;
  }

  /** The size of a slot in bytes. */
  capacityOf(handle: number): number {
    const number = handle >>> 17;
    const { sizeClass } = this.#pages[number]!;
    return sizeClass === largeClass ? this.bytes[number]!.length : classBytes[sizeClass]!;
  }

  /**
   * Marks a large record as lent: a reply is sent directly from its memory, so its value must no longer be
   * changed in place.
   */
  lend(handle: number): void {
    this.#pages[handle >>> 17]!.isLent = true;
    this.hasLent = true;
  }

  isLent(handle: number): boolean {
    // Every write checks this and most servers never lend a value, so avoid loading the page.
    return this.hasLent && this.#pages[handle >>> 17]!.isLent;
  }

  /** Whether the record has a buffer of its own. That buffer is never used again after the record is freed. */
  isLarge(handle: number): boolean {
    return this.#pages[handle >>> 17]!.sizeClass === largeClass;
  }

  /** Frees all records and returns their pages to the pool. No handle is valid after this. */
  clear(): void {
    for (let number = 1; number < this.bytes.length; number++) {
      const { sizeClass } = this.#pages[number]!;
      if (sizeClass === largeClass) this.#pool.dropLarge(this.bytes[number]!);
      else if (sizeClass >= 0) this.#pool.give(this.#pageOf(number), sizeClass);
    }
    this.bytes.length = 1;
    this.words.length = 1;
    this.views.length = 1;
    this.#pages.length = 1;
    this.#vacant.length = 0;
    for (const open of this.#open) open.length = 0;
    this.residentBytes = 0;
    this.usedBytes = 0;
    this.#pool.leave(this);
  }

  /** One more than the highest page number. */
  get pageCount(): number {
    return this.bytes.length;
  }

  /**
   * Starts to empty a page if its records fill less than `fraction` of it: it takes no new records until `reopen`. The page that
   * is filled next has to be sparser, because its records may need a new one. Returns whether the page is sparse.
   */
  drainIfSparse(number: number, fraction: number): boolean {
    const page = this.#pages[number];
    if (page === undefined || page.sizeClass < 0 || !page.open) return false;
    const open = this.#open[page.sizeClass]!;
    if (!isSparse(page, open.at(-1) === number ? fraction * lastPageFactor : fraction)) return false;
    open.splice(open.indexOf(number), 1);
    page.isDraining = true;
    return true;
  }

  /**
   * Like `drainIfSparse`, for the sparsest pages of each size class whose records fit into the free slots of the others, or
   * into `newBytes` of new pages in all. Returns whether there are any.
   */
  drainSparsest(fraction: number, newBytes: number): boolean {
    let [newBytesLeft, isDraining] = [newBytes, false];
    for (const open of this.#open) {
      if (open.length === 0) continue;
      const pages = open.map((number) => ({ number, page: this.#pages[number]! }));
      let freeBytes = pages.reduce((sum, { page }) => sum + page.top - liveBytesOf(page), 0);
      open.length = 0;
      for (const { number, page } of pages.sort((a, b) => a.page.live - b.page.live)) {
        const excessBytes = Math.max(0, page.top - freeBytes);
        const limit = excessBytes > 0 ? fraction * lastPageFactor : fraction;
        page.isDraining = freeBytes > 0 && excessBytes <= newBytesLeft && isSparse(page, limit);
        if (!page.isDraining) {
          open.push(number);
          continue;
        }
        freeBytes -= page.top;
        newBytesLeft -= excessBytes;
        isDraining = true;
      }
    }
    return isDraining;
  }

  /** Whether a slot is in a page that is being emptied. */
  isDraining(handle: number): boolean {
    return this.#pages[handle >>> 17]?.isDraining === true;
  }

  /** Lets a page that could not be emptied take new records again. */
  reopen(number: number): void {
    const page = this.#pages[number]!;
    if (!page.isDraining) return;
    page.isDraining = false;
    this.#open[page.sizeClass]!.push(number);
  }

  reopenAll(): void {
    for (let number = 1; number < this.#pages.length; number++) this.reopen(number);
  }

  /**
   * Returns the first record of a page at or after the offset `unit` (in 8-byte units), or 0 if there is
   * none.
   */
  nextInPage(number: number, unit: number): number {
    const page = this.#pages[number]!;
    if (page.sizeClass < 0) return 0;
    const words = this.words[number]!;
    const step = classBytes[page.sizeClass]! >>> 3;
    for (let at = Math.ceil(unit / step) * step; at * 8 < page.top; at += step) {
      if (words[at * 2] !== freeMark) return (number << 17) | at;
    }
    return 0;
  }

  #openPage(sizeClass: number): number {
    const number = this.#takeNumber();
    if (number === 0) return 0;
    this.#install(number, this.#pool.take(sizeClass), sizeClass);
    const open = this.#open[sizeClass]!;
    if (open === noneOpen) this.#open[sizeClass] = [number];
    else open.push(number);
    return number;
  }

  #closePage(number: number, page: PageInfo): void {
    const open = this.#open[page.sizeClass]!;
    if (!page.isDraining) open.splice(open.indexOf(number), 1);
    this.residentBytes -= page.top;
    this.#pool.give(this.#pageOf(number), page.sizeClass);
    this.#retire(number, page);
  }

  #pageOf(number: number): Page {
    const { top, touchedBefore } = this.#pages[number]!;
    const touchedBytes = Math.max(top, touchedBefore);
    return {
      bytes: this.bytes[number]!,
      words: this.words[number]!,
      view: this.views[number]!,
      touchedBytes,
    };
  }

  #allocateLarge(size: number): number {
    return this.#installLarge(this.#takeNumber(), () => pageOf(this.#pool.takeLarge(slotBytes(size))));
  }

  #installLarge(number: number, make: () => Page): number {
    if (number === 0) return 0;
    const large = make();
    this.#install(number, large, largeClass);
    const page = this.#pages[number]!;
    page.live = 1;
    page.open = false;
    this.residentBytes += large.bytes.length;
    this.usedBytes += large.bytes.length;
    return number << 17;
  }

  #closeLarge(number: number, page: PageInfo): void {
    const { length } = this.bytes[number]!;
    this.residentBytes -= length;
    this.usedBytes -= length;
    this.#pool.dropLarge(this.bytes[number]!);
    this.#retire(number, page);
  }

  #install(number: number, page: Page, sizeClass: number): void {
    if (this.bytes.length === 1) this.#pool.join(this);
    this.bytes[number] = page.bytes;
    this.words[number] = page.words;
    this.views[number] = page.view;
    this.#pages[number] = {
      sizeClass,
      size: page.bytes.length,
      live: 0,
      free: -1,
      top: 0,
      touchedBefore: page.touchedBytes,
      open: true,
      isDraining: false,
      isLent: false,
    };
    this.#pool.recount();
  }

  #retire(number: number, page: PageInfo): void {
    page.sizeClass = -1;
    page.open = false;
    page.isDraining = false;
    this.bytes[number] = noPage;
    this.words[number] = noWords;
    this.views[number] = noView;
    this.#vacant.push(number);
    this.#pool.recount();
  }

  #takeNumber(): number {
    const vacant = this.#vacant.pop();
    if (vacant !== undefined) return vacant;
    return this.bytes.length < this.#pool.numbers ? this.bytes.length : 0;
  }
}

interface PageInfo {
  /** Index of the page's size class, `largeClass`, or -1 if the page number is unused. */
  sizeClass: number;
  /** The size of the page in bytes, which the pool decides. */
  size: number;
  /** Number of records in the page. */
  live: number;
  /** Head of the free list: the offset of a free slot in 8-byte units, or -1. */
  free: number;
  /** The high-water mark: the byte offset from which the page has not been allocated. */
  top: number;
  /** Bytes of the page that were already resident when it was taken from the pool. */
  touchedBefore: number;
  /** Whether the page has free slots. It is then in `#open`, unless it is being emptied. */
  open: boolean;
  isDraining: boolean;
  isLent: boolean;
}

function liveBytesOf({ live, sizeClass }: PageInfo): number {
  return live * classBytes[sizeClass]!;
}

function isSparse(page: PageInfo, fraction: number): boolean {
  return liveBytesOf(page) < Math.min(page.top * fraction, page.top - sparseBytesMin);
}

/** A page is not emptied for less than this gain. */
const sparseBytesMin = 16 << 10;
/** Lowers the threshold for a page whose records need a new page. */
const lastPageFactor = 0.9;

/** First word of a free slot. No record begins with it, since no value is that long. */
const freeMark: number = 0x1fffffff;

const largeClass = classes;
/**
 * The shared empty list for size classes that have never had an open page, since most arenas are empty. It is
 * never modified.
 */
const noneOpen: number[] = [];
const noPage: Buffer = Buffer.alloc(0);
const noWords: Int32Array = new Int32Array(0);
const noView: DataView = new DataView(noPage.buffer, 0, 0);
const unusedPage: PageInfo = {
  sizeClass: -1,
  size: 0,
  live: 0,
  free: -1,
  top: 0,
  touchedBefore: 0,
  open: false,
  isDraining: false,
  isLent: false,
};
