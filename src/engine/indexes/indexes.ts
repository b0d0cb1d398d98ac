import { limits } from "../../base/limits.ts";
import type { IndexStatistics } from "../../search/replies/info.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Arena } from "../storage/memory/arena.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { Span } from "../storage/trees/item.ts";
import type { ContentReader } from "./content-reader.ts";
import type { DefinitionSource, IndexDefinition } from "./definition.ts";
import { IndexBytes } from "./index-bytes.ts";
import { IndexPages, newSmallPages } from "./index-pages.ts";
import type { Memory } from "./named-records.ts";
import { PrefixTable } from "./prefix-table.ts";
import { SearchIndex } from "./search-index.ts";

/** The part of the state that indexes use. */
interface Host extends Omit<Memory, "hashKey"> {
  readonly indexDefinitions: DefinitionSource;
  readonly keyspaces: readonly Keyspace[];
}

/** The memory that a member has for its indexes. */
export interface Room {
  /** The bytes by which they may grow. It is negative if they must stop. */
  freeBytes(): number;
  /** Whether a build has to wait for memory that is being released, which the call may also start. */
  awaitsRelease(isForQuery: boolean): boolean;
}

/** How far an index is from answering a query: not at all, by further slices, or by memory. */
export type Readiness = "ready" | "behind" | "paused";

/**
 * The search indexes of database 0. Only their definitions are replicated. Each member derives the content, and follows
 * changes of the definitions once they are committed, so a rollback never affects it. See README.md.
 */
export class Indexes {
  /** The keyspace whose writes must be marked; undefined while there is no content. */
  keyspace: Keyspace | undefined = undefined;
  room: Room = { freeBytes: () => Number.POSITIVE_INFINITY, awaitsRelease: () => false };
  /** Whether a query may wait for the release of memory. Otherwise it builds as far as there is room, and then fails. */
  mayWait = true;
  /** Set by a query that waits for the release of memory. Further slices are useless until other events have run. */
  isWaiting = false;
  readonly #host: Host;
  readonly #definitions: DefinitionSource;
  readonly #smallPages: Arena;
  readonly #contents = new Map<string, { readonly revision: number; readonly index: SearchIndex }>();
  readonly #prefixes = new PrefixTable<SearchIndex>();
  readonly #bytes = new IndexBytes();
  /** The indexes with marks, and those with an incomplete build, in the order in which they get their turns. */
  readonly #marked = new Set<SearchIndex>();
  readonly #unbuilt = new Set<SearchIndex>();
  /** The steps that writes have earned for background work. It is negative after a document that took more. */
  #credit = 0;
  /** The size of the keys at the last background work. */
  #keyBytes = 0;
  /** `#usedBytes` when the store went over its limit; Infinity while it is below. */
  #bytesAtLimit = Number.POSITIVE_INFINITY;

  constructor(host: Host) {
    this.#host = host;
    this.#smallPages = newSmallPages(host.pages);
    this.#definitions = host.indexDefinitions;
  }

  get all(): readonly IndexDefinition[] {
    return this.#definitions.all;
  }

  find(name: string): IndexDefinition | undefined {
    return this.#definitions.find(name);
  }

  get residentBytes(): number {
    return this.#definitions.heapBytes + this.#bytes.resident + this.#freeSmallBytes;
  }

  get gapBytes(): number {
    return this.#bytes.gapsWith(this.#freeSmallBytes);
  }

  /** Whether there are writes whose effect on the indexes is not in `residentBytes` yet. */
  get hasMarks(): boolean {
    return this.#marked.size > 0;
  }

  /** Whether any index has marks or an incomplete build. */
  get isBehind(): boolean {
    return this.hasMarks || this.#unbuilt.size > 0;
  }

  /** Returns the figures of an index as far as it has caught up. It indexes nothing, so it is allowed in a transaction. */
  statisticsOf({ name, revision }: IndexDefinition): IndexStatistics {
    const content = this.#contents.get(name);
    if (content?.revision !== revision) return notStarted;
    const { index } = content;
    return { ...index.statistics, isPaused: !index.isBuilt && this.#buildState(index, false) === "paused" };
  }

  /** Notes that the record of a collection in `keyspace` is about to change. */
  mark(handle: number): void {
    readKeyOf(this.keyspace!.arena, handle, marked);
    this.#prefixes.forEachOwner(marked, (index) => this.#markIn(index, handle));
    // A transaction can leave any number of marks. Building an index again then takes no memory, and little more time.
    if (this.#bytes.marks > limits.indexMarkBytesMax + this.#bytes.resident * markShare)
      this.#discardMostMarked();
  }

  #discardMostMarked(): void {
    const [name] = [...this.#contents].reduce((most, each) =>
      each[1].index.marks.usedBytes > most[1].index.marks.usedBytes ? each : most,
    );
    this.#discard(name);
    this.#definitions.changed.add(name);
  }

  #markIn(index: SearchIndex, handle: number): void {
    const { marks } = index;
    const { count, residentBytes, usedBytes } = marks;
    if (count === 0) this.#marked.add(index);
    index.mark(marked, handle);
    this.#bytes.resident += marks.residentBytes - residentBytes;
    this.#bytes.marks += marks.usedBytes - usedBytes;
    this.#credit += stepsPerMark;
  }

