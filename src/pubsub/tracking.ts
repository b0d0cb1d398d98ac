import { type Change, type Changes, expiry } from "../engine/state/changes.ts";
import type { Clock } from "../platform/clock.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../protocol/commands/keys.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import type { ShardFeeds } from "./contract.ts";
import { Invalidation } from "./invalidation.ts";
import { NameMap } from "./name-map.ts";
import { PendingFlushes } from "./pending-flushes.ts";
import { Prefixes } from "./prefixes.ts";
import { type TrackedRead, TrackedReads } from "./tracked-reads.ts";
import type { Reader, Tracker } from "./tracker.ts";

export interface TrackingParts {
  readonly limits: { readonly trackedBytesMax: number };
  readonly events: Changes;
  readonly clock: Clock;
  /** Whether this member is the leader or is following one, and therefore receives all changes. */
  readonly hasLeader: () => boolean;
  /** Maximum number of tracked keys; 0 for no limit. */
  readonly keysMax: () => number;
  /** Whether any user is confined to databases. */
  readonly hasConfinedUsers: () => boolean;
}

/**
 * A read in a transaction that has already made changes. Its key is tracked only at commit, so that those
 * earlier changes do not invalidate it.
 */
interface DeferredRead {
  readonly key: string;
  readonly tracker: Tracker;
  /** Number of changes that the transaction had made before the read. */
  readonly changesBefore: number;
}

/**
 * Server side of CLIENT TRACKING: sends invalidations for keys that clients have read and may have cached. A
 * key is tracked from when the read executes until its next change.
 *
 *     read ──► table: key ──► clients        change ──► "invalidate" to each client
 *                     prefix ─► clients      BCAST: one "invalidate" per client and event loop iteration
 */
export class Tracking {
  /** The changed keys of the other shards; undefined for a node without a peer port. */
  feeds: ShardFeeds | undefined;
  /** For each link that executes the commands of a NOLOOP client, that client as `ID@MEMBER`. */
  readonly forwardedWriters: WeakMap<ReplyWriter, string> = new WeakMap();
  /** Called when a flush finds no keys in this shard. */
  onEmptyFlush: (() => void) | undefined;
  readonly #flushes: PendingFlushes;
  readonly #forwarded = new TrackedReads();
  readonly #parts: TrackingParts;
  /** The clients that have tracking enabled. */
  readonly trackers: Set<Tracker> = new Set();
  /**
   * Maps each tracked key (as latin1) to the clients that may have cached it. Most keys have only one client,
   * which is stored without a Set.
   */
  readonly #readers: NameMap<Reader | Set<Reader>> = new NameMap();
  #readersBytes = 0;
  /** Number of tracked (key, client) pairs. */
  copies = 0;
  /** Number of writes that have changed keys while a client was tracking, excluding expirations and evictions. */
  writes = 0;
  /**
   * Points to the oldest key, because a new iterator would first skip all deleted entries. It is dropped at each tick:
   * until an iterator is advanced, V8 retains every hash table that its Map has replaced.
   */
  #evictionCursor: Iterator<string> | undefined;
  readonly #deferred: DeferredRead[] = [];
  #deferredBytes = 0;
  readonly prefixes: Prefixes = new Prefixes();
  /** The database of the latest change. While any user is confined, all keys that wait to be broadcast are in it. */
  #changedDb = 0;
  #isFlushScheduled = false;
  /** The databases for whose clients the next `flush` invalidates all keys. */
  readonly #invalidatedDbs = new Set<number>();
  /** The databases that the parts of a very large write have changed so far. */
  readonly #largeWriteDbs = new Set<number>();
  #hadLeader = true;
  #stop: (() => void) | undefined;

