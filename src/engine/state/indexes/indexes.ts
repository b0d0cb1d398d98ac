import { limits } from "../../../base/limits.ts";
import type { IndexStatistics } from "../../../search/replies/info.ts";
import type { Memory } from "../../indexes/named-records.ts";
import { PrefixTable } from "../../indexes/prefix-table.ts";
import { hasPagesForDocument, SearchIndex } from "../../indexes/search-index.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Tables } from "../tables/tables.ts";
import { Definitions, type IndexDefinition } from "./definitions.ts";

/** The part of the state that indexes use. */
interface Host extends Omit<Memory, "hashKey"> {
  readonly tables: Tables;
  readonly keyspaces: readonly Keyspace[];
}

/** How far an index is from answering a query: not at all, by further slices, or by memory. */
export type Readiness = "ready" | "behind" | "paused";

/**
 * The search indexes of database 0. Only their definitions are replicated. Each member derives the content, and follows
 * changes of the definitions once they are committed, so a rollback never affects it. See ../../indexes/README.md.
 */
export class Indexes {
  readonly definitions: Definitions;
  /** The keyspace whose writes must be marked; undefined while there is no content. */
  keyspace: Keyspace | undefined = undefined;
  /** Local: whether the store is so far above maxmemory that indexes must stop growing. */
  isOverLimit: () => boolean = () => false;
  readonly #host: Host;
  readonly #contents = new Map<string, { readonly revision: number; readonly index: SearchIndex }>();
  #prefixes = new PrefixTable<SearchIndex>([]);
  /** The indexes that may have background work. */
  readonly #busy = new Set<SearchIndex>();
  /** `Definitions.changes` when the contents last followed them. */
  #followed = 0;
  /** `residentBytes` when the store went over its limit; Infinity while it is below. */
  #bytesAtLimit = Number.POSITIVE_INFINITY;

  constructor(host: Host) {
    this.#host = host;
    this.definitions = new Definitions(host.tables);
  }

  get all(): readonly IndexDefinition[] {
    return this.definitions.all;
  }

  find(name: string): IndexDefinition | undefined {
    return this.definitions.find(name);
  }