  /** Notes the size of writes that are about to be executed. */
  noteWrites(bytes: number): void {
    if (this.keyspace !== undefined) this.#credit += bytes * stepsPerWrittenByte;
  }

  /** Returns the number of prefixes that a key of database 0 has. */
  countPrefixesOf(key: Span): number {
    let count = 0;
    this.#prefixes.forEachOwner(key, () => count++);
    return count;
  }

  /** Returns the content of an existing index. Must not be called in a transaction. */
  open({ name }: IndexDefinition): SearchIndex {
    this.#follow();
    return this.#contents.get(name)!.index;
  }

  /** Closes a pinned reader of an index, and schedules the removal of what was kept for it. */
  release(index: SearchIndex, reader: ContentReader): void {
    reader.close();
    if (index.hasGarbage) this.#bytes.fragmented.add(index);
  }

  /** Processes the marks of an index for about `markSteps`, and continues its build for one slice. Also excludes what has expired. */
  catchUp(index: SearchIndex, markSteps: number): Readiness {
    const steps = markSteps - this.#processMarks(index, markSteps);
    if (!index.isBuilt) {
      const state = this.#buildState(index, true);
      this.isWaiting = state === "behind";
      if (state !== "ready") return state;
      this.#change(index, () => index.build(limits.indexStepsPerSlice));
    }
    if (index.marks.count > 0 || !index.isBuilt) return "behind";
    const isComplete = this.#change(index, () => index.markExpired());
    this.#processMarks(index, steps);
    return isComplete && index.marks.count === 0 && index.isBuilt ? "ready" : "behind";
  }

