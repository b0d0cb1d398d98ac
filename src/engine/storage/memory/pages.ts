/** Bytes of one page. A handle has 17 bits for the place in a page, in units of 8 bytes. */
export const pageBytes: number = 1 << 20;

/** Empty pages that are kept for reuse: 64 MiB. Further ones are left to the garbage collector. */
const sparesMax = 64;

/** One large buffer, seen as bytes, as aligned words of 32 bits, and as words at any place. */
export interface Page {
  readonly bytes: Buffer;
  readonly words: Int32Array;
  readonly view: DataView;
  /** Bytes from the start that earlier records have written. The operating system has not given memory for the others yet. */
  readonly touchedBytes: number;
}

export function makePage(size: number): Page {
  // Not zeroed: the operating system gives the memory only when it is first written.
  return pageOf(Buffer.allocUnsafeSlow(size));
}

/** Makes a page of a buffer, which begins at a multiple of 4 bytes of its memory. */
export function pageOf(bytes: Buffer): Page {
  const { buffer, byteOffset, length } = bytes;
  return {
    bytes,
    words: new Int32Array(buffer, byteOffset, length >>> 2),
    view: new DataView(buffer, byteOffset, length),
    touchedBytes: 0,
  };
}

/** An arena: takes pages from the pool and numbers them itself. */
interface Taker {
  readonly pagesLeft: number;
}

/** Pages that all databases of an engine share. */
export class PagePool {
  /** How many page numbers each arena has. Number 0 names no page. */
  readonly numbers: number;
  /** The fewest pages that any arena can still take. */
  leastLeft: number;
  /** Memory that the empty pages take. */
  spareBytes = 0;

  readonly #takers: Taker[] = [];
  readonly #spares: Page[] = [];

  /** `numbers` is limited by the 15 bits that a handle has for it. Tests give a smaller one to run out of pages. */
  constructor(numbers: number = 1 << 15) {
    this.numbers = numbers;
    this.leastLeft = numbers - 1;
  }

  /** The taker gets its first page. Most arenas never do, and `counted` need not look at them. */
  join(taker: Taker): void {
    this.#takers.push(taker);
  }

  /** The taker holds no pages any more. */
  leave(taker: Taker): void {
    const place = this.#takers.indexOf(taker);
    if (place >= 0) this.#takers.splice(place, 1);
    this.counted();
  }

  /** Computes `leastLeft` anew. An arena calls this after it has taken a page number or given some back. */
  counted(): void {
    let least = this.numbers - 1;
    for (const { pagesLeft } of this.#takers) least = Math.min(least, pagesLeft);
    this.leastLeft = least;
  }

  take(): Page {
    const page = this.#spares.pop() ?? makePage(pageBytes);
    this.spareBytes -= page.touchedBytes;
    return page;
  }

  give(page: Page): void {
    if (this.#spares.length >= sparesMax) return;
    this.#spares.push(page);
    this.spareBytes += page.touchedBytes;
  }

  /** Leaves the empty pages to the garbage collector. */
  dropSpares(): void {
    this.#spares.length = 0;
    this.spareBytes = 0;
  }
}
