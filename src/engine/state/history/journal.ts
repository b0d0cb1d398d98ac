import { firstIndexWhere } from "../../../base/binary-search.ts";
import { type Page, type PagePool, pageBytes } from "../../storage/memory/pages.ts";
import { Span } from "../../storage/trees/item.ts";
import { readNumberAt } from "../tables/row-key.ts";
import { entryHeadBytes, JournalEntry, removalOffset, writeEntryHead } from "./journal-entry.ts";

/**
 * A page of the journal. Entries grow from its start, and their slots from its end. A slot has two words: the
 * entry's offset, and the distance to the next entry of the same key, or 0 if that is not known.
 */
class JournalPage {
  readonly memory: Page;
  /** The position and the revision of the page's first entry. */
  readonly first: number;
  readonly firstRevision: number;
  count = 0;
  /** The offset after the last entry. */
  end = 0;
  /** The total `footprintOf` of the entries that have not been dropped. */
  bytes = 0;
  /** Whether the page has never had a removal or a large version, so that it can be dropped without being read. */
  isPlain = true;

  constructor(memory: Page, first: number, firstRevision: number) {
    this.memory = memory;
    this.first = first;
    this.firstRevision = firstRevision;
  }

  /** The index in `memory.words` of an entry's slot. */
  slotOf(position: number): number {
    return (pageBytes - slotBytes * (position - this.first + 1)) >>> 2;
  }

  offsetOf(position: number): number {
    return this.memory.words[this.slotOf(position)]!;
  }
}

/** A range of journal entries, addressed by position. Positions are consecutive and local to a member. */
export class JournalReader {
  /** The position of the first entry, and the position after the last one. */
  head = 0;
  tail = 0;
  protected pages: JournalPage[] = [];
  /** Previous versions over `inlineBytesMax`, by position. */
  protected largeVersions: Map<number, Buffer> = new Map();
  readonly #entry = new JournalEntry();
  /** The index of the page that was used last. */
  #recent = 0;

  /** Returns the entry at a position. The result is valid until the next call. */
  at(position: number): JournalEntry {
    const page = this.pageOf(position);
    const entry = this.#entry.read(page.memory.bytes, page.memory.view, page.offsetOf(position));
    const { length } = entry.previous;
    if (length > inlineBytesMax) entry.previous.set(this.largeVersions.get(position)!, 0, length);
    return entry;
  }

  /** The position of the first entry with this revision or a later one; `tail` if there is none. */
  seek(revision: number): number {
    const page = this.pages[firstIndexWhere(this.pages, (each) => each.firstRevision >= revision) - 1];
    if (page === undefined) return this.head;
    let low = 0;
    for (let high = page.count; low < high; ) {
      const middle = (low + high) >>> 1;
      if (readNumberAt(page.memory.view, page.offsetOf(page.first + middle)) < revision) low = middle + 1;
      else high = middle;
    }
    return Math.max(this.head, page.first + low);
  }

  /** Returns a reader of the current entries from a position on, which later changes do not affect. */
  protected copyFrom(position: number): JournalReader {
    const copy = new JournalReader();
    copy.head = position;
    copy.tail = this.tail;
    copy.pages = [...this.pages];
    copy.largeVersions = new Map(this.largeVersions);
    return copy;
  }

