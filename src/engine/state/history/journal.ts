import { copyRange } from "../../../base/words.ts";
import type { Arena } from "../../storage/memory/arena.ts";
import { type PagePool, pageBytes } from "../../storage/memory/pages.ts";
import {
  bytesOf,
  createdOf,
  keyLength,
  keyStart,
  modifiedOf,
  valueLength,
  versionOf,
  viewOfPage,
} from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import {
  entryHeadBytes,
  JournalEntry,
  removalOffset,
  writeEntryFields,
  writeEntryHead,
} from "./journal-entry.ts";
import { inlineBytesMax, JournalPage, JournalReader, slotBytes } from "./journal-reader.ts";
import {
  copyWithoutValue,
  headerBytesMax,
  type KeyVersion,
  metadataBytes,
  writeMetadata,
} from "./key-version.ts";

/** An append-only sequence of changes in revision order. Compaction drops its front, and an undo its end. */
export class ChangeJournal extends JournalReader {
  /** The memory that the entries use, in bytes. */
  bytes = 0;
  /** The part of `bytes` that large versions use. */
  largeBytes = 0;
  readonly #pool: PagePool;
  /** The page that receives new entries; undefined if there is no page. */
  #last: JournalPage | undefined;
  /** Whether a snapshot is reading the pages, so that dropped ones must not be reused. */
  #isShared = false;
  readonly #reserved = new Span();

  constructor(pool: PagePool) {
    super();
    this.#pool = pool;
  }

  get residentBytes(): number {
    const last = this.#last;
    return last === undefined ? 0 : (this.pages.length - 1) * pageBytes + touchedOf(last) + this.largeBytes;
  }

  /** Appends an entry. Returns the `previousBytes` bytes to which the caller must write its previous version. */
  append(revision: number, isRemoval: boolean, key: Span, previousBytes: number): Span {
    const isLarge = previousBytes > inlineBytesMax;
    const position = this.tail;
    const headBytes = entryHeadBytes + key.length;
    const inlineBytes = headBytes + (isLarge ? headerBytesMax : previousBytes);
    const page = this.#addEntry(revision, headBytes + previousBytes, inlineBytes);
    const { bytes, view } = page.memory;
    if (isRemoval || isLarge) page.isPlain = false;
    const at = writeEntryHead(bytes, view, page.end - inlineBytes, revision, isRemoval, key, previousBytes);
    if (!isLarge) return this.#reserved.set(bytes, at, page.end, view);
    const large = Buffer.allocUnsafeSlow(previousBytes);
    this.largeVersions.set(position, large);
    this.largeBytes += previousBytes;
    return this.#reserved.set(large, 0, previousBytes);
  }

  /**
   * Appends the most frequent kind of entry directly from its record: the overwrite of a short string that has no
   * lease. The bytes are the same as with `append` and `KeyVersion.write`.
   */
  appendOverwrite(revision: number, arena: Arena, handle: number): void {
    const source = bytesOf(arena, handle);
    const sourceView = viewOfPage(arena, handle);
    const keyFrom = keyStart(arena, handle);
    const keyBytes = keyLength(arena, handle);
    const valueFrom = keyFrom + keyBytes;
    const valueBytes = valueLength(arena, handle);
    const entryBytes = entryHeadBytes + keyBytes + metadataBytes + valueBytes;
    const page = this.#addEntry(revision, entryBytes, entryBytes);
    const { bytes, view } = page.memory;
    const at = page.end - entryBytes;
    const previousAt = at + entryHeadBytes + keyBytes;
    writeEntryFields(view, at, revision, false, keyBytes, metadataBytes + valueBytes);
    writeMetadata(
      view,
      previousAt,
      0,
      createdOf(arena, handle),
      modifiedOf(arena, handle),
      versionOf(arena, handle),
    );
    copyRange(source, sourceView, keyFrom, valueFrom, bytes, view, at + entryHeadBytes);
    copyRange(source, sourceView, valueFrom, valueFrom + valueBytes, bytes, view, previousAt + metadataBytes);
  }

  /**
   * Adds an entry of `entryBytes` bytes, of which its page stores `inlineBytes`. Returns the page; the caller
   * writes the entry to the `inlineBytes` before its `end`.
   */
  #addEntry(revision: number, entryBytes: number, inlineBytes: number): JournalPage {
    let page = this.#last;
    if (page === undefined || page.end + inlineBytes + slotBytes * (page.count + 1) > pageBytes) {
      page = new JournalPage(this.#pool.take(), this.tail, revision);
      this.pages.push(page);
      this.#last = page;
    }
    const { words } = page.memory;
    const slot = page.slotOf(this.tail++);
    words[slot] = page.end;
    words[slot + 1] = 0;
    page.count++;
    page.end += inlineBytes;
    page.bytes += slotBytes + entryBytes;
    this.bytes += slotBytes + entryBytes;
    return page;
  }

  /**
   * Replaces previous versions from position `first` on, which must belong to the running revision. `versionAt` returns
   * undefined for those that stay. Entries are contiguous, so all of them move to a stack and back.
   */
  replaceVersions(first: number, versionAt: (position: number) => KeyVersion | undefined): void {
    const stack = new ChangeJournal(this.#pool);
    while (this.tail > first) this.#moveLast(stack, versionAt(this.tail - 1));
    while (stack.tail > 0) stack.#moveLast(this, undefined);
  }

  #moveLast(target: ChangeJournal, version: KeyVersion | undefined): void {
    const { revision, isRemoval, key, previous } = this.at(this.tail - 1);
    const to = target.append(revision, isRemoval, key, (version ?? previous).length);
    if (version !== undefined) version.write(to);
    else copyRange(previous.bytes, previous.view, previous.from, previous.to, to.bytes, to.view, to.from);
    this.dropLast();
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

  /** The revision up to which large versions add up to `bytes`, or that of the last one; 0 if there is none. */
  revisionOfLargeBytes(bytes: number): number {
    let left = bytes;
    let last = -1;
    for (const [position, { length }] of this.largeVersions) {
      last = position;
      left -= length;
      if (left <= 0) break;
    }
    return last < 0 ? 0 : this.at(last).revision;
  }

  /** Discards the values of the large versions that were replaced up to a revision. The entries remain. */
  compactLargeValues(revision: number): void {
    for (const [position, version] of this.largeVersions) {
      if (this.at(position).revision > revision) return;
      const page = this.pageOf(position);
      const { bytes, view } = page.memory;
      const { from } = new JournalEntry().read(bytes, view, page.offsetOf(position)).previous;
      const freed = version.length - copyWithoutValue(version, bytes, from);
      this.largeVersions.delete(position);
      this.largeBytes -= version.length;
      this.bytes -= freed;
      page.bytes -= freed;
    }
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
    this.largeBytes = 0;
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
    if (this.largeVersions.delete(position)) this.largeBytes -= entry.previous.length;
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
