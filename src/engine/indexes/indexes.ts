import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { IndexStatistics } from "../../search/replies/info.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Shared } from "../storage/keys/shared.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { Span } from "../storage/trees/item.ts";
import { Build } from "./build.ts";
import type { ContentReader } from "./content-reader.ts";
import type { DefinitionSource, IndexDefinition } from "./definition.ts";
import { IndexBytes } from "./index-bytes.ts";
import { IndexMemory } from "./index-memory.ts";
import { PrefixTable } from "./prefix-table.ts";
import { SearchIndex } from "./search-index.ts";

/** The part of the state that indexes use. */
interface Host extends Pick<Shared, "pages" | "segments" | "context"> {
  readonly indexDefinitions: DefinitionSource;
  readonly keyspaces: readonly Keyspace[];
  readonly isInTransaction: boolean;
}

/** The memory that a member has for its indexes. */
export interface Room {
  /** The bytes by which they may grow. It is negative if they must stop. */
  freeBytes(): number;
  /** Whether a build has to wait for memory that is being released, which the call may also start. `isAwaited` means that clients wait for it. */
  awaitsRelease(isAwaited: boolean): boolean;
  /** The bytes that one document may take. It is indexed in one step, so `freeBytes` cannot stop it. */
  documentBytesMax(): number;
}

/**
 * The result of a slice of indexing:
 *
 * - `ready`: the index can answer a query.
 * - `working`: the next slice continues.
 * - `awaitsMemory`: memory is being released. Further slices are useless until other events have run.
 * - `paused`: the build needs memory that only an operator or the application can free.
 */
export type Readiness = "ready" | "working" | "awaitsMemory" | "paused";

/**
 * The search indexes of database 0. Only their definitions are replicated. Each member derives the content, and follows
 * changes of the definitions once they are committed, so a rollback never affects it. See README.md.
 */
export class Indexes {
  /** The keyspace whose writes must be marked; undefined while there is no content. */
  keyspace: Keyspace | undefined = undefined;
  room: Room = {
    freeBytes: () => Number.POSITIVE_INFINITY,
    awaitsRelease: () => false,
    documentBytesMax: () => Number.POSITIVE_INFINITY,
  };
  readonly #host: Host;
  readonly #definitions: DefinitionSource;
  readonly #memory: IndexMemory;
  readonly #contents = new Map<string, { readonly revision: number; readonly index: SearchIndex }>();
  readonly #prefixes = new PrefixTable<SearchIndex>();
  readonly #bytes = new IndexBytes();
  /** The indexes with marks, in the order in which they get their turns. */
  readonly #marked = new Set<SearchIndex>();
  /** The incomplete builds, oldest first. Background work continues only the first. */
  readonly #builds: Build[] = [];
  /** See `readinessDuring`. */
  #awaited: Readiness = "ready";
  /** The steps that writes have earned for background work. It is negative after a document that took more. */
  #credit = 0;
  /** The size of the keys at the last background work. */
  #keyBytes = 0;
  /** `#bytes.resident` when the store went over its limit; Infinity while it is below. */
  #bytesAtLimit = Number.POSITIVE_INFINITY;

  constructor(host: Host) {
    this.#host = host;
    this.#memory = new IndexMemory(host);
    this.#definitions = host.indexDefinitions;
  }

  get all(): readonly IndexDefinition[] {
    return this.#definitions.all;
  }

  /** Returns the index with this name or alias. */
  find(name: string): IndexDefinition | undefined {
    return this.#definitions.resolve(name);
  }

  get residentBytes(): number {
    return this.#definitions.heapBytes + this.#bytes.resident + this.#memory.unownedBytes;
  }

  get gapBytes(): number {
    return this.#memory.gapBytes;
  }

  /** Whether there are writes whose effect on the indexes is not in `residentBytes` yet. */
  get hasMarks(): boolean {
    return this.#marked.size > 0;
  }

  /** Whether a build is incomplete, or may be about to start. */
  get isBuilding(): boolean {
    return this.#builds.length > 0 || (this.#definitions.size > 0 && this.#isOutdated);
  }

  /** Whether the oldest build has paused. */
  get isPaused(): boolean {
    return this.#builds.length > 0 && this.#obstacleTo(this.#builds[0]!, false) === "paused";
  }

