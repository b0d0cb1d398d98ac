import { emptied } from "../base/emptied.ts";
import { limits } from "../base/limits.ts";
import type { ChangeReader, KeyChange } from "../engine/state/history/change-reader.ts";
import type { Clock } from "../platform/clock.ts";
import type { ChangeBatch, KeyRange, Watch, WatchEnd, Watcher, Watches } from "./contract.ts";
import { isWithin, nameOf, RangeIndex } from "./range-index.ts";

export interface HubParts {
  readonly reader: ChangeReader;
  readonly clock: Clock;
  /**
   * Asks for the history of a database, which begins with a later entry of the log. Called again until it is there. Returns why that
   * is refused; "": it is not.
   */
  readonly keep: (db: number) => string;
  /** Whether this member can answer, and hears of new entries: it leads, or knows who does. */
  readonly hasLeader: () => boolean;
  /** The data is being replaced by a snapshot of the leader: nothing can be read. */
  readonly isLoading: () => boolean;
}

/**
 * Tells watches which keys have changed. It reads the history that the engine keeps anyway, so that a watch which has just begun,
 * one that resumes, and one whose client reads slowly all see the same changes in the same order:
 *
 *     history     … 41  42  43  44  45  46  47
 *                        │           │       └ groups that have all changes: one read serves them together
 *                        │           └ a group that is catching up, a piece a turn
 *                        └ a watch whose client does not read: it holds nothing, and goes on from here
 *
 * Watches of the same range that have come equally far are one group and get the same batch. So ten thousand watches of a prefix
 * cost one look at each change, and the sending.
 */
export class WatchHub implements Watches {
  readonly #parts: HubParts;
  readonly #feeds = new Map<number, Feed>();
  #runsSoon = false;
  #aloneSinceMs: number | undefined;

