import { limits } from "../../../base/limits.ts";
import type { ShardLocation } from "../../../protocol/shard-map.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { type Tables, tables } from "../tables/tables.ts";
import { TextRows } from "../tables/text-rows.ts";
import { type CutSize, measureCut } from "./cut-size.ts";
import { DeferredExpiry } from "./deferred-expiry.ts";
import { ForeignSize, slotOfRecord } from "./foreign-size.ts";
import {
  type Import,
  joinEndedSessions,
  mayHostSession,
  type Ownership,
  phaseOf,
  type ShardPhase,
  type Split,
  unsplit,
} from "./ownership.ts";
import { SessionSlots } from "./session-slots.ts";
import { Usage, type UsageSource } from "./usage.ts";

/**
 * The name of the record that is "moved" while the shard's leader has `redirect moved`. Otherwise, in a cluster that
 * release 0.2.0 has split, it is "forward", which ends the rule `legacySplitScripts`.
 */
export const redirectRecord = "redirect";
/** The name of the record that is set if the slot map names the members' ports for Redis Cluster clients. */
export const clusterClientPortsRecord = "cluster-client-ports";

/** Whether the cluster was first split by release 0.2.0, whose shards had separate settings and keyspace events. */
export function hasLegacySplit(shard: ShardView): boolean {
  return shard.isSharded && shard.record(clusterClientPortsRecord) === "";
}

/** What the layers above the engine may read of a shard's state. */
export type ShardView = Pick<
  ShardState,
  | "ownership"
  | "phase"
  | "isStable"
  | "isArriving"
  | "locations"
  | "isSharded"
  | "isActive"
  | "record"
  | "listen"
  | "shardOfSession"
  | "foreignSize"
  | "sampleKeys"
  | "measureCut"
  | "usage"
>;

/**
 * The slots of this shard, and the last known addresses of the others. A cluster that was never split has no
 * rows here. See docs/internals/sharding.md.
 */
export class ShardState {
  ownership: Ownership = unsplit;
  phase: ShardPhase = "serving";
  /** All shards that this one knows of, including itself, sorted by first slot. Empty until the first split. */
  locations: readonly ShardLocation[] = [];
  /** Whether the cluster has several shards. */
  isSharded = false;
  /** Whether the cluster has several shards or its first split is in progress, so that slots must be checked. */
  isActive = false;
  /** Whether database 0 may contain keys of another shard, which a split has moved or a merge is importing. */
  hasForeignKeys = false;
  /** Local: the split whose slots a command has just frozen, until `takeFrozen` is called. */
  justFrozen: Split | undefined;
  readonly deferredExpiry: DeferredExpiry;
  readonly sessionSlots: SessionSlots;
  readonly usage: Usage;
  readonly #database: () => Keyspace;
  readonly #foreignSize = new ForeignSize();
  readonly #rows: TextRows;
  readonly #records: TextRows;
  readonly #listeners: (() => void)[] = [];
  /** The texts from which `ownership` and `locations` were parsed. */
  #loaded: readonly [ownership: string, locations: string] = ["", ""];

  /** `database` returns database 0. */
  constructor(store: Tables, database: () => Keyspace, source: UsageSource) {
    this.usage = new Usage(source, this);
    this.#database = database;
    this.deferredExpiry = new DeferredExpiry(store, database);
    this.sessionSlots = new SessionSlots(store);
    this.#rows = new TextRows(store, tables.shard);
    this.#records = new TextRows(store, tables.shardRecords);
  }

  /**
   * Adds a listener for changes of `ownership`, `locations` and records. It is called while an entry is being
   * applied, so it must not throw or submit commands.
   */
  listen(listener: () => void): void {
    this.#listeners.push(listener);
  }

  update(changes: Partial<Ownership>): void {
    this.#rows.set("ownership", JSON.stringify({ ...this.ownership, ...changes }));
    this.reload();
  }

  setLocations(locations: readonly ShardLocation[]): void {
    this.#rows.set("locations", JSON.stringify(locations.toSorted((a, b) => a.first - b.first)));
    this.reload();
  }

  /** Adds a shard to `locations`, or updates its members. */
  locate(location: ShardLocation): void {
    this.setLocations([...this.locations.filter(({ shard }) => shard !== location.shard), location]);
  }

  /** Changes the merge into this shard, if one is in progress. */
  updateImport(changes: Partial<Import>): void {
    const { importing } = this.ownership;
    if (importing !== undefined) this.update({ importing: { ...importing, ...changes } });
  }

  /** Records that `source` was merged into another shard. Listeners see that together with `changes`. */
  addTombstone(source: number, into: number, changes: Partial<Ownership> = {}): void {
    this.#rows.set("locations", JSON.stringify(this.locations.filter(({ shard }) => shard !== source)));
    this.update({ ...changes, merged: { ...this.ownership.merged, [source]: into } });
  }

  /** Whether a shard with this number exists, or has existed. */
  isNumberUsed(number: number): boolean {
    return (
      this.ownership.merged?.[number] !== undefined || this.locations.some(({ shard }) => shard === number)
    );
  }

  /** Returns a value that members have stored with KVORUM SHARD RECORD; "" if there is none. */
  record(name: string): string {
    return this.#records.get(name);
  }

  setRecord(name: string, value: string): void {
    this.#records.set(name, value);
    this.#notify();
  }