  protected pageOf(position: number): JournalPage {
    const page = this.pages[this.#recent];
    if (page !== undefined && position >= page.first && position < page.first + page.count) return page;
    this.#recent = firstIndexWhere(this.pages, (each) => each.first > position) - 1;
    return this.pages[this.#recent]!;
  }
}

/** An append-only sequence of changes in revision order. Compaction drops its front, and an undo its end. */
export class Journal extends JournalReader {
  /** The memory that the entries use, in bytes. */
  bytes = 0;
  readonly #pool: PagePool;
  /** The page that receives new entries; undefined if there is no page. */
  #last: JournalPage | undefined;
  #largeBytes = 0;
  /** Whether a snapshot is reading the pages, so that dropped ones must not be reused. */
  #isShared = false;
  readonly #reserved = new Span();

  constructor(pool: PagePool) {
    super();
    this.#pool = pool;
  }

  get residentBytes(): number {
    const last = this.#last;
    return last === undefined ? 0 : (this.pages.length - 1) * pageBytes + touchedOf(last) + this.#largeBytes;
  }

  /** Appends an entry. Returns the `previousBytes` bytes to which the caller must write its previous version. */
  append(revision: number, isRemoval: boolean, key: Span, previousBytes: number): Span {
    const isLarge = previousBytes > inlineBytesMax;
    const footprint = slotBytes + entryHeadBytes + key.length + previousBytes;
    let page = this.#last;
    const needed = isLarge ? footprint - previousBytes : footprint;
    if (page === undefined || page.end + needed + slotBytes * page.count > pageBytes) {
      page = new JournalPage(this.#pool.take(), this.tail, revision);
      this.pages.push(page);
      this.#last = page;
    }
    const { bytes, view, words } = page.memory;
    const position = this.tail++;
    const slot = page.slotOf(position);
    words[slot] = page.end;
    words[slot + 1] = 0;
    page.count++;
    page.bytes += footprint;
    this.bytes += footprint;
    if (isRemoval || isLarge) page.isPlain = false;
    const at = writeEntryHead(bytes, view, page.end, revision, isRemoval, key, previousBytes);
    page.end = isLarge ? at : at + previousBytes;
    if (!isLarge) return this.#reserved.set(bytes, at, page.end, view);
    const large = Buffer.allocUnsafeSlow(previousBytes);
    this.largeVersions.set(position, large);
    this.#largeBytes += previousBytes;
    return this.#reserved.set(large, 0, previousBytes);
  }

  /** Changes whether an entry of the running revision leaves its key deleted. */
  setRemoval(position: number, isRemoval: boolean): void {
    const page = this.pageOf(position);
    page.memory.bytes[page.offsetOf(position) + removalOffset] = isRemoval ? 1 : 0;
    page.isPlain = false;
  }

  /** The position of the next entry of the same key, if `link` has stored it; otherwise -1. */
  nextOf(position: number): number {
    const page = this.pageOf(position);
    const distance = page.memory.words[page.slotOf(position) + 1]!;
    return distance === 0 ? -1 : position + distance;
  }

  link(position: number, next: number): void {
    const page = this.pageOf(position);
    if (next - position < 2 ** 31) page.memory.words[page.slotOf(position) + 1] = next - position;
  }

  /** The position of the entry at the quantile `share` (0 to 1) of the bytes. The journal must not be empty. */
  positionOfShare(share: number): number {
    let left = this.bytes * share;
    let position = this.head;
    for (const page of this.pages) {
      if (page.bytes >= left) break;
      left -= page.bytes;
      position = page.first + page.count;
    }
    for (; position < this.tail; position++) {
      left -= footprintOf(this.at(position));
      if (left <= 0) return position;
    }
    return this.tail - 1;
  }

  /** Drops the first page if it ends by `position` and has no removal. Returns whether it did. */
  dropPlainPage(position: number): boolean {
    const page = this.pages[0]!;
    if (!page.isPlain || page.first + page.count > position) return false;
    this.head = page.first + page.count;
    this.bytes -= page.bytes;
    this.#release(this.pages.shift()!);
    return true;
  }

  dropFirst(): void {
    const page = this.pages[0]!;
    this.#subtract(page, this.head++);
    if (this.head === page.first + page.count) this.#release(this.pages.shift()!);
  }

  dropLast(): void {
    const page = this.#last!;
    this.#subtract(page, --this.tail);
    page.end = page.offsetOf(this.tail);
    if (--page.count === 0 || this.tail === this.head) this.#release(this.pages.pop()!);
  }

  clear(): void {
    for (const page of this.pages.splice(0)) this.#release(page);
    this.largeVersions.clear();
    this.head = this.tail;
    this.bytes = 0;
    this.#largeBytes = 0;
  }

  /** Starts a snapshot of the entries from a revision on. They stay readable until `endImage`. */
  beginImage(revision: number): JournalReader {
    this.#isShared = true;
    return this.copyFrom(this.seek(revision));
  }

  endImage(): void {
    this.#isShared = false;
  }

  /** Removes an entry from the byte counts, and frees its previous version if that is large. */
  #subtract(page: JournalPage, position: number): void {
    const entry = this.at(position);
    page.bytes -= footprintOf(entry);
    this.bytes -= footprintOf(entry);
    if (entry.previous.length <= inlineBytesMax) return;
    this.largeVersions.delete(position);
    this.#largeBytes -= entry.previous.length;
  }

  /** Frees a page that has been removed from `pages`. */
  #release(page: JournalPage): void {
    this.#last = this.pages.at(-1);
    if (!this.#isShared) this.#pool.give({ ...page.memory, touchedBytes: touchedOf(page) });
  }
}

function footprintOf(entry: JournalEntry): number {
  return slotBytes + entry.length;
}

function touchedOf({ memory, end, count }: JournalPage): number {
  return Math.max(memory.touchedBytes, end + slotBytes * count);
}

const slotBytes = 8;
/** A larger version has a buffer of its own, so that little space is wasted at the end of a page. */
const inlineBytesMax = 65_536;
