import { emptied } from "../base/emptied.ts";
import { limits } from "../base/limits.ts";
import { copyToKeep } from "../base/memory/allocations.ts";
import type { ChangeReader } from "../engine/state/history/change-reader.ts";
import type { Span } from "../engine/storage/trees/item.ts";
import type { Clock } from "../platform/clock.ts";
import { scheduleOutput } from "../platform/output-tasks.ts";
import type { ChangeBatch, KeyRange, PartEncoder, Watch, WatchEnd, Watcher, Watches } from "./contract.ts";
import { isWithin, nameOf, RangeIndex } from "./range-index.ts";
import { WatchGroup } from "./watch-group.ts";

export interface HubParts {
  readonly reader: ChangeReader;
  readonly clock: Clock;
  /**
   * Requests that a database's change history be enabled, which takes effect with a later log entry. It is
   * called repeatedly until the history exists. Returns an error text if the request is rejected, otherwise
   * "".
   */
  readonly enableHistory: (db: number) => string;
  readonly availability: {
    /** False while the data is being replaced by a snapshot from the leader, so that nothing can be read. */
    readonly hasData: boolean;
    /** For how long this member has been unable to receive changes. */
    readonly cutOffMs: number;
  };
}

/**
 * Delivers key changes to watches. All watches read from the engine's change history, so new, resumed and
 * slow watches see the same changes in the same order:
 *
 *     history     … 41  42  43  44  45  46  47
 *                        │           │       └ up-to-date groups, all served by one read
 *                        │           └ a group that is catching up, one batch per event loop iteration
 *                        └ a paused watch, which buffers nothing and resumes from here
 *
 * Watches with the same range and revision form a group and share one batch. Ten thousand watches of one
 * prefix therefore need only one match per change, plus the sends.
 */
export class WatchHub implements Watches {
  readonly #parts: HubParts;
  readonly #feeds = new Map<number, Feed>();
  #isRunScheduled = false;