  constructor(parts: TrackingParts) {
    this.#parts = parts;
    parts.events.onDrop = () => this.#takeDeferred();
    parts.events.onEmptyFlush = () => {
      this.invalidateAllSoon(noDatabase);
      this.onEmptyFlush?.();
    };
    this.#flushes = new PendingFlushes(parts.clock, (isComplete, dbs) => {
      const everything = new Invalidation(undefined);
      for (const tracker of this.trackers) tracker.reportFlush(isComplete, dbs, everything);
    });
  }

  /** Number of tracked keys. */
  get keys(): number {
    return this.#readers.size;
  }

  /** Registers a client that has turned tracking on. */
  add(tracker: Tracker): void {
    this.trackers.add(tracker);
    tracker.reader.tracker = tracker;
    if (this.#stop !== undefined) return;
    this.#hadLeader = this.#parts.hasLeader();
    this.#stop = this.#parts.events.listen(this.#committed.bind(this));
  }

  /** Unregisters a client that has turned tracking off or disconnected. */
  remove(tracker: Tracker): void {
    tracker.reader.tracker = undefined;
    this.prefixes.leave(tracker);
    for (const read of tracker.forwardedReads) this.#forwarded.remove(read);
    if (!this.trackers.delete(tracker) || this.trackers.size > 0) return;
    this.#stop?.();
    this.#stop = undefined;
    this.#takeDeferred();
    this.#clear();
  }

  /**
   * Tracks the keys of a command. `isInWrite` is true inside a transaction or a script that may write, whose
   * earlier changes are reported only when it commits.
   */
  reads(tracker: Tracker, command: Command, args: Arguments, isInWrite: boolean): void {
    const changesBefore = isInWrite ? this.#parts.events.pendingCount : 0;
    for (const spec of keySpecsOf(command))
      for (const at of keyPositions(spec, args, 0) ?? []) {
        if (changesBefore === 0) this.#track(args.text(at), tracker);
        else this.#defer({ key: args.text(at), tracker, changesBefore });
      }
    this.#evictExcess();
  }

  /** Whether a client needs the changes of the other shards. */
  get needsAllShards(): boolean {
    for (const { spansShards } of this.trackers) if (spansShards) return true;
    return false;
  }

  /** Called before a read is forwarded. If the changes of a shard do not arrive, the client must not keep the reply. */
  beginForwarded(tracker: Tracker, keys: readonly string[]): TrackedRead {
    const read = this.#forwarded.add(tracker, keys);
    tracker.spansShards = true;
    if (!this.feeds?.isComplete) for (const key of keys) read.changed.add(key);
    return read;
  }

  /** Called after the reply to a forwarded read. Tracks its keys, and invalidates those that have changed meanwhile. */
  endForwarded(read: TrackedRead): void {
    const { tracker, keys, changed } = read;
    if (!this.#forwarded.remove(read)) return;
    if (changed.size > 0) tracker.sendInvalidation(new Invalidation([...changed]));
    if (tracker.isBroadcast) return;
    for (const key of keys) this.#track(key, tracker);
    this.#evictExcess();
  }

  /** Invalidates keys that have changed in another shard. `writerOf` finds the client that a label names. */
  changedElsewhere(
    shard: number,
    changes: Iterable<{ readonly db: number; readonly key: Buffer | undefined; readonly label: string }>,
    writerOf: (label: string) => ReplyWriter | undefined,
  ): void {
    this.flush();
    const flushedDbs = new Set<number>();
    for (const { db, key, label } of changes) {
      if (key === undefined) flushedDbs.add(db);
      else this.#changed(db, key.toString("latin1"), label === "" ? undefined : writerOf(label), true);
    }
    this.#broadcast(true);
    if (flushedDbs.size > 0) this.flushedElsewhere(shard, flushedDbs);
  }

  /** Reports the flush of another shard to the clients that may have cached its keys. Omit `dbs` if it found none. */
  flushedElsewhere(shard: number, dbs: ReadonlySet<number> = new Set([noDatabase])): void {
    this.#sendFlush(shard, dbs, ({ spansShards, awaitsAllFlushes }) => spansShards && !awaitsAllFlushes);
    this.#flushes.add(shard, this.#shardCount, dbs);
  }

  /** Invalidates all keys of the clients that may have cached keys of other shards. */
  invalidateOtherShards(): void {
    this.#forwarded.changedAll();
    this.#invalidateCaches([...this.trackers].filter(({ spansShards }) => spansShards));
  }

  /** Invalidates all keys of the clients that `invalidateOtherShards` omits. */
  invalidateOwnShard(): void {
    this.#invalidateCaches([...this.trackers].filter(({ spansShards }) => !spansShards));
  }

  /** Invalidates all caches, because this member may have missed changes. */
  #missedChanges(): void {
    this.#forwarded.changedAll();
    this.#invalidateCaches([...this.trackers]);
  }

  /** Invalidates all keys of some clients, by name unless they use BCAST. `Tracker.acceptsNull` has the reason. */
  #invalidateCaches(trackers: readonly Tracker[]): void {
    const everything = new Invalidation(undefined);
    for (const tracker of trackers) if (tracker.isBroadcast) tracker.sendInvalidation(everything);
    if (trackers.length > 0) this.#evictKeysOf(new Set(trackers), this.#readers.keys(), this.#readers.size);
  }

  /** Evicts those of the next `count` keys that one of the clients tracks, in batches. */
  #evictKeysOf(trackers: ReadonlySet<Tracker>, keys: Iterator<string>, count: number): void {
    for (let i = 0; i < Math.min(count, evictionBatchSize); i++) {
      const { done, value: key } = keys.next();
      if (done) return;
      if ([...this.#readersOf(key)].some(({ tracker }) => tracker !== undefined && trackers.has(tracker)))
        this.#invalidate(key, undefined);
    }
    if (count > evictionBatchSize)
      this.#parts.clock.nextTurn(() => this.#evictKeysOf(trackers, keys, count - evictionBatchSize));
  }

  #readersOf(key: string): Iterable<Reader> {
    const found = this.#readers.get(key)!;
    return found instanceof Set ? found : [found];
  }

  get #shardCount(): number {
    return 1 + (this.feeds?.size ?? 0);
  }

  /** Sends the pending invalidations, such as those of BCAST. The server calls this before it sends replies. */
  flush(): void {
    if (this.#invalidatedDbs.size > 0) {
      const dbs = new Set(this.#invalidatedDbs);
      this.#invalidatedDbs.clear();
      this.#invalidateAll(dbs, true);
    }
    this.#broadcast(false);
  }

  #broadcast(isFromOtherShard: boolean): void {
    for (const { trackers, changed } of this.prefixes.takeChanged()) {
      const all = new Invalidation([...changed.keys()].sort());
      for (const tracker of trackers) {
        const { noLoop, out, spansShards } = tracker;
        if ((isFromOtherShard && !spansShards) || !tracker.seesDatabase(this.#changedDb)) continue;
        if (noLoop && [...changed.values()].includes(out)) {
          const others = [...changed.keys()].filter((key) => changed.get(key) !== out);
          if (others.length > 0) tracker.sendInvalidation(new Invalidation(others.sort()));
        } else tracker.sendInvalidation(all);
      }
    }
  }

  /**
   * Periodic maintenance. A member that loses its leader misses changes, so it invalidates all clients'
   * caches. Later reads are tracked as usual.
   */
  tick(): void {
    if (this.trackers.size === 0) return;
    this.#evictExcess();
    this.#evictionCursor = undefined;
    const hasLeader = this.#parts.hasLeader();
    if (this.#hadLeader && !hasLeader) this.#missedChanges();
    this.#hadLeader = hasLeader;
  }

  #defer(read: DeferredRead): void {
    this.#deferredBytes += read.key.length + readerBytes;
    if (this.#deferredBytes <= this.#parts.limits.trackedBytesMax) this.#deferred.push(read);
    else read.tracker.sendInvalidation(new Invalidation([read.key]));
  }

  #takeDeferred(): DeferredRead[] {
    this.#deferredBytes = 0;
    return this.#deferred.splice(0);
  }

  /** Processes the changes of a write or transaction, and its deferred reads, in the order of execution. */
  #committed(changes: readonly Change[], by: ReplyWriter | undefined, first: number, total: number): void {
    if (by !== undefined && changes.some(({ event }) => event !== expiry && event !== "evicted"))
      this.writes++;
    const isLast = first + changes.length === total;
    const reads = isLast ? this.#takeDeferred() : this.#deferred;
    // Broadcasting so many keys would take too much memory.
    if (total > this.#parts.limits.trackedBytesMax / broadcastKeyBytes) {
      for (const { db } of changes) this.#largeWriteDbs.add(db);
      if (!isLast) return;
      for (const read of reads) this.#track(read.key, read.tracker);
      this.#invalidateAll(this.#largeWriteDbs, false, by);
      this.#largeWriteDbs.clear();
      return;
    }
    let next = first === 0 ? 0 : reads.findLastIndex(({ changesBefore }) => changesBefore <= first) + 1;
    const lastFlush = changes.findLastIndex(({ key }) => key === undefined);
    for (const [i, { db, key, event }] of changes.entries()) {
      // NOLOOP does not cover a key that had expired when the client's command found it.
      if (key !== undefined)
        this.#changed(db, key.toString("latin1"), event === expiry ? undefined : by, false);
      else if (i === lastFlush && event === "replaced") this.#missedChanges();
      else if (i === lastFlush) this.#invalidateAll(flushedDbsOf(changes), event === "flushdb", by);
      for (; next < reads.length && reads[next]!.changesBefore <= first + i + 1; next++)
        this.#track(reads[next]!.key, reads[next]!.tracker);
    }
    if (next > 0) this.#evictExcess();
  }

  #track(key: string, tracker: Tracker): void {
    tracker.flushedShards = undefined;
    const readers = this.#readers.get(key);
    const { reader } = tracker;
    if (readers === reader || (readers instanceof Set && readers.has(reader))) return;
    this.copies++;
    if (readers === undefined) {
      this.#readers.set(key, reader);
      this.#readersBytes += key.length + readerBytes;
    } else if (!(readers instanceof Set)) {
      this.#readers.set(key, new Set([readers, reader]));
      this.#readersBytes += readerBytes;
    } else {
      readers.add(reader);
      this.#readersBytes += readerBytes;
    }
  }

  #changed(db: number, key: string, by: ReplyWriter | undefined, isFromOtherShard: boolean): void {
    if (db !== this.#changedDb && this.#parts.hasConfinedUsers()) this.#broadcast(isFromOtherShard);
    this.#changedDb = db;
    if (this.prefixes.changed(key, by)) this.#flushSoon();
    this.#forwarded.changed(key, by);
    this.#invalidate(key, by, db);
  }

  /**
   * Invalidates all keys of the clients that see a database, as Redis does even if FLUSHALL removes none. It is
   * deferred, because a script could repeat that command many times at almost no cost.
   */
  invalidateAllSoon(db: number = 0): void {
    if (this.trackers.size === 0) return;
    this.#invalidatedDbs.add(db);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#parts.clock.nextTurn(() => {
      this.#isFlushScheduled = false;
      this.flush();
    });
  }

  /**
   * Sends an invalidation to every client that tracks the key, and stops tracking it. After a change in database `db`,
   * the clients that are confined to others continue to track it instead.
   */
  #invalidate(key: string, by: ReplyWriter | undefined, db?: number): void {
    const found = this.#readers.get(key);
    if (found === undefined) return;
    const readers = found instanceof Set ? found : [found];
    this.#readers.delete(key);
    const copies = found instanceof Set ? found.size : 1;
    this.copies -= copies;
    this.#readersBytes -= key.length + readerBytes * copies;
    const message = new Invalidation([key]);
    for (const { tracker } of readers) {
      if (!tracker?.isOn || tracker.isBroadcast) continue;
      if (db !== undefined && !tracker.seesDatabase(db)) this.#track(key, tracker);
      else if (!(tracker.noLoop && tracker.out === by)) tracker.sendInvalidation(message);
    }
  }

  /** Evicts the oldest key from the table, which must not be empty, invalidating it as if it had changed. */
  #evictOne(): void {
    this.#evictionCursor ??= this.#readers.keys();
    this.#invalidate(this.#evictionCursor.next().value, undefined);
  }

  /** Evicts keys above the memory limit, and above `tracking-table-max-keys` in batches, in case it was lowered. */
  #evictExcess(): void {
    while (this.#readersBytes > this.#parts.limits.trackedBytesMax) this.#evictOne();
    const maxKeys = this.#parts.keysMax();
    if (maxKeys === 0) return;
    for (let i = 0; i < evictionBatchSize && this.#readers.size > maxKeys; i++) this.#evictOne();
  }

  /** Invalidates all keys of the clients that see one of the databases. */
  #invalidateAll(dbs: ReadonlySet<number>, isFlush: boolean, by?: ReplyWriter): void {
    this.#sendFlush(ownShard, dbs, ({ awaitsAllFlushes }) => !(isFlush && awaitsAllFlushes));
    const affected = [...this.trackers].filter((tracker) => tracker.seesAnyOf(dbs));
    if (affected.length === this.trackers.size) this.#clear();
    else for (const tracker of affected) tracker.forgetKeys();
    if (isFlush) this.#flushes.add(ownShard, this.#shardCount, dbs);
    // A flush that was not forwarded, such as FLUSHDB outside database 0, affects no other shard.
    for (const { out, awaitsAllFlushes } of this.trackers)
      if (awaitsAllFlushes && out === by) this.#flushes.stopWaiting();
  }

  /**
   * Reports a flush to some clients: with a null invalidation if they accept one, and otherwise with the names of
   * their keys. It does not yield, because a client must not use its cache after the reply to its own flush.
   */
  #sendFlush(shard: number, dbs: ReadonlySet<number>, isAffected: (tracker: Tracker) => boolean): void {
    this.#forwarded.changedAll();
    const everything = new Invalidation(undefined);
    const named = new Map<Tracker, string[]>();
    for (const tracker of this.trackers) {
      if (!isAffected(tracker) || !tracker.seesAnyOf(dbs) || !tracker.recordFlush(shard)) continue;
      if (tracker.acceptsNull) tracker.sendInvalidation(everything);
      else named.set(tracker, []);
    }
    if (named.size === 0) return;
    for (const key of this.#readers.keys())
      for (const { tracker } of this.#readersOf(key)) {
        if (tracker === undefined) continue;
        const keys = named.get(tracker);
        if (keys?.push(key) === keysPerMessage) tracker.sendInvalidation(new Invalidation(keys.splice(0)));
      }
    for (const [tracker, keys] of named)
      if (keys.length > 0) tracker.sendInvalidation(new Invalidation(keys));
  }

  #clear(): void {
    this.#invalidatedDbs.clear();
    this.#readers.clear();
    this.copies = 0;
    this.#readersBytes = 0;
    this.#evictionCursor = undefined;
  }
}

function flushedDbsOf(changes: readonly Change[]): Set<number> {
  return new Set(changes.filter(({ key }) => key === undefined).map(({ db }) => db));
}

/** The database of a flush that has found no keys. Only users who are not confined see it. */
const noDatabase = -1;
/** Stands for this member's shard in `Tracker.recordFlush` and `PendingFlushes`. */
const ownShard = -1;
/** Maximum number of keys evicted per batch (about 1 ms of work). */
const evictionBatchSize = 1_000;
/** Maximum number of keys in one invalidation after a flush. */
const keysPerMessage = 100;
/** Estimated memory per tracked (key, client) pair in bytes, excluding the key itself. */
const readerBytes = 100;

/** What a key that waits to be broadcast counts toward `trackedBytesMax`. */
const broadcastKeyBytes = 32;