  /** Returns the figures of an index as far as it has caught up. It indexes nothing, so it is allowed in a transaction. */
  statisticsOf({ name, revision }: IndexDefinition): IndexStatistics {
    const content = this.#contents.get(name);
    if (content?.revision !== revision) return notStarted;
    const { build, statistics } = content.index;
    return { ...statistics, isPaused: build !== undefined && this.#obstacleTo(build, false) === "paused" };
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

  /** Returns the content of an existing index. */
  open({ name }: IndexDefinition): SearchIndex {
    this.#follow();
    return this.#contents.get(name)!.index;
  }

  /** Returns the content of an index if it is built. It indexes nothing, so there may be marks. */
  findBuilt(name: string): SearchIndex | undefined {
    const definition = this.find(name);
    const content = definition && !this.#isOutdated ? this.#contents.get(definition.name) : undefined;
    return content?.index.isBuilt ? content.index : undefined;
  }

  /** Closes a pinned reader of an index, and schedules the removal of what was kept for it. */
  release(index: SearchIndex, reader: ContentReader): void {
    reader.close();
    if (index.hasGarbage) this.#bytes.withGarbage.add(index);
  }

  /** Processes the marks of an index for about `markSteps`, and continues its build for one slice. Also excludes what has expired. */
  catchUp(index: SearchIndex, markSteps: number): Readiness {
    this.#assertCommitted();
    const steps = markSteps - this.#processMarks(index, markSteps);
    const readiness = index.build === undefined ? "ready" : this.#buildForClients(index.build);
    if (!index.isBuilt) {
      this.#awaited = readiness;
      return readiness;
    }
    if (index.marks.count > 0) return "working";
    const isComplete = this.#change(index, () => index.markExpired());
    this.#processMarks(index, steps);
    return isComplete && index.marks.count === 0 && index.isBuilt ? "ready" : "working";
  }

  /** Calls `read`. If that waits for a build, returns the result of its `catchUp`, and otherwise "ready". */
  readinessDuring(read: () => void): Readiness {
    this.#awaited = "ready";
    read();
    return this.#awaited;
  }

  /** Runs one slice of the builds of the indexes that were created up to a revision. */
  buildUpTo(revision: number): Readiness {
    this.#follow();
    const build = this.#builds.find((each) => each.revision <= revision);
    return build === undefined ? "ready" : this.#buildForClients(build);
  }

  /**
   * Moves the newer half of the oldest build's indexes to a later build, and releases their memory. If not all fit, the older
   * ones are likely those that were complete before a restart. Returns false if that build has only one index.
   */
  postponeNewest(): boolean {
    this.#follow();
    const [build] = this.#builds;
    if (build === undefined || build.indexes.size < 2) return false;
    const newest = [...this.#contents]
      .filter(([, { index }]) => index.build === build)
      .sort(([, a], [, b]) => a.revision - b.revision)
      .slice(build.indexes.size >> 1);
    if (build === this.#builds.at(-1)) this.#builds.push(new Build());
    for (const [name] of newest) {
      this.#discard(name);
      this.#definitions.changed.add(name);
    }
    return this.#follow();
  }

  /**
   * Does about `steps` of background work, and as much more as writes have earned. Returns whether it should be called
   * again soon.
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
    const hasBuilt = steps > 0 && this.#buildInBackground(steps, floor);
    if (!this.hasMarks) this.#credit = Math.min(0, this.#credit);
    return this.#defragment() || hasBuilt || hadMarks;
  }

  /** Does one step that releases memory. Returns false if there is no such work. */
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

  /** Whether `#follow` has work. */
  get #isOutdated(): boolean {
    return this.#definitions.changed.size > 0 || this.keyspace !== this.#host.keyspaces[0];
  }

  #assertCommitted(): void {
    assert(!this.#host.isInTransaction, "no uncommitted write is indexed, because a rollback marks nothing");
  }

  /** Calls `change`, and updates what is known about the index that it changes. */
  #change<Result>(index: SearchIndex, change: () => Result): Result {
    this.#bytes.count(index, -1);
    const result = change();
    this.#bytes.count(index, 1);
    if (index.marks.count > 0) this.#marked.add(index);
    else this.#marked.delete(index);
    if (index.omittedHash !== Number.POSITIVE_INFINITY) {
      const build = index.build ?? this.#join(index, Number.POSITIVE_INFINITY);
      build.cursor = Math.min(build.cursor, index.omittedHash);
      index.omittedHash = Number.POSITIVE_INFINITY;
    }
    return result;
  }

  /** Processes marks for about `steps`, and checks the memory after each slice. Returns the steps used. */
  #processMarks(index: SearchIndex, steps: number): number {
    let used = 0;
    while (index.marks.count > 0 && used < steps) {
      const bytesMax = this.#mayGrow(writeExcessBytes) ? this.room.documentBytesMax() : 0;
      const slice = Math.min(steps - used, limits.indexStepsPerSlice);
      used += this.#change(index, () => index.processMarks(slice, bytesMax));
    }
    return used;
  }

  /** Adds an index to a build that has not begun. */
  #join(index: SearchIndex, revision: number): Build {
    if (this.#builds.at(-1)?.cursor !== 0) this.#builds.push(new Build());
    const build = this.#builds.at(-1)!;
    build.indexes.add(index);
    build.revision = Math.min(build.revision, revision);
    index.build = build;
    return build;
  }

  #end(build: Build): void {
    for (const index of build.indexes) index.build = undefined;
    this.#builds.splice(this.#builds.indexOf(build), 1);
  }