  /** Returns the split that was frozen since the last call, unless it has already ended. */
  takeFrozen(): Split | undefined {
    const split = this.justFrozen;
    this.justFrozen = undefined;
    const { parent, split: current } = this.ownership;
    return parent === undefined && current?.ticket === split?.ticket ? split : undefined;
  }

  /** Whether this shard serves a slot, and no split is about to move it. */
  isStable(slot: number): boolean {
    const { first, last, split } = this.ownership;
    return slot >= first && slot < (split?.first ?? last + 1) && this.phase !== "awaitingRelease";
  }

  /** Whether a merge has copied a slot to this shard, which is about to serve it. */
  isArriving(slot: number): boolean {
    const { importing, last } = this.ownership;
    return importing?.status === "ready" && slot > last && slot <= importing.last;
  }

  /** Whether a merge has frozen this shard. It then removes no key, because the target would keep its copy. */
  get isFrozenForMerge(): boolean {
    return this.phase === "frozen" && this.ownership.exporting !== undefined;
  }

  /** Whether expired keys and fields stay in memory, so that the target of a merge can report them once it owns them. */
  get suspendsExpiry(): boolean {
    return this.isFrozenForMerge || (this.deferredExpiry.isFull && this.ownership.importing !== undefined);
  }

  /** Whether a record belongs to the merge into this shard that is in progress. */
  isImported(keyspace: Keyspace, handle: number): boolean {
    const { importing, sweepAt } = this.ownership;
    return importing !== undefined && sweepAt === undefined && this.isForeign(keyspace, handle);
  }

  /** Whether a record is a copy of a key that now belongs to another shard. Readers must ignore it. */
  isForeign(keyspace: Keyspace, handle: number): boolean {
    if (!this.hasForeignKeys || keyspace.db !== 0) return false;
    const slot = slotOfRecord(keyspace, handle);
    return slot < this.ownership.first || slot > this.ownership.last;
  }

  /** Local: estimates the number and memory of the keys that belong to another shard and await deletion. */
  foreignSize(): ReturnType<ForeignSize["measure"]> {
    return this.#foreignSize.measure(this.#database(), this.ownership);
  }

  /** Local: takes the sample for `foreignSize` before a split freezes its slots, since that takes several ms. */
  sampleKeys(): void {
    const { split } = this.ownership;
    if (split !== undefined) this.#foreignSize.sample(this.#database(), split.ticket, 0);
  }

  /**
   * Whether a session may be opened. If a split is canceled, the next attempt gets the same shard number and could issue
   * the same IDs. The target of a merge would not learn of a session that its source opens after the freeze.
   */
  get opensSessions(): boolean {
    const { phase, ownership } = this;
    if (phase === "frozen") return ownership.exporting === undefined;
    return phase !== "awaitingRelease" && phase !== "merged";
  }

  /** Local: measures the keys on both sides of a slot, in steps. */
  measureCut(cut: number): Generator<void, CutSize> {
    return measureCut(this.#database, this.ownership, cut);
  }

  /** Returns the ID for a new session: the lowest after `revision` that no other shard can issue. */
  nextSessionId(revision: number): number {
    const { shard, sessionFloor } = this.ownership;
    if (sessionFloor === undefined) return revision + 1;
    const id = revision - (revision % limits.shardsMax) + shard;
    return id > revision ? id : id + limits.shardsMax;
  }

  /** Returns the shard that has issued a session ID; undefined if that was before the cluster's first split. */
  shardOfSession(id: number): number | undefined {
    const { sessionFloor } = this.ownership;
    return sessionFloor === undefined || id <= sessionFloor ? undefined : id % limits.shardsMax;
  }

  mayHostSession(id: number): boolean {
    const endedInSource = this.ownership.importing?.endedSessions?.[id % limits.shardsMax] ?? 0;
    return mayHostSession(this.ownership, id) && id > endedInSource;
  }

  sessionEnded(id: number): void {
    const isUnusedCopy = this.sessionSlots.isUnusedCopy(id);
    this.sessionSlots.set(id, undefined);
    if (!mayHostSession(this.ownership, id)) return;
    const { endedSessions, importing } = this.ownership;
    const ended = { [id % limits.shardsMax]: id };
    if (isUnusedCopy)
      this.updateImport({ endedSessions: joinEndedSessions(importing?.endedSessions, ended) });
    else this.update({ endedSessions: { ...endedSessions, ...ended } });
  }

  /** Updates the cached values, after rows were written, loaded or restored by an undo. */
  reload(): void {
    const texts = [this.#rows.get("ownership"), this.#rows.get("locations")] as const;
    if (texts[0] === this.#loaded[0] && texts[1] === this.#loaded[1]) return;
    if (texts[1] !== this.#loaded[1]) this.locations = texts[1] === "" ? [] : JSON.parse(texts[1]);
    this.ownership = texts[0] === "" ? unsplit : JSON.parse(texts[0]);
    this.#loaded = texts;
    const { first, last, split, sweepAt, importing } = this.ownership;
    this.phase = phaseOf(this.ownership);
    this.isSharded = first !== unsplit.first || last !== unsplit.last;
    this.isActive = this.isSharded || split !== undefined;
    this.hasForeignKeys = (sweepAt ?? importing) !== undefined;
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
