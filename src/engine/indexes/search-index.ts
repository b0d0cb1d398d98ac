import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { Meter } from "../../base/meter.ts";
import { isStagingName } from "../../protocol/staging-name.ts";
import { type Analysis, analyze } from "../../search/analysis.ts";
import { SearchError } from "../../search/errors.ts";
import { spaces } from "../../search/evaluation/reader.ts";
import type { IndexStatistics } from "../../search/replies/info.ts";
import type { Schema } from "../../search/schema.ts";
import { checkOverdueFields } from "../storage/keys/expired-keys.ts";
import { countDueFields, earliestOf } from "../storage/keys/expiring-hashes.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { deadlineOf, modifiedOf } from "../storage/memory/record.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { mayHaveFieldTtls } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import type { Build } from "./build.ts";
import { Content } from "./content.ts";
import { ContentReader } from "./content-reader.ts";
import type { Version } from "./documents.ts";
import type { IndexMemory } from "./index-memory.ts";
import { hasKeyType, openDocument } from "./key-documents.ts";
import { KeyQueue } from "./key-queue.ts";

/**
 * Keeps the content of one index up to date with a keyspace. Writes only mark keys, and the content catches up later.
 * Only `mark` may be called while a write is uncommitted, because a rollback marks nothing.
 */
export class SearchIndex {
  readonly schema: Schema;
  /** The keys that may have changed since they were indexed. */
  readonly marks: KeyQueue = new KeyQueue();
  /** The scan that has yet to add some documents; undefined if there is none. */
  build: Build | undefined;
  /** The lowest hash of the documents that `processMarks` has left out, or Infinity. The caller resets it. */
  omittedHash: number = Number.POSITIVE_INFINITY;
  readonly #keyspace: Keyspace;
  readonly #memory: IndexMemory;
  readonly #content: Content;
  /** The estimated CPU time of the running slice, in the steps of costs.ts. */
  #steps = 0;

  constructor(schema: Schema, keyspace: Keyspace, memory: IndexMemory) {
    this.schema = schema;
    this.#keyspace = keyspace;
    this.#memory = memory;
    this.#content = new Content({ shared: memory, hashKey: keyspace.hashKey }, schema);
  }

  get isBuilt(): boolean {
    return this.build === undefined;
  }

  get residentBytes(): number {
    return emptyBytes + this.#content.usedBytes + this.marks.residentBytes;
  }

  get hasPages(): boolean {
    return this.#memory.hasPages;
  }

  /** Whether `compact` has to clean up after a query that ran in slices. */
  get hasGarbage(): boolean {
    const { views } = this.#content;
    return views !== undefined && (views.garbage.length > 0 || views.isEmpty);
  }

  get statistics(): Omit<IndexStatistics, "isPaused"> {
    const { documents, terms, entryCount, vectorBytes, failures, latestFailures } = this.#content;
    return {
      documents: documents.records.size - failures,
      terms: terms.records.size,
      records: entryCount,
      bytes: this.residentBytes,
      vectorBytes,
      failures,
      latestFailures,
      progress: this.build?.progress ?? 1,
    };
  }

  /** Marks a key that is about to change, unless its document is already marked. `handle` is its record. */
  mark(name: Span, handle: number): void {
    const { documents, views } = this.#content;
    const id = documents.records.find(name);
    if (id !== 0) views?.keep(id, handle);
    if (id === 0 || documents.invalidate(id)) this.marks.push(name);
  }