  /** Continues a build for about `steps`, and returns the steps used. */
  #run(build: Build, steps: number): number {
    const used = build.run(steps, this.keyspace!, this.#prefixes, this.#bytes, this.room.documentBytesMax());
    if (build.progress === 1) this.#end(build);
    return used;
  }

  /** Runs one slice of a build for which clients wait. */
  #buildForClients(build: Build): Readiness {
    const obstacle = this.#obstacleTo(build, true);
    if (obstacle === undefined) this.#run(build, limits.indexStepsPerSlice);
    return obstacle ?? "working";
  }

  /**
   * Continues the oldest build for about `steps`. If its rest may not fit, it uses the credit down to `floor`. Otherwise
   * writes would take that memory, and overfill the members that have finished. Returns false if it has stopped.
   */
  #buildInBackground(steps: number, floor: number): boolean {
    const usualFloor = Math.max(floor, this.#credit - steps);
    for (let build = this.#builds[0]; build !== undefined; build = this.#builds[0]) {
      if (this.#obstacleTo(build, false) !== undefined) return false;
      const stepsLeft = this.#credit - (build.remainingBytes > this.room.freeBytes() ? floor : usualFloor);
      if (stepsLeft <= 0) return true;
      this.#credit -= this.#run(build, Math.min(stepsLeft, limits.indexStepsPerSlice));
    }
    return false;
  }

  #obstacleTo(build: Build, isAwaited: boolean): "awaitsMemory" | "paused" | undefined {
    if (this.room.awaitsRelease(isAwaited)) return "awaitsMemory";
    return build.hasPages && this.#mayGrow(buildExcessBytes) ? undefined : "paused";
  }

  /** Whether the store is within its limit, or the indexes have grown by at most `excessBytes` since it was. */
  #mayGrow(excessBytes: number): boolean {
    if (this.room.freeBytes() >= 0) {
      this.#bytesAtLimit = Number.POSITIVE_INFINITY;
      return true;
    }
    const bytes = this.#bytes.resident;
    this.#bytesAtLimit = Math.min(this.#bytesAtLimit, bytes);
    return bytes - this.#bytesAtLimit <= excessBytes;
  }

  #defragment(): boolean {
    for (const index of this.#bytes.withGarbage) if (this.#change(index, () => index.compact())) return true;
    return this.#memory.compact();
  }

  /** Creates and discards contents to match the definitions and the keyspace of database 0. Returns whether either had changed. */
  #follow(): boolean {
    this.#assertCommitted();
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
    const index = new SearchIndex(schema, keyspace, this.#memory);
    this.#contents.set(name, { revision, index });
    this.#bytes.count(index, 1);
    this.#join(index, revision);
    for (const prefix of schema.prefixes) this.#prefixes.add(prefix, index);
  }

  #discard(name: string): void {
    const index = this.#contents.get(name)?.index;
    if (index === undefined) return;
    this.#contents.delete(name);
    this.#bytes.count(index, -1);
    for (const indexes of [this.#marked, this.#bytes.withGarbage]) indexes.delete(index);
    if (index.build?.indexes.delete(index) && index.build.indexes.size === 0) this.#end(index.build);
    for (const prefix of index.schema.prefixes) this.#prefixes.remove(prefix, index);
    index.close();
    if (this.#contents.size === 0) this.#memory.clear();
  }
}

const notStarted: IndexStatistics = {
  documents: 0,
  terms: 0,
  records: 0,
  bytes: 0,
  vectorBytes: 0,
  failures: 0,
  latestFailures: [],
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
