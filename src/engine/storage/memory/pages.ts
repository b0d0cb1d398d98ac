import { limits } from "../../../base/limits.ts";
import { noteAllocation } from "../../../base/memory/allocations.ts";

/** Bytes of one page. A handle has 17 bits for the offset in a page, in units of 8 bytes. */
export const pageBytes: number = 1 << 20;

/** One large buffer, viewed as bytes, as aligned 32-bit words and as a DataView. */
export interface Page {
  readonly bytes: Buffer;
  readonly words: Int32Array;
  readonly view: DataView;
  /** Number of leading bytes that have been written before. The rest of the page is not resident yet. */
  readonly touchedBytes: number;
}

/**
 * Allocates a buffer without zeroing it, so that the operating system commits its memory only on the first write.
 * `isReplacement` means that a large record has just been freed.
 */
type Allocate = (bytes: number, isReplacement: boolean) => Buffer;

/** Wraps a buffer as a page. Its byte offset must be a multiple of 4. */
export function pageOf(bytes: Buffer): Page {
  const { buffer, byteOffset, length } = bytes;
  return {
    bytes,
    words: new Int32Array(buffer, byteOffset, length >>> 2),
    view: new DataView(buffer, byteOffset, length),
    touchedBytes: 0,
  };
}

/** The part of an `Arena` that the pool needs. */
interface PageUser {
  readonly pagesLeft: number;
}

/** The pool of memory pages shared by all databases of an engine. */
export class PagePool {
  /** The number of page numbers available to each arena, including the reserved number 0. */
  readonly numbers: number;
  /** The minimum of `pagesLeft` over all arenas. */
  leastLeft: number;
  /** Resident bytes of the empty pages in the pool. */
  spareBytes = 0;
  /** Bytes that were left to the garbage collector. It is reset before a forced collection. */
  droppedBytes = 0;

  readonly #allocate: Allocate;
  #hasFreedLarge = false;
  readonly #users: PageUser[] = [];
  readonly #spares: Page[] = [];

  /** `numbers` is limited by the 15 page bits of a handle. Tests pass a smaller value to run out of pages. */
  constructor(numbers: number = 1 << 15, allocate: Allocate = (bytes) => Buffer.allocUnsafeSlow(bytes)) {
    this.#allocate = (bytes, isReplacement) => {
      noteAllocation(bytes);
      return allocate(bytes, isReplacement);
    };
    this.numbers = numbers;
    this.leastLeft = numbers - 1;
  }

  /** Registers an arena when it takes its first page. Most arenas never do, so `recount` can skip them. */
  join(user: PageUser): void {
    this.#users.push(user);
  }

  /** Unregisters an arena that holds no pages any more. */
  leave(user: PageUser): void {
    const index = this.#users.indexOf(user);
    if (index >= 0) this.#users.splice(index, 1);
    this.recount();
  }

  /** Recomputes `leastLeft`. An arena calls this after it has taken or returned a page number. */
  recount(): void {
    let least = this.numbers - 1;
    for (const { pagesLeft } of this.#users) least = Math.min(least, pagesLeft);
    this.leastLeft = least;
  }

  /** Returns a page. Only the pool of a search index makes its size depend on the size class. */
  take(_sizeClass?: number): Page {
    const page = this.#spares.pop() ?? pageOf(this.#allocate(pageBytes, false));
    this.spareBytes -= page.touchedBytes;
    return page;
  }

  give(page: Page, _sizeClass?: number): void {
    if (this.#spares.length >= limits.sparePagesMax) {
      this.droppedBytes += page.touchedBytes;
      return;
    }
    this.#spares.push(page);
    this.spareBytes += page.touchedBytes;
  }

  /** Allocates the buffer of a record that is too large for a page. */
  takeLarge(bytes: number): Buffer {
    const isReplacement = this.#hasFreedLarge;
    this.#hasFreedLarge = false;
    return this.#allocate(bytes, isReplacement);
  }

  /** Records that the buffer of a large record is left to the garbage collector. */
  dropLarge({ length }: Buffer): void {
    this.droppedBytes += length;
    this.#hasFreedLarge = true;
  }

  /** Leaves the empty pages to the garbage collector. */
  dropSpares(): void {
    this.droppedBytes += this.spareBytes;
    this.#spares.length = 0;
    this.spareBytes = 0;
  }
}