  /**
   * Does about `steps` of background work, and as much more as writes have earned. Returns whether it should be called
   * again soon. Must not be called while a write is uncommitted.
   */
  maintain(steps: number): boolean {
    if (this.keyspace === undefined && this.#definitions.size === 0 && this.#definitions.changed.size === 0)
      return false;
    this.#follow();
    // Scripts and COPY store more than their size.
    const keyBytes = this.keyspace?.usedBytes ?? 0;
    this.noteWrites(Math.max(0, keyBytes - this.#keyBytes));
    this.#keyBytes = keyBytes;
    this.#credit += steps;
    const floor = Math.max(0, this.#credit - limits.indexBacklogStepsMax);
    const hadMarks = this.hasMarks && (steps > 0 || this.#credit > 0);
    for (const index of this.#marked) {
      if (this.#credit <= floor) break;
      this.#credit -= this.#processMarks(index, this.#credit - floor);
    }
    const hasBuilt = steps > 0 && this.#build(Math.max(floor, this.#credit - steps), floor);
    if (!this.hasMarks) this.#credit = Math.min(0, this.#credit);
    return this.#defragment() || hasBuilt || hadMarks;
  }

  /** Does one step that releases memory. Returns false if there is no such work. Must not be called while a write is uncommitted. */
  compact(): boolean {
    return this.keyspace !== undefined && (this.#follow() || this.#defragment());
  }

  /** Discards all content if it was derived from this keyspace. It is built again. */
  forget(keyspace: Keyspace | undefined): void {
    if (keyspace !== this.keyspace) return;
    for (const name of this.#contents.keys()) this.#discard(name);
    this.keyspace = undefined;
    this.#credit = 0;
  }

  get #freeSmallBytes(): number {
    return this.#smallPages.residentBytes - this.#smallPages.usedBytes;
  }

  get #usedBytes(): number {
    return this.#bytes.resident - this.#bytes.gapsWith(0);
  }

  /** Calls `change`, and updates what is known about the index that it changes. */
  #change<Result>(index: SearchIndex, change: () => Result): Result {
    this.#bytes.count(index, -1);
    const result = change();
    this.#bytes.count(index, 1);
    if (index.marks.count > 0) this.#marked.add(index);
    else this.#marked.delete(index);
    if (!index.isBuilt) this.#unbuilt.add(index);
    else if (this.#unbuilt.size > 0) this.#unbuilt.delete(index);
    return result;
  }

  /** Processes marks for about `steps`, and checks the memory after each slice. Returns the steps used. */
  #processMarks(index: SearchIndex, steps: number): number {
    let used = 0;
    while (index.marks.count > 0 && used < steps) {
      const mayGrow = this.#mayGrow(writeExcessBytes);
      const slice = Math.min(steps - used, limits.indexStepsPerSlice);
      used += this.#change(index, () => index.processMarks(slice, mayGrow));
    }
    return used;
  }

  /**
   * Builds one index after the other, until the credit has fallen to `floor`. If the index may not fit, the build
   * continues down to `urgentFloor`, or writes would take the memory that it had before a restart. Returns false if it has stopped.
   */
  #build(floor: number, urgentFloor: number): boolean {
    for (const index of this.#unbuilt) {
      while (!index.isBuilt) {
        if (this.#buildState(index, false) !== "ready") return false;
        const isUrgent = this.#unbuilt.size * index.unbuiltBytes > this.room.freeBytes();
        const steps = Math.min(this.#credit - (isUrgent ? urgentFloor : floor), limits.indexStepsPerSlice);
        if (steps <= 0) return true;
        this.#credit -= this.#change(index, () => index.build(steps));
      }
    }
    return false;
  }

  /** Whether a build can continue now, soon, or only after more memory is made available. */
  #buildState(index: SearchIndex, isForQuery: boolean): Readiness {
    if (this.mayWait && this.room.awaitsRelease(isForQuery)) return "behind";
    return index.hasPages && this.#mayGrow(buildExcessBytes) ? "ready" : "paused";
  }

  /** Whether the store is within its limit, or the indexes have grown by at most `excessBytes` since it was. */
  #mayGrow(excessBytes: number): boolean {
    if (this.room.freeBytes() >= 0) {
      this.#bytesAtLimit = Number.POSITIVE_INFINITY;
      return true;
    }
    const bytes = this.#usedBytes;
    this.#bytesAtLimit = Math.min(this.#bytesAtLimit, bytes);
    return bytes - this.#bytesAtLimit <= excessBytes;
  }

  #defragment(): boolean {
    for (const index of this.#bytes.fragmented) if (this.#change(index, () => index.compact())) return true;
    return false;
  }

  /** Creates and discards contents to match the definitions and the keyspace of database 0. Returns whether either had changed. */
  #follow(): boolean {
    const definitions = this.#definitions;
    const { changed } = definitions;
    const keyspace = definitions.size === 0 ? undefined : this.#host.keyspaces[0]!;
    if (keyspace !== this.keyspace) {
      this.forget(this.keyspace);
      this.keyspace = keyspace;
      this.#keyBytes = keyspace?.usedBytes ?? 0;
      for (const { name } of definitions.all) changed.add(name);
    } else if (changed.size === 0) return false;
    for (const name of changed) {
      const definition = definitions.find(name);
      if (definition?.revision === this.#contents.get(name)?.revision) continue;
      this.#discard(name);
      if (definition !== undefined) this.#create(definition, keyspace!);
    }
    changed.clear();
    return true;
  }

  #create({ name, revision, schema }: IndexDefinition, keyspace: Keyspace): void {
    const { segments, context } = this.#host;
    const pages = new IndexPages(this.#host.pages, this.#smallPages);
    const index = new SearchIndex(schema, keyspace, { pages, segments, context, hashKey: keyspace.hashKey });
    this.#contents.set(name, { revision, index });
    this.#bytes.count(index, 1);
    this.#unbuilt.add(index);
    for (const prefix of schema.prefixes) this.#prefixes.add(prefix, index);
  }

  #discard(name: string): void {
    const index = this.#contents.get(name)?.index;
    if (index === undefined) return;
    this.#contents.delete(name);
    this.#bytes.count(index, -1);
    for (const indexes of [this.#marked, this.#unbuilt, this.#bytes.fragmented]) indexes.delete(index);
    for (const prefix of index.schema.prefixes) this.#prefixes.remove(prefix, index);
    index.close();
  }
}

const notStarted: IndexStatistics = {
  documents: 0,
  terms: 0,
  records: 0,
  bytes: 0,
  vectorBytes: 0,
  failures: 0,
  lastFailure: undefined,
  progress: 0,
  isPaused: false,
};

/**
 * The steps that a write earns. They exceed what it takes to index the written values, so only small writes to large
 * documents are left for later, when one analysis covers many of them.
 */
const stepsPerMark = 20_000;
const stepsPerWrittenByte = 1_000;
/** The fraction of their memory that indexes may have in marks, in addition to `indexMarkBytesMax`. */
const markShare = 1 / 16;
/**
 * How much indexes may grow in a store that is over its limit, by a build and by the documents of writes. The latter were
 * admitted before the store was full, or are renames, and should not stop queries.
 */
const buildExcessBytes = 1 << 20;
const writeExcessBytes = 8 << 20;
const marked = new Span();
