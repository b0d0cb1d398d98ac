import { ChangeJournal } from "../../src/engine/state/history/journal.ts";
import type { JournalPage } from "../../src/engine/state/history/journal-reader.ts";
import type { Arena } from "../../src/engine/storage/memory/arena.ts";
import { PagePool, pageBytes } from "../../src/engine/storage/memory/pages.ts";

// Follows the data pages of this process. Node.js reports them whole, in steps that would hide a leak.

const pools = new Set<PagePool>();
const arenas = new Set<Arena>();
const journals = new Set<WeakRef<ChangeJournal>>();
const knownJournals = new WeakSet<ChangeJournal>();
/** The memory of each page. A cursor on a small page of a search index keeps that, but not the page's own `Buffer`. */
const pages = new Set<WeakRef<ArrayBufferLike>>();
const knownPages = new WeakSet<ArrayBufferLike>();
const { join, leave, take } = PagePool.prototype;

PagePool.prototype.join = function (arena: Arena) {
  pools.add(this);
  arenas.add(arena);
  join.call(this, arena);
};
PagePool.prototype.leave = function (arena: Arena) {
  arenas.delete(arena);
  leave.call(this, arena);
};
PagePool.prototype.take = function () {
  const page = take.call(this);
  if (!knownPages.has(page.bytes.buffer)) pages.add(new WeakRef(page.bytes.buffer));
  knownPages.add(page.bytes.buffer);
  return page;
};
for (const name of ["append", "appendOverwrite"] as const) {
  const append: (...args: never[]) => unknown = ChangeJournal.prototype[name];
  Object.assign(ChangeJournal.prototype, {
    [name](this: ChangeJournal, ...args: never[]) {
      if (!knownJournals.has(this)) journals.add(new WeakRef(this));
      knownJournals.add(this);
      return append.apply(this, args);
    },
  });
}

/** Releases the empty pages, which the node does only every 20 s. */
export function dropSparePages(): void {
  for (const pool of pools) pool.dropSpares();
}

/**
 * Returns the bytes that were never written and so take no memory, and three bounded kinds of waste: free slots that are
 * too few to defragment, the unused parts of a history's first and last page, and the last page that each of the engine's cursors has visited.
 */
export function unusedPageBytes(): number {
  const sum = (bytesOf: (arena: Arena) => number): number =>
    [...arenas].reduce((total, arena) => total + bytesOf(arena), 0);
  const unwritten = sum(({ bytes, residentBytes }) =>
    bytes.reduce((n, { length }) => n + length, -residentBytes),
  );
  const free = sum(({ residentBytes, usedBytes }) => residentBytes - usedBytes);
  const inUse = new Set([...arenas].flatMap(({ bytes }) => bytes.map(({ buffer }) => buffer)));
  let historyEnds = 0;
  for (const reference of journals) {
    const journal = reference.deref();
    if (journal === undefined) journals.delete(reference);
    else {
      const { pages: own } = journal as unknown as { pages: readonly JournalPage[] };
      for (const { memory } of own) inUse.add(memory.bytes.buffer);
      const unused = own.length * pageBytes - (journal.bytes - journal.largeBytes);
      historyEnds += Math.min(unused, 2 * pageBytes);
    }
  }
  const visited = [...pages].map((page) => page.deref()).filter((page) => page && !inUse.has(page));
  for (const page of pages) if (page.deref() === undefined) pages.delete(page);
  return unwritten + historyEnds + Math.min(free, 8 * pageBytes) + Math.min(visited.length, 16) * pageBytes;
}