  constructor(parts: HubParts) {
    this.#parts = parts;
    parts.reader.onChange(() => this.#runSoon());
  }

  /** Number of watches. */
  get size(): number {
    let size = 0;
    for (const feed of this.#feeds.values()) size += feed.watches.size;
    return size;
  }

  watch(range: KeyRange, fromRevision: number, watcher: Watcher): Watch {
    let feed = this.#feeds.get(range.db);
    if (feed === undefined) {
      feed = new Feed(range.db, this.#parts);
      this.#feeds.set(range.db, feed);
    }
    const watching = new Watching(feed, range, fromRevision, watcher, () => this.#runSoon());
    feed.watches.add(watching);
    feed.starting.add(watching);
    this.#runSoon();
    return watching;
  }

  /** Looks now and then whether this member is cut off: then its watches end, since they would be silent. */
  tick(): void {
    if (this.#feeds.size === 0) return;
    const now = this.#parts.clock.monotonicMs();
    if (this.#parts.hasLeader()) this.#aloneSinceMs = undefined;
    else this.#aloneSinceMs ??= now;
    if (this.#aloneSinceMs !== undefined && now - this.#aloneSinceMs >= limits.watchAloneMsMax) this.close();
    // Changes of other databases move the revision on, too, and a history may have begun.
    this.#runSoon();
  }

  /** Ends all watches: their clients go on at another member. */
  close(): void {
    for (const feed of this.#feeds.values())
      for (const watching of [...feed.watches]) watching.end({ reason: "cut-off", next: watching.next });
  }

  #runSoon(): void {
    if (this.#runsSoon || this.#feeds.size === 0) return;
    this.#runsSoon = true;
    this.#parts.clock.nextTurn(() => {
      this.#runsSoon = false;
      if (this.#parts.isLoading()) return;
      let isBehind = false;
      for (const [db, feed] of this.#feeds) {
        if (feed.watches.size === 0) this.#feeds.delete(db);
        else if (feed.goOn()) isBehind = true;
      }
      if (isBehind) this.#runSoon();
    });
  }
}

/** Watches of one range that have come equally far. */
class WatchGroup {
  readonly range: KeyRange;
  next: number;
  readonly watches = new Set<Watching>();
  /** Changes that were read and not given out yet. */
  pending: KeyChange[] = [];

  constructor(range: KeyRange, next: number) {
    this.range = range;
    this.next = next;
  }

  /** Gives changes to all watches. Those whose client is behind leave the group. */
  deliver(changes: readonly KeyChange[], next: number): void {
    this.next = next;
    if (changes.length === 0) return;
    const batch = batchOf(changes);
    for (const watching of this.watches) if (!watching.take(batch, next)) this.watches.delete(watching);
  }
}

/** The watches of one database. */
class Feed {
  readonly watches = new Set<Watching>();
  /** Watches that wait for the history of the database to begin. */
  starting = new Set<Watching>();
  readonly #db: number;
  readonly #parts: HubParts;
  /** Groups that have all changes before `#next`. */
  readonly #live = new RangeIndex<WatchGroup>();
  /** Groups that are behind, by their range and revision. */
  readonly #behind = new Map<string, WatchGroup>();
  #next: number;

  constructor(db: number, parts: HubParts) {
    this.#db = db;
    this.#parts = parts;
    this.#next = parts.reader.revision + 1;
  }

  /** Gives out the next changes. Returns whether there are more. */
  goOn(): boolean {
    const { reader } = this.#parts;
    if (reader.firstKnown(this.#db) === 0) {
      const refusal = this.#parts.keep(this.#db);
      if (refusal === "") return false;
      for (const watching of [...this.watches])
        watching.end({ reason: "refused", next: watching.next, message: refusal });
      return false;
    }
    this.#endCompacted(this.#live.all());
    this.#readLive();
    for (const watching of this.starting) watching.begin(this.#next);
    this.starting = emptied(this.starting);
    this.#endCompacted(this.#behind.values());
    let left = changesPerTurn;
    // A group that was read a piece of stands behind the others then.
    for (const [name, group] of [...this.#behind]) if (left > 0) left -= this.#catchUp(name, group);
    return this.#next <= reader.revision || this.#isAnyBehind();
  }

  /** Puts a watch among those that have come equally far. */
  join(watching: Watching, mayBeLive: boolean = true): void {
    const { range, next } = watching;
    const isLive = mayBeLive && next === this.#next;
    const name = isLive ? "" : `${next} ${nameOf(range)}`;
    let group = isLive ? this.#live.get(range) : this.#behind.get(name);
    if (group === undefined) {
      group = new WatchGroup(range, next);
      if (isLive) this.#live.add(group);
      else this.#behind.set(name, group);
    }
    group.watches.add(watching);
    watching.group = group;
  }

  #readLive(): void {
    const touched = new Set<WatchGroup>();
    const isWanted = (key: Buffer): boolean => this.#live.some(key, () => true);
    const { changes, next } = this.#parts.reader.read(this.#db, this.#next, changesPerTurn, isWanted);
    let matches = 0;
    for (const change of changes) {
      this.#live.some(change.key, (group) => {
        group.pending.push(change);
        touched.add(group);
        matches++;
        return false;
      });
      if (matches < matchesPerTurn) continue;
      this.#postponeBusiest(touched, matches);
      matches = 0;
    }
    this.#next = next;
    for (const group of this.#live.all()) {
      if (touched.has(group)) group.deliver(group.pending.splice(0), next);
      else group.next = next;
      if (group.watches.size === 0) this.#live.delete(group);
    }
  }

  /** Moves the groups with the most pending changes among those that are behind, which are served a little in each turn. */
  #postponeBusiest(touched: Set<WatchGroup>, matches: number): void {
    const average = matches / touched.size;
    for (const group of touched) {
      if (group.pending.length < average) continue;
      touched.delete(group);
      this.#live.delete(group);
      group.pending = [];
      for (const watching of group.watches) this.join(watching, false);
    }
  }

  /** Gives a group its next changes. Returns how many were looked at. */
  #catchUp(name: string, group: WatchGroup): number {
    if (group.watches.size === 0) this.#behind.delete(name);
    // A watch may begin with a revision that has not come yet.
    if (group.next > this.#next) return 0;
    this.#behind.delete(name);
    let looked = 0;
    if (group.next < this.#next) {
      const isWanted = (key: Buffer): boolean => isWithin(key, group.range);
      const { reader } = this.#parts;
      const { changes, next, passed } = reader.read(this.#db, group.next, changesPerTurn, isWanted);
      looked = passed;
      group.deliver(
        changes.filter(({ revision }) => revision < this.#next),
        Math.min(next, this.#next),
      );
    }
    for (const watching of group.watches) this.join(watching);
    return looked;
  }

  #isAnyBehind(): boolean {
    for (const { next } of this.#behind.values()) if (next <= this.#next) return true;
    return false;
  }

  /**
   * Ends watches whose next changes are compacted. After a restore, this includes watches far in the future: they resume from a
   * cluster that was itself restored, and would wait forever.
   */
  #endCompacted(groups: Iterable<WatchGroup>): void {
    const { reader } = this.#parts;
    const oldest = reader.firstKnown(this.#db);
    const isRestored = oldest >= limits.restoreRevisionsMin;
    const latest = isRestored ? reader.revision + limits.watchAheadRevisionsMax : Number.POSITIVE_INFINITY;
    for (const group of groups)
      if (group.next < oldest || group.next > latest)
        for (const watching of [...group.watches])
          watching.end({ reason: "compacted", next: group.next, oldest });
  }
}

class Watching implements Watch {
  readonly range: KeyRange;
  group: WatchGroup | undefined;
  readonly #feed: Feed;
  readonly #watcher: Watcher;
  readonly #wake: () => void;
  /** The first revision whose changes the watcher has not got, while the watch is in no group; 0: now. */
  #next: number;
  #isOver = false;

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

  get upTo(): number {
    return this.next - 1;
  }

  /** The history of the database is there. `now` is the revision that comes next. */
  begin(now: number): void {
    if (this.#next === 0) this.#next = now;
    this.#watcher.begun(now - 1);
    if (!this.#isOver) this.#feed.join(this);
  }

  /** Gives changes to the watcher. Returns false if the watch leaves its group, since the client is behind. */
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
    if (this.#isOver || this.group !== undefined) return;
    this.#feed.join(this);
    this.#wake();
  }

  close(): void {
    this.#isOver = true;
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

function batchOf(changes: readonly KeyChange[]): ChangeBatch {
  let bytes = 0;
  for (const { key, state } of changes) bytes += key.length + (state?.value.length ?? 0);
  return { changes, bytes };
}

/** Changes that one turn of the event loop looks at: some 5 ms. */
const changesPerTurn = 1_000;
/** Pairs of a change and a group that contains it, after which overlapping groups are postponed: some 20 ms. */
const matchesPerTurn = 500_000;
