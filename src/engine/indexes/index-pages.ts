import { Arena } from "../storage/memory/arena.ts";
import { type Page, PagePool, pageBytes, pageOf } from "../storage/memory/pages.ts";
import { bytesOf, firstByte } from "../storage/memory/record.ts";
import { classBytes } from "../storage/memory/size-classes.ts";

/**
 * Takes its pages from another pool, but has its own `leastLeft`. That of the engine's pool decides the results of log
 * entries, so the content of an index must not lower it.
 */
class BorrowedPages extends PagePool {
  readonly #lender: PagePool;

  constructor(lender: PagePool) {
    super(lender.numbers);
    this.#lender = lender;
  }

  override take(): Page {
    return this.#lender.take();
  }

  override give(page: Page): void {
    this.#lender.give(page);
  }

  override takeLarge(bytes: number): Buffer {
    return this.#lender.takeLarge(bytes);
  }

  override dropLarge(bytes: Buffer): void {
    this.#lender.dropLarge(bytes);
  }
}

/**
 * The pages of all indexes. The first ones of each size class are small, and double in size. Whole pages would reserve
 * hundreds of MiB for a few documents.
 */
export class IndexPages extends BorrowedPages {
  /** An estimate of what the arenas do not count: the unused ends of small pages, and their objects. */
  overheadBytes = 0;
  /** The arena whose slots are the small pages. */
  readonly #small: Arena;
  /** The handle of each small page in `#small`. */
  readonly #handles = new Map<Buffer, number>();
  /** The total size of the pages in use, by size class. */
  readonly #heldBytes = new Map<number, number>();

  constructor(lender: PagePool) {
    super(lender);
    this.#small = new Arena(new BorrowedPages(lender));
  }

  /** The memory of the small pages that were given back. */
  get gapBytes(): number {
    return this.#small.residentBytes - this.#small.usedBytes;
  }

  override take(sizeClass: number = 0): Page {
    const heldBytes = this.#heldBytes.get(sizeClass) ?? 0;
    const wanted = Math.max(heldBytes, classBytes[sizeClass]!, smallBytesMin);
    const page = wanted < smallBytesMax ? this.#takeSmall(2 ** Math.ceil(Math.log2(wanted))) : super.take();
    this.#heldBytes.set(sizeClass, heldBytes + page.bytes.length);
    return page;
  }

  override give(page: Page, sizeClass: number = 0): void {
    const { bytes } = page;
    const heldBytes = this.#heldBytes.get(sizeClass)! - bytes.length;
    if (heldBytes > 0) this.#heldBytes.set(sizeClass, heldBytes);
    else this.#heldBytes.delete(sizeClass);
    if (bytes.length === pageBytes) {
      super.give(page);
      return;
    }
    this.#small.free(this.#handles.get(bytes)!);
    this.#handles.delete(bytes);
    this.overheadBytes -= overheadOf(bytes);
  }

  #takeSmall(size: number): Page {
    const handle = this.#small.allocate(size);
    if (handle === 0) return super.take();
    const bytes = bytesOf(this.#small, handle).subarray(firstByte(handle), firstByte(handle) + size);
    this.#handles.set(bytes, handle);
    this.overheadBytes += overheadOf(bytes);
    return pageOf(bytes);
  }
}

function overheadOf({ length }: Buffer): number {
  return pageObjectBytes + length / 4;
}

const smallBytesMin = 1_024;
const smallBytesMax = pageBytes / 4;
const pageObjectBytes = 500;