  /** Returns a reader for one query. The index must be built. While it has marks, the reader serves only for estimates. */
  reader(): ContentReader {
    return new ContentReader(this.#content, this.#keyspace);
  }

  /**
   * Processes marks for about `steps`, and returns the steps used. One document may take `bytesMax`. If that is 0, a
   * changed document is left out, and a build has to add it.
   */
  processMarks(steps: number, bytesMax: number): number {
    const keyspace = this.#keyspace;
    for (this.#steps = 0; this.marks.count > 0 && this.#steps < steps; this.#steps += stepsPerKey) {
      const { bytes, from, to } = this.marks.shift(key);
      const handle = keyspace.peek(bytes, from, to);
      const isDocument =
        handle !== 0 && hasKeyType(keyspace, handle, this.schema) && !isStagingName(bytes, from, to);
      const isAhead =
        isDocument &&
        this.build !== undefined &&
        keyspace.hashOf(handle) >= this.build.cursor &&
        this.#content.documents.records.find(key) === 0;
      this.#refresh(isDocument && !isAhead ? handle : 0, bytesMax);
    }
    return this.#steps;
  }

  /** Indexes a record for the build, and returns the steps used. An existing document is up to date or marked. */
  add(handle: number, bytesMax: number): number {
    this.#steps = 0;
    readKeyOf(this.#keyspace.arena, handle, key);
    if (this.#content.documents.records.find(key) === 0) this.#refresh(handle, bytesMax);
    return this.#steps;
  }

  /**
   * Marks the documents that have expired or lost fields, although no log entry has removed those yet. Sets `metOverdue`
   * for one that only a read's estimate of the time has expired. Returns false if there are too many for one call.
   * Only strings have leases, so no document expires with one.
   */
  markExpired(): boolean {
    assert(this.isBuilt && this.marks.count === 0, "an index is up to date before a query reads it");
    const keyspace = this.#keyspace;
    const { estimate, wallAheadMs } = keyspace.context;
    if (keyspace.earliestDeadline > estimate) return true;
    const { documents, ordered, views } = this.#content;
    // An absolute deadline is a negated wall time, so the deadlines that have passed form one range.
    const due = ordered.forEach(spaces.deadlines, -(estimate + wallAheadMs), estimate, (id) => {
      if (views?.shows(undefined, id) === false) return;
      const { bytes, from, to } = documents.records.readName(id, key);
      const handle = keyspace.peek(bytes, from, to);
      if (handle !== 0) checkOverdueFields(keyspace, handle);
      if (handle === 0 || !documents.hasVersion(id, this.#versionOf(handle))) this.marks.push(key);
    });
    for (const _ of due) if (this.marks.usedBytes >= limits.indexMarkBytesMax) return false;
    return true;
  }

  /** Erases some documents that were kept for queries. Returns false if there are none. */
  compact(): boolean {
    return this.hasPages && this.#content.compact();
  }

  /** Releases all memory. The index cannot be used afterwards. */
  close(): void {
    this.#content.drop();
  }

  /** Makes the document of `key` equal to the record `handle`, or removes it if that is 0. */
  #refresh(handle: number, bytesMax: number): void {
    const content = this.#content;
    const { documents } = content;
    const hash = documents.records.hash(key);
    const id = documents.records.find(key, hash);
    const version = handle === 0 ? undefined : this.#versionOf(handle);
    if (version !== undefined && id !== 0 && documents.hasVersion(id, version)) return;
    if (id !== 0) this.#steps += documents.entryCountOf(id) * stepsPerToken;
    if (version !== undefined && bytesMax > 0 && this.hasPages) {
      content.put(id, key, hash, version, this.#analyze(handle, bytesMax), bytesMax);
      return;
    }
    if (id !== 0) content.remove(id);
    if (handle !== 0) this.omittedHash = Math.min(this.omittedHash, this.#keyspace.hashOf(handle));
  }

  /** Returns the error message if the document cannot be indexed. */
  #analyze(handle: number, bytesMax: number): Analysis | string {
    const meter = new Meter();
    try {
      const analysis = analyze(this.schema, openDocument(this.#keyspace, handle), meter, bytesMax);
      for (const tokens of analysis.tokens) this.#steps += (1 + tokens.length) * stepsPerToken;
      for (const values of analysis.values)
        if (Array.isArray(values?.numbers)) this.#steps += values.numbers.length * stepsPerToken;
      return analysis;
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      this.#steps += stepsPerFailure;
      return error.message;
    } finally {
      this.#steps += meter.steps;
    }
  }

  #versionOf(handle: number): Version {
    const keyspace = this.#keyspace;
    const { arena, context, expiring } = keyspace;
    const hasFieldTtls = mayHaveFieldTtls(arena, handle);
    const hasDueFields = hasFieldTtls && expiring.earliest <= context.now;
    const deadlines = hasFieldTtls ? earliestOf(keyspace, handle).filter(Boolean) : [];
    if (deadlineOf(arena, handle) !== 0) deadlines.push(deadlineOf(arena, handle));
    return {
      revision: modifiedOf(arena, handle),
      expiredFields: hasDueFields ? countDueFields(keyspace, handle, context.now) : 0,
      deadlines,
    };
  }
}

export const stepsPerKey = 250;
const stepsPerToken = 700;
const stepsPerFailure = 5_000;
/** The heap of the objects of an index without documents. */
const emptyBytes = 2_500;
const key = new Span();
