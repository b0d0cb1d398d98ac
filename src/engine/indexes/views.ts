import type { Document } from "../../search/document.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { mayHaveFieldTtls } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import type { Documents } from "./documents.ts";
import type { IndexMemory } from "./index-memory.ts";
import { bytesOfCopy, copyDocument, type IsExpired } from "./key-documents.ts";
import type { Terms } from "./terms.ts";

/** How the state that one query sees differs from the current content. */
export class View {
  /** The documents that were added later. */
  readonly added: Set<number> = new Set();
  /** The documents whose keys have changed, with their earlier values. */
  readonly kept: Map<number, Document> = new Map();
  /** The earlier number of documents, for each term where it has changed. */
  readonly counts: Map<number, number> = new Map();
  readonly isExpired: IsExpired;
  /** The memory of the differences. */
  bytes = 0;
  /** The limit for the sum of `bytes` over the views of all indexes. */
  readonly bytesMax: number;
  /** Set if the differences have taken too much memory, or the content was discarded. The view cannot be used then. */
  isLost = false;

  constructor(isExpired: IsExpired, bytesMax: number) {
    this.isExpired = isExpired;
    this.bytesMax = bytesMax;
  }
}

/**
 * Keeps the states of the queries that run in slices. A document that one of them needs is not changed in place but
 * *retired*: it keeps its ID and entries, and its next version gets another ID.
 */
export class Views {
  /** The retired documents that no view needs any more. */
  readonly garbage: number[] = [];
  readonly #keyspace: Keyspace;
  readonly #memory: IndexMemory;
  readonly #documents: Documents;
  readonly #terms: Terms;
  readonly #open = new Set<View>();
  /** The number of views that have kept each document. */
  readonly #keepers = new Map<number, number>();
  readonly #retired = new Set<number>();
  /** The number of retired documents of each term. */
  readonly #retiredCounts = new Map<number, number>();

  constructor(keyspace: Keyspace, memory: IndexMemory, documents: Documents, terms: Terms) {
    this.#memory = memory;
    this.#keyspace = keyspace;
    this.#documents = documents;
    this.#terms = terms;
  }

  get isEmpty(): boolean {
    return this.#open.size === 0 && this.#retired.size === 0;
  }

  open(view: View): void {
    this.#open.add(view);
  }

  close(view: View): void {
    if (!this.#open.delete(view)) return;
    for (const id of view.kept.keys())
      if (addTo(this.#keepers, id, -1) === 0 && this.#retired.has(id)) this.garbage.push(id);
    view.isLost = true;
    this.#memory.viewBytes -= view.bytes;
    for (const differences of [view.kept, view.added, view.counts]) differences.clear();
  }

  closeAll(): void {
    for (const view of this.#open) this.close(view);
  }

  /** Whether a view has a stored document. Without a view, that is asked of the current state. */
  shows(view: View | undefined, id: number): boolean {
    return this.#retired.has(id) ? view?.kept.has(id) === true : view?.added.has(id) !== true;
  }

  /** Returns the number of documents that have a term in a view, or else in the current state. */
  countOf(view: View | undefined, term: number): number {
    return view?.counts.get(term) ?? this.#terms.countOf(term) - (this.#retiredCounts.get(term) ?? 0);
  }

  /** Gives each view that shows a document a copy of its value. `record` is that of its key, which is still unchanged. */
  keep(id: number, record?: number): void {
    const keyspace = this.#keyspace;
    let handle = record;
    let copy: Document | undefined;
    for (const view of this.#open) {
      if (view.kept.has(id) || view.added.has(id)) continue;
      const { bytes, from, to } = this.#documents.records.readName(id, name);
      handle ??= keyspace.locate(bytes, from, to);
      const recordBytes = 4 * this.#documents.records.capacityOf(id);
      if (!this.#charge(view, 2 * entryBytes + recordBytes + bytesOfCopy(keyspace, handle))) continue;
      // Views of different times can differ in the fields that have expired.
      if (copy === undefined || mayHaveFieldTtls(keyspace.arena, handle))
        copy = copyDocument(keyspace, handle, view.isExpired);
      view.kept.set(id, copy);
      addTo(this.#keepers, id, 1);
    }
  }

  /** Retires a document if a view needs it, and returns whether it did. */
  retire(id: number): boolean {
    this.keep(id);
    if (!this.#keepers.has(id)) return false;
    this.#retired.add(id);
    this.#documents.records.unlink(id);
    this.#documents.forEachTerm(id, (term) => {
      this.beforeCountChanges(term);
      addTo(this.#retiredCounts, term, 1);
    });
    return true;
  }

  /** Returns the next document of `garbage`, which the caller must remove. */
  takeGarbage(): number {
    const id = this.garbage.pop()!;
    this.#retired.delete(id);
    this.#documents.forEachTerm(id, (term) => {
      this.beforeCountChanges(term);
      addTo(this.#retiredCounts, term, -1);
    });
    return id;
  }

  noteAdded(id: number): void {
    for (const view of this.#open) if (this.#charge(view, entryBytes)) view.added.add(id);
  }

  beforeCountChanges(term: number): void {
    for (const view of this.#open)
      if (!view.counts.has(term) && this.#charge(view, entryBytes))
        view.counts.set(term, this.countOf(undefined, term));
  }

  /** Counts memory of a view. Closes the newest views while all have too much, and returns false if that included this one. */
  #charge(view: View, bytes: number): boolean {
    view.bytes += bytes;
    this.#memory.viewBytes += bytes;
    while (this.#memory.viewBytes > view.bytesMax && !view.isLost) this.close([...this.#open].at(-1)!);
    return !view.isLost;
  }
}

/** Changes a counter, which is absent while it is 0, and returns its new value. */
function addTo(counters: Map<number, number>, key: number, change: number): number {
  const value = (counters.get(key) ?? 0) + change;
  if (value === 0) counters.delete(key);
  else counters.set(key, value);
  return value;
}

/** The heap of one entry of a map or set. */
const entryBytes = 50;
const name = new Span();