  get residentBytes(): number {
    let bytes = 0;
    if (this.keyspace !== undefined)
      for (const { index } of this.#contents.values()) bytes += index.residentBytes;
    return bytes;
  }

  get gapBytes(): number {
    let bytes = 0;
    if (this.keyspace !== undefined) for (const { index } of this.#contents.values()) bytes += index.gapBytes;
    return bytes;
  }

  /** Returns the figures of an index as far as it has caught up. It changes nothing, so it is allowed in a transaction. */
  statisticsOf({ name, revision }: IndexDefinition): IndexStatistics {
    const content = this.#contents.get(name);
    if (content?.revision !== revision) return notStarted;
    return {
      ...content.index.statistics,
      isPaused: !content.index.isBuilt && !this.#mayGrow(buildExcessBytes),
    };
  }

  /** Notes that the record of a collection in `keyspace` is about to change. */
  mark(handle: number): void {
    this.#prefixes.forEachOwner(readKeyOf(this.keyspace!.arena, handle, marked), this.#markIn);
  }

  readonly #markIn = (index: SearchIndex, key: Span): void => {
    if (index.marks.count === 0) this.#busy.add(index);
    index.marks.push(key);
  };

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

  /** Processes the marks of an index for about `markSteps`, and continues its build for one slice. Also excludes what has expired. */
  catchUp(index: SearchIndex, markSteps: number): Readiness {
    const steps = markSteps - this.#processMarks(index, markSteps);
    if (!index.isBuilt && !this.#mayGrow(buildExcessBytes)) return "paused";
    index.build(limits.indexStepsPerSlice);
    if (index.marks.count > 0 || !index.isBuilt) return "behind";
    index.markExpired();
    if (index.marks.count === 0) return "ready";
    this.#busy.add(index);
    this.#processMarks(index, steps);
    return index.marks.count === 0 && index.isBuilt ? "ready" : "behind";
  }

  /**
   * Does about `steps` of background work, and more if marks are piling up. Returns whether there was any. Must not be
   * called while a write is uncommitted.
   */
  maintain(steps: number): boolean {
    if (this.keyspace === undefined && this.definitions.size === 0) return false;
    this.#follow();
    const share = steps / this.#busy.size;
    let hadWork = false;
    for (const index of this.#busy) {
      const { marks } = index;
      // Processing a fixed fraction bounds the backlog however fast clients write. Near maxmemory, none may be uncounted.
      const leftMax = this.#host.context.isTight ? 0 : Math.floor(marks.count * backlogKept);
      const hadMarks = marks.count > 0;
      while (marks.count > leftMax) this.#processMarks(index, share);
      const builds = !index.isBuilt && this.#mayGrow(buildExcessBytes);
      if (builds) index.build(share);
      if (index.compact() || builds || hadMarks) hadWork = true;
      else if (index.isBuilt) this.#busy.delete(index);
    }
    return hadWork;
  }

  /** Does one step that releases memory. Returns false if there is no such work. Must not be called while a write is uncommitted. */
  compact(): boolean {
    if (this.keyspace === undefined) return false;
    if (this.#follow()) return true;
    for (const { index } of this.#contents.values()) if (index.compact()) return true;
    return false;
  }

  /** Discards all content if it was derived from this keyspace, whose keys were removed without marks. */
  forget(keyspace: Keyspace | undefined): void {
    if (keyspace !== this.keyspace) return;
    for (const { index } of this.#contents.values()) index.close();
    this.#contents.clear();
    this.#busy.clear();
    this.#prefixes = new PrefixTable([]);
    this.keyspace = undefined;
    this.#followed = -1;
  }

  #processMarks(index: SearchIndex, steps: number): number {
    return index.marks.count === 0 ? 0 : index.processMarks(steps, this.#mayGrow(writeExcessBytes));
  }

  /** Whether the store is within its limit, or the indexes have grown by at most `excessBytes` since it was. */
  #mayGrow(excessBytes: number): boolean {
    if (!hasPagesForDocument(this.#host)) return false;
    if (!this.isOverLimit()) {
      this.#bytesAtLimit = Number.POSITIVE_INFINITY;
      return true;
    }
    const bytes = this.residentBytes;
    this.#bytesAtLimit = Math.min(this.#bytesAtLimit, bytes);
    return bytes - this.#bytesAtLimit <= excessBytes;
  }

  /** Creates and discards contents to match the definitions and the keyspace of database 0. Returns whether either had changed. */
  #follow(): boolean {
    const { definitions } = this;
    const keyspace = definitions.size === 0 ? undefined : this.#host.keyspaces[0]!;
    if (keyspace !== this.keyspace) this.forget(this.keyspace);
    if (this.#followed === definitions.changes) return false;
    this.#followed = definitions.changes;
    this.keyspace = keyspace;
    if (keyspace === undefined) return true;
    for (const [name, { revision, index }] of this.#contents) {
      if (definitions.find(name)?.revision === revision) continue;
      index.close();
      this.#contents.delete(name);
      this.#busy.delete(index);
    }
    const { pages, segments, context } = this.#host;
    for (const { name, revision, schema } of definitions.all) {
      if (this.#contents.has(name)) continue;
      const index = new SearchIndex(schema, keyspace, {
        pages,
        segments,
        context,
        hashKey: keyspace.hashKey,
      });
      this.#contents.set(name, { revision, index });
      this.#busy.add(index);
    }
    const indexes = [...this.#contents.values()].map(({ index }) => index);
    this.#prefixes = new PrefixTable(
      indexes.flatMap((index) => index.schema.prefixes.map((prefix) => [prefix, index] as const)),
    );
    return true;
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

/** The fraction of its marks that an index may have left after background work. */
const backlogKept = 0.75;
/**
 * How much indexes may grow in a store that is over its limit, by a build and by the documents of writes. The latter were
 * admitted before the store was full, or are renames, and should not stop queries.
 */
const buildExcessBytes = 1 << 20;
const writeExcessBytes = 8 << 20;
const marked = new Span();
