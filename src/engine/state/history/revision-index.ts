import { compareRanges } from "../../../base/words.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Span } from "../../storage/trees/item.ts";
import type { ChangeJournal } from "./journal.ts";

/**
 * Finds the change of a key in a given revision in the journal, the history's list of key changes. Most
 * revisions have few changes and are scanned. A larger one gets a hash table when it is first searched, so
 * that writes never pay for one.
 */
export class RevisionIndex {
  /** The memory of the hash tables, in bytes. */
  bytes = 0;
  readonly #journal: ChangeJournal;
  readonly #tables = new Map<number, HashTable>();

  constructor(journal: ChangeJournal) {
    this.#journal = journal;
  }

  /** Returns the position of the entry, or -1 if there is none. `keyspace` supplies the hash function. */
  find(keyspace: Keyspace, revision: number, key: Span): number {
    const journal = this.#journal;
    const first = journal.seek(revision);
    for (let position = first; position < first + scannedMax; position++) {
      if (position === journal.tail) return -1;
      const entry = journal.at(position);
      if (entry.revision !== revision) return -1;
      if (areEqual(entry.key, key)) return position;
    }
    const { start, slots } = this.#tableOf(keyspace, revision, first);
    const mask = slots.length - 1;
    for (let slot = hashOf(keyspace, key) & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      const position = start + slots[slot]! - 1;
      if (position >= journal.head && areEqual(journal.at(position).key, key)) return position;
    }
    return -1;
  }

  /** Frees the hash tables that refer to entries which the journal has dropped. */
  prune(): void {
    const { head, tail } = this.#journal;
    for (const [revision, { start, count, slots }] of this.#tables) {
      if (start >= head && start + count <= tail) continue;
      this.#tables.delete(revision);
      this.bytes -= slots.byteLength;
    }
  }

  /** Returns the hash table of a revision, after adding the entries that it lacks. */
  #tableOf(keyspace: Keyspace, revision: number, first: number): HashTable {
    const journal = this.#journal;
    const count = journal.seek(revision + 1) - first;
    let table = this.#tables.get(revision);
    if (table?.start !== first || table.slots.length < 1.5 * count) {
      const slots = new Uint32Array(2 ** (32 - Math.clz32(2 * count)));
      this.bytes += slots.byteLength - (table?.slots.byteLength ?? 0);
      table = { start: first, count: 0, slots };
      this.#tables.set(revision, table);
    }
    const { slots } = table;
    const mask = slots.length - 1;
    while (table.count < count) {
      let slot = hashOf(keyspace, journal.at(first + table.count).key) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = ++table.count;
    }
    return table;
  }
}

/** An open-addressing table of the `count` entries from position `start` on. A slot has an entry's offset plus 1. */
interface HashTable {
  readonly start: number;
  count: number;
  readonly slots: Uint32Array;
}

export function areEqual(a: Span, b: Span): boolean {
  return a.length === b.length && compareRanges(a.view, a.from, a.to, b.view, b.from, b.to) === 0;
}

function hashOf(keyspace: Keyspace, { bytes, from, to }: Span): number {
  return keyspace.hashElement(bytes, from, to);
}

/** Scanning this many entries takes about a microsecond. */
const scannedMax = 32;