  constructor(parts: HubParts) {
    this.#parts = parts;
    parts.reader.onChange(this.#runSoon);
  }

  /** Number of open watches. */
  get size(): number {
    let size = 0;
    for (const feed of this.#feeds.values()) size += feed.watches.size;
    return size;
  }

  watch({ db, from, to }: KeyRange, fromRevision: number, watcher: Watcher): Watch {
    const range = { db, from: copyToKeep(from), to: to && copyToKeep(to) };
    let feed = this.#feeds.get(range.db);
    if (feed === undefined) {
      feed = new Feed(range.db, this.#parts);
      this.#feeds.set(range.db, feed);
    }
    const activeWatch = new ActiveWatch(feed, range, fromRevision, watcher, this.#runSoon);
    feed.watches.add(activeWatch);
    feed.starting.add(activeWatch);
    this.#runSoon();
    return activeWatch;
  }

  /**
   * Periodic check. If this member has had no leader for too long, ends its watches, which would otherwise
   * silently miss changes.
   */
  tick(): void {
    if (this.#feeds.size === 0) return;
    if (this.#parts.availability.cutOffMs >= limits.watchAloneMsMax) this.close();
    // Run a delivery pass even if no change was reported, because other databases also advance the revision
    // and a requested history may have been enabled.
    this.#runSoon();
  }

  /** Ends all watches, so that their clients resume on another member. */
  close(): void {
    for (const feed of this.#feeds.values())
      for (const activeWatch of [...feed.watches])
        activeWatch.end({ reason: "cut-off", next: activeWatch.next });
  }

  readonly #runSoon = (): void => {
    if (this.#isRunScheduled || this.#feeds.size === 0) return;
    this.#isRunScheduled = true;
    scheduleOutput(this.#parts.clock, this.#run);
  };

  readonly #run = (): void => {
    this.#isRunScheduled = false;
    if (!this.#parts.availability.hasData) return;
    let hasBacklog = false;
    for (const [db, feed] of this.#feeds) {
      if (feed.watches.size === 0) this.#feeds.delete(db);
      else if (feed.deliverNext()) hasBacklog = true;
    }
    if (hasBacklog) this.#runSoon();
  };
}

type Group = WatchGroup<ActiveWatch>;

/** The watches of one database. */
class Feed {
  readonly watches = new Set<ActiveWatch>();
  /** New watches, waiting for the database's change history to be available. */
  starting = new Set<ActiveWatch>();
  readonly #db: number;
  readonly #parts: HubParts;
  /** Up-to-date groups, which have received all changes before `#next`. */
  readonly #live = new RangeIndex<Group>();
  /** Lagging and future groups, keyed by the string "NEXT_REVISION RANGE". */
  readonly #lagging = new Map<string, Group>();
  #next: number;
  /** The number of changes of revision `#next` that have been read, if it is read in parts. */
  #offset = 0;
  /**
   * The number of (change, matching group) pairs in the parts of revision `#next` read so far, minus the
   * number of changes. It is carried over to the next part, and counts toward `matchesPerTurn`.
   */
  #extraMatches = 0;
  /** The lagging group that is reading a large revision. Others wait for it, which bounds the memory. */
  #collecting: Group | undefined;
  /**
   * The revisions found to be large (read in parts) since `#collecting` started. Other groups that reach one
   * of them wait until `#collecting` has finished.
   */
  readonly #awaited = new Set<number>();

  constructor(db: number, parts: HubParts) {
    this.#db = db;
    this.#parts = parts;
    this.#next = parts.reader.revision + 1;
  }

  /** Delivers the next changes. Returns whether more remain. */
  deliverNext(): boolean {
    const { reader } = this.#parts;
    if (reader.firstKnown(this.#db) === 0) {
      const refusal = this.#parts.enableHistory(this.#db);
      if (refusal === "") return false;
      for (const activeWatch of [...this.watches])
        activeWatch.end({ reason: "refused", next: activeWatch.next, message: refusal });
      return false;
    }
    this.#endCompacted(this.#live.all());
    this.#readLive();
    for (const activeWatch of this.starting) activeWatch.begin(this.#next);
    this.starting = emptied(this.starting);
    this.#endCompacted(this.#lagging.values());
    let left = changesPerTurn;
    // A group that was just served moves to the end of the map, which gives round-robin order.
    for (const [name, group] of [...this.#lagging]) if (left > 0) left -= this.#catchUp(name, group);
    return this.#next <= reader.revision || this.#isAnyLagging();
  }

  /** Adds a watch to the group with the same range and next revision, creating the group if needed. */
  join(watching: ActiveWatch, mayBeLive: boolean = true): void {
    const { range, next } = watching;
    const isLive = mayBeLive && next === this.#next && this.#offset === 0;
    const name = isLive ? "" : `${next} ${nameOf(range)}`;
    let group = isLive ? this.#live.get(range) : this.#lagging.get(name);
    if (group === undefined) {
      group = new WatchGroup(range, next, this.#parts.reader);
      if (isLive) this.#live.add(group);
      else this.#lagging.set(name, group);
    }
    group.watches.add(watching);
    watching.group = group;
  }

  #readLive(): void {
    const touched = new Set<Group>();
    const isWanted = (key: Span): boolean =>
      this.#live.mayContain(key) && this.#live.some(key.copy(), () => true);
    const { reader } = this.#parts;
    if (this.#next < reader.firstKnown(this.#db)) this.#offset = 0;
    const { changes, next, offset } = reader.read(
      this.#db,
      this.#next,
      changesPerTurn,
      isWanted,
      this.#offset,
    );
    let matches = this.#extraMatches;
    for (const change of changes) {
      this.#live.some(change.key, (group) => {
        group.pending.push(change);
        touched.add(group);
        matches++;
        return false;
      });
      if (matches < matchesPerTurn) continue;
      this.#postponeBusiest(touched);
      matches = 0;
    }
    this.#next = next;
    this.#offset = offset ?? 0;
    this.#extraMatches = offset === undefined ? 0 : Math.max(0, matches - changes.length);
    for (const group of this.#live.all()) {
      if (offset !== undefined) group.collect(group.pending.splice(0), next);
      else if (touched.has(group) || group.hasParts) group.deliver(group.pending.splice(0), next);
      else group.next = next;
      if (group.watches.size === 0) this.#live.delete(group);
    }
  }

  /**
   * Moves the groups with the most pending changes from `#live` to `#lagging`. Lagging groups receive their
   * changes in small batches, one per event loop iteration.
   */
  #postponeBusiest(touched: Set<Group>): void {
    const average = [...touched].reduce((sum, { pending }) => sum + pending.length, 0) / touched.size;
    for (const group of touched) {
      if (group.pending.length < average) continue;
      touched.delete(group);
      this.#live.delete(group);
      group.pending = [];
      for (const activeWatch of group.watches) this.join(activeWatch, false);
    }
  }

  /** Delivers the next batch to a lagging group. Returns the work done, in changes. */
  #catchUp(name: string, group: Group): number {
    if (group.watches.size === 0) {
      this.#lagging.delete(name);
      if (this.#collecting === group) this.#collecting = undefined;
      return 0;
    }
    // The watch starts at a future revision, so there is nothing to deliver yet.
    if (group.next > this.#next) return 0;
    if (this.#collecting === undefined) this.#awaited.clear();
    else if (this.#collecting !== group && this.#awaited.has(group.next)) return 0;
    this.#lagging.delete(name);
    let scanned = 0;
    if (group.next < this.#next) {
      const isWanted = (key: Span): boolean => isWithin(key.copy(), group.range);
      const { reader } = this.#parts;
      const { changes, next, passed, offset } = reader.read(
        this.#db,
        group.next,
        changesPerTurn,
        isWanted,
        group.offset,
      );
      scanned = passed;
      for (const { state, previous } of changes)
        scanned += ((state?.value.length ?? 0) + (previous?.value.length ?? 0)) / bytesPerChange;
      if (offset !== undefined) this.#awaited.add(next);
      if (offset !== undefined && next < this.#next && (this.#collecting ?? group) === group) {
        this.#collecting = group;
        group.offset = offset;
        group.collect(changes, next);
        this.#lagging.set(collectingName, group);
        return scanned;
      }
      if (this.#collecting === group) this.#collecting = undefined;
      group.deliver(
        changes.filter(({ revision }) => revision < Math.min(next, this.#next)),
        Math.min(next, this.#next),
      );
    }
    for (const activeWatch of group.watches) this.join(activeWatch);
    return scanned;
  }

  #isAnyLagging(): boolean {
    for (const { next } of this.#lagging.values()) if (next <= this.#next) return true;
    return false;
  }

  /**
   * Ends watches whose next revision has been compacted. If this cluster was restored from a backup, also
   * ends watches whose next revision is more than `limits.watchAheadRevisionsMax` ahead of the current one.
   * Such a revision was issued by another restored cluster, so the watch would wait for it forever.
   */
  #endCompacted(groups: Iterable<Group>): void {
    const { reader } = this.#parts;
    const oldest = reader.firstKnown(this.#db);
    const isRestored = oldest >= limits.restoreRevisionsMin;
    const latest = isRestored ? reader.revision + limits.watchAheadRevisionsMax : Number.POSITIVE_INFINITY;
    for (const group of groups)
      if (group.next < oldest || group.next > latest)
        for (const activeWatch of [...group.watches])
          activeWatch.end({ reason: "compacted", next: group.next, oldest });
  }
}

class ActiveWatch implements Watch {
  readonly range: KeyRange;
  group: Group | undefined;
  readonly #feed: Feed;
  readonly #watcher: Watcher;
  readonly #wake: () => void;
  /** The next revision to deliver while the watch is not in a group; 0 means from the current revision on. */
  #next: number;
  #isClosed = false;

  constructor(feed: Feed, range: KeyRange, next: number, watcher: Watcher, wake: () => void) {
    this.#feed = feed;
    this.range = range;
    this.#next = next;
    this.#watcher = watcher;
    this.#wake = wake;
  }

  get next(): number {
    return this.group?.next ?? this.#next;
  }

  get encodePart(): PartEncoder | undefined {
    return this.#watcher.encodePart;
  }

  get ignoresPrevious(): boolean {
    return this.#watcher.ignoresPrevious === true;
  }

  get upTo(): number {
    return this.next - 1;
  }

  /** Starts the watch once the database's history is available. `now` is the next revision. */
  begin(now: number): void {
    if (this.#next === 0) this.#next = now;
    this.#watcher.begun(now - 1);
    if (!this.#isClosed) this.#feed.join(this);
  }

  /**
   * Delivers a batch to the watcher. Returns false if the watcher applies backpressure, which removes the
   * watch from its group.
   */
  take(batch: ChangeBatch, next: number): boolean {
    if (this.#watcher.postpones?.()) {
      this.group = undefined;
      this.#next = batch.changes[0]!.revision;
      return false;
    }
    if (this.#watcher.changed(batch)) return true;
    this.group = undefined;
    this.#next = next;
    return false;
  }

  resume(): void {
    if (this.#isClosed || this.group !== undefined) return;
    this.#feed.join(this);
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#next = this.next;
    this.group?.watches.delete(this);
    this.group = undefined;
    this.#feed.watches.delete(this);
    this.#feed.starting.delete(this);
  }

  end(why: WatchEnd): void {
    this.close();
    this.#watcher.ended(why);
  }
}

/** The key in `Feed.#lagging` of the group that is reading a large revision, which no watch can join. */
const collectingName = "collecting";
/** Maximum number of changes read per event loop iteration (about 5 ms of work). */
const changesPerTurn = 1_000;
/**
 * The value bytes that count as one more change. Each lagging group gets its own copy of a value, and unread
 * responses are only counted between event loop iterations.
 */
const bytesPerChange = 4_096;
/**
 * Number of (change, matching group) pairs after which the busiest groups are deferred to later event loop
 * iterations (about 20 ms of work).
 */
const matchesPerTurn = 500_000;
