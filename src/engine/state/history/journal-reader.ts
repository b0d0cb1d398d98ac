import { firstIndexWhere } from "../../../base/binary-search.ts";
import { type Page, pageBytes } from "../../storage/memory/pages.ts";
import { readNumberAt } from "../tables/row-key.ts";
import { JournalEntry } from "./journal-entry.ts";
import { lengthWithoutValue } from "./key-version.ts";

/**
 * A page of the journal. Entries grow from its start, and their slots from its end. A slot has two words: the
 * entry's offset, and the distance to the next entry of the same key, or 0 if that is not known.
 */
export class JournalPage {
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
  /**
   * Previous versions over `inlineBytesMax`, by position. Their entries reserve space for a version without a
   * value, which `compactLargeValues` writes there before it removes the version from this map.
   */
  protected largeVersions: Map<number, Buffer> = new Map();
  readonly #entry = new JournalEntry();
  /** The index of the page that was used last. */
  #recent = 0;

  /** Returns the entry at a position. The result is valid until the next call. */
  at(position: number): JournalEntry {
    const page = this.pageOf(position);
    const entry = this.#entry.read(page.memory.bytes, page.memory.view, page.offsetOf(position));
    if (entry.previous.length <= inlineBytesMax) return entry;
    const { previous } = entry;
    const version = this.largeVersions.get(position);
    if (version === undefined)
      previous.to = previous.from + lengthWithoutValue(previous.bytes, previous.from);
    else previous.set(version, 0, version.length);
    return entry;
  }

  /** The position of the first entry with this revision or a later one; `tail` if there is none. */
  seek(revision: number): number {
    const page = this.pages[firstIndexWhere(this.pages, (each) => each.firstRevision >= revision) - 1];
    if (page === undefined) return this.head;
    let low = 0;
    for (let high = page.count; low < high;) {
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

export const slotBytes = 8;
/** A larger version has a buffer of its own, so that little space is wasted at the end of a page. */
export const inlineBytesMax = 65_536;
