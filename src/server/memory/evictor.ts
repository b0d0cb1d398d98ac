import { limits } from "../../base/limits.ts";
import { noEviction } from "../../engine/state/eviction/policy.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Replica } from "../../replica/contract.ts";
import { type HeldClient, type HOLD, WaitList } from "../../replica/hold.ts";
import { policyNameOf } from "../../settings/database-limits.ts";
import type { Settings } from "../../settings/settings.ts";
import { nearlyFullShare } from "./assess.ts";
import type { Budget, MemoryBudget } from "./budget.ts";
import { EvictionQueue } from "./eviction-queue.ts";

/** What a member knows about the eviction policies of its leader. */
export interface LeaderPolicy {
  /** Whether the leader evicts the keys of a database; undefined until this member has heard from a leader. */
  evicts: ((db: number) => boolean) | undefined;
  /** Whether this member has yet to catch up after startup or a snapshot install. Until then, its own policies may be outdated. */
  isCatchingUp: boolean;
  /** The monotonic time at which this member first knew a leader. */
  knownSinceMs: number | undefined;
}

export interface EvictorParts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly settings: Settings;
  /** The budget of the whole store. */
  readonly budget: Pick<MemoryBudget, "assess" | "measureKeys" | "overdueChanges" | "updatePressure">;
  readonly leader: LeaderPolicy;
}

/**
 * Keeps the data below a limit by evicting keys from the databases whose policy allows it. The member that
 * receives a write evicts for it: it chooses keys and submits their removal before the write. The log carries the
 * removal, so all members evict the same keys, and eviction keeps pace wherever clients write:
 *
 *   a write ─► admits ─► Eviction.choose ─► KVORUM EVICT key …, the write ─► log ─► all members
 *
 * A member cannot see the other members' writes in flight, so each has a window, a small fraction of the
 * limit. Its clients' writes wait while more than that is in flight, or while the data exceeds the limit by
 * more than that.
 *
 * Only the leader evicts without a write, and other members evict from a database only if the leader's policy
 * does. The settings of one follower therefore cannot empty a database that is not a cache.
 */
export class Evictor {
  /** Whether eviction is lagging, so that writes that may allocate memory have to wait (see `hold`). */
  isBehind = false;
  /**
   * Whether the data has been within the current default of maxmemory. Otherwise that default evicts nothing,
   * so that an upgrade or a smaller container loses no keys.
   */
  wasWithinDefault = false;
  readonly #parts: EvictorParts;
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #budget: Budget;
  readonly #queue: EvictionQueue;
  readonly #held: WaitList;
  /** Bytes of writes that can still be admitted before memory use is recomputed. */
  #creditBytes = 0;
  /** Bytes that were admitted since the last `endRequest`. They are not submitted yet, so no marker covers them. */
  #requestBytes = 0;
  /** Bytes still to be evicted after the limit was lowered. Writes do not wait for this backlog. */
  #backlogBytes = 0;
  #members = 1;
  /** Whether the last search found no evictable key. */
  #isExhausted = false;
  /** The databases under this limit whose policy evicts at this member, and those of them whose policy also does at the leader. */
  #ownDatabases: ReadonlySet<number> = new Set();
  #agreedDatabases: ReadonlySet<number> = new Set();
  /** For how many more ticks an admitted write of unpredictable size may still be awaiting its reply. */
  #growthTicks = 0;
  #isAfterGrowth = false;
  /** Whether a query has been waiting for eviction since the last step. */
  #hasAwaitedBuild = false;
  #isStepScheduled = false;
  #isOpen = true;

  constructor(parts: EvictorParts, budget: Budget) {
    const { replica, clock } = parts;
    this.#parts = parts;
    this.#replica = replica;
    this.#clock = clock;
    this.#held = new WaitList(clock, "eviction", (sinceMs) => replica.stallTimeout?.(sinceMs));
    this.#budget = budget;
    this.#queue = new EvictionQueue(replica, () => this.#scheduleStep());
  }

  /** Must be called after the limit, the policies, the `LeaderPolicy` or `wasWithinDefault` have changed. */
  reconfigure(): void {
    const { settings, leader } = this.#parts;
    const covered = this.#budget.db === undefined ? allDatabases : [this.#budget.db];
    const own = covered.filter((db) => policyNameOf(settings, db) !== noEviction);
    this.#ownDatabases = new Set(own);
    this.#agreedDatabases = new Set(own.filter((db) => leader.evicts?.(db)));
    this.#creditBytes = 0;
    this.#backlogBytes = this.isOn ? Math.max(0, this.#overBytes()) : 0;
    this.#parts.budget.updatePressure();
    // New writes must not overtake the held ones.
    this.isBehind = this.#held.size > 0;
    if (this.isBehind) this.#clock.nextTurn(() => this.#release());
  }

  /** Whether eviction is enabled, some key is evictable, and the databases that never evict do not nearly fill maxmemory. */
  get canEvict(): boolean {
    if (!this.isOn) return false;
    const { budget, settings } = this.#parts;
    const { evictableBytes, keyBytes, protectedBytes } = budget.measureKeys();
    const keptBytes = protectedBytes === 0 ? 0 : protectedBytes + budget.assess().programBytes;
    return (evictableBytes > 0 || keyBytes === 0) && keptBytes <= nearlyFullShare * settings.maxmemoryBytes;
  }

  /** Whether eviction is enabled: there is a limit, and this member and the leader agree that it covers a database that evicts. */
  get isOn(): boolean {
    const { limitBytes, isContainerDefault } = this.#budget;
    if (!this.#isOpen || limitBytes === 0 || this.#evictedDatabases().size === 0) return false;
    return !isContainerDefault || this.wasWithinDefault;
  }

  /**
   * Whether this member has an evicting policy but has just started, and does not know yet if the leader
   * evicts. Writes are not rejected with OOM meanwhile, because a full cache is always at its limit.
   */
  get awaitsLeader(): boolean {
    const { evicts, isCatchingUp, knownSinceMs } = this.#parts.leader;
    if (evicts !== undefined || this.#ownDatabases.size === 0) return false;
    return (
      isCatchingUp || knownSinceMs === undefined || this.#clock.monotonicMs() - knownSinceMs < policyMsMax
    );
  }

  /** Whether writes are refused because the data is over the limit and no key can be evicted. */
  get isFull(): boolean {
    const queue = this.#queue;
    const isStuck = (this.#isExhausted && queue.evictingBytes === 0) || queue.outcome === "refused";
    return isStuck && this.#overBytes() > 0;
  }

  /**
   * Evicts keys to free memory for a write. Returns false if the data is over the limit and no key can be
   * evicted; the write must then be rejected. `isBounded` means that the write stores no more than its
   * request size.
   */
  admits(requestBytes: number, isBounded: boolean): boolean {
    const bytes = requestBytes + recordOverheadBytes;
    if (!isBounded) this.#growthTicks = growthTicksMax;
    if (bytes > this.#creditBytes || (!isBounded && this.#isFarOver())) {
      this.#evictForWrites();
      if (this.isFull) {
        this.#creditBytes = 0;
        return false;
      }
      this.#pace(bytes);
      this.#scheduleStep();
    }
    this.#creditBytes -= bytes;
    this.#requestBytes += bytes;
    return true;
  }

  /**
   * Must be called at the end of each request that may have reached `admits`, whether it was submitted, queued or
   * refused. Counts its bytes as pending writes, unless it `isDelayed` and will be admitted again. Counting retries
   * would cause markers, and each marker's log entry another retry.
   */
  endRequest(isDelayed: boolean): void {
    if (isDelayed) this.#setCredit(this.#creditBytes + this.#requestBytes);
    else this.#queue.unmarkedBytes += this.#requestBytes;
    this.#requestBytes = 0;
  }

  /**
   * Called before replies are sent. Starts to evict if a write such as SETBIT has exceeded the limit by
   * storing more than its request size, rather than at the next write or tick.
   */
  beforeReplies(): void {
    if (
      this.#growthTicks === 0 ||
      this.#isExhausted ||
      this.#queue.evictingBytes > 0 ||
      this.#overBytes() <= 0
    )
      return;
    this.#step(true);
    this.#isAfterGrowth = true;
  }

  /** Whether an eviction that `beforeReplies` started is still in flight. */
  get isEvictingAfterGrowth(): boolean {
    return this.#isAfterGrowth && this.#queue.evictingBytes > 0;
  }

  /**
   * Like `isBehind`, but first checks whether the last write has grown the data far beyond the limit. Without a
   * log, a whole pipeline is executed before `beforeReplies` is called.
   */
  isBehindAfterGrowth(): boolean {
    if (!this.isBehind && this.#growthTicks > 0 && this.isOn && this.#isFarOver()) this.#step(true);
    return this.isBehind;
  }

  /**
   * Whether the build of a search index has to wait until keys are evicted, as writes do. A follower evicts for it only
   * if clients wait, because the leader builds the same index.
   */
  evictsForBuild(isAwaited: boolean): boolean {
    const { availability, leads } = this.#replica;
    const canEvict = this.isOn && this.#queue.outcome === "applied" && availability.writeError === undefined;
    if (!canEvict || !availability.hasLeader || this.#overBytes() <= this.#windowBytes() || this.isFull)
      return false;
    this.#hasAwaitedBuild ||= isAwaited;
    if (isAwaited || leads) this.#scheduleStep();
    return true;
  }

  /** Holds a client's request until eviction has caught up, or returns its error after a timeout. */
  hold(client: HeldClient): typeof HOLD | string {
    return this.#held.hold(client);
  }

  /**
   * Does the periodic work: evicts down to a lowered limit, releases memory, and reports the keys read here
   * to the other members for their LRU/LFU data.
   */
  tick(): void {
    if (this.#growthTicks > 0) this.#growthTicks--;
    this.#isAfterGrowth = this.isEvictingAfterGrowth;
    if (this.awaitsLeader && this.#replica.availability.hasLeader)
      this.#parts.leader.knownSinceMs ??= this.#clock.monotonicMs();
    if (!this.#replica.availability.hasData) return;
    const { eviction } = this.#replica.store;
    if (!this.isOn) {
      if (!eviction.accesses.isTracking && this.#budget.db === undefined) this.#reportTouches();
      return;
    }
    const { status } = this.#replica;
    this.#members = Math.max(1, status?.configuration.members.length ?? 1);
    this.#creditBytes = 0;
    this.#backlogBytes = Math.max(0, Math.min(this.#backlogBytes, this.#overBytes()));
    this.#parts.budget.updatePressure();
    if (!this.#replica.availability.hasLeader) return;
    const queue = this.#queue;
    // After a failure, an empty command probes whether the log accepts commands again.
    const hasFailed = queue.outcome !== "applied";
    if (queue.isFull || (hasFailed && queue.isWaiting)) return;
    const accessReport = eviction.accesses.takeNews();
    // A sole member also logs its reads, for its next start and for members that join later.
    const hasLog = this.#replica.persistence !== undefined;
    if (hasFailed || (hasLog && accessReport.length > 0)) queue.report(accessReport);
    this.#step();
  }

  /** Reports the keys of TOUCH to the other members, for OBJECT IDLETIME without an LRU or LFU policy. */
  #reportTouches(): void {
    const { accesses } = this.#replica.store.eviction;
    if (!accesses.hasNews || !this.#isOpen || this.#queue.isWaiting) return;
    const report = accesses.takeNews();
    if ((this.#replica.status?.configuration.members.length ?? 1) > 1) this.#queue.report(report);
  }

  close(): void {
    this.#isOpen = false;
  }

  /**
   * The databases from which this member may evict keys. A leader decides alone once its policies are up to date. A new one
   * may still have settings to apply from its log, but a single-member cluster has applied them all before it serves.
   */
  #evictedDatabases(): ReadonlySet<number> {
    const [own, agreed] = [this.#ownDatabases, this.#agreedDatabases];
    if (own.size === agreed.size || !this.#replica.leads) return agreed;
    const isCurrent =
      !this.#parts.leader.isCatchingUp || this.#replica.status?.configuration.members.length === 1;
    return isCurrent ? own : agreed;
  }

  /** The bytes by which the data exceeds the limit. */
  #overBytes(): number {
    return this.#budget.assess().countedBytes - this.#budget.limitBytes;
  }

  #windowBytes(): number {
    return (this.#budget.limitBytes * limits.cacheWritesShare) / Math.max(2, this.#members);
  }

  /** Bytes of the admitted writes that are not known to be applied. */
  #pendingBytes(): number {
    return this.#queue.pendingWriteBytes + this.#requestBytes;
  }

  #isFarOver(): boolean {
    return this.#overBytes() > this.#backlogBytes + this.#windowBytes();
  }

  /** Evicts enough for the writes in flight plus some headroom, and stores the headroom in `#creditBytes`. */
  #evictForWrites(): void {
    this.#budget.reclaim("headroomBytes");
    this.#trimHistory();
    const pendingBytes = Math.min(this.#pendingBytes(), this.#windowBytes());
    const deficitBytes = this.#overBytes() + pendingBytes - this.#queue.evictingBytes;
    const freedBytes = deficitBytes > 0 ? this.#evict(deficitBytes) : 0;
    // While memory is over the limit, new writes may use half of the freed bytes.
    this.#setCredit(Math.max(freedBytes - deficitBytes, freedBytes / 2));
  }

  #setCredit(bytes: number): void {
    this.#creditBytes = Math.min(bytes, this.#windowBytes() / 4);
  }

  /**
   * Trims the change history, because evictions and overwrites can fill it faster than the leader's periodic
   * trimming.
   */
  #trimHistory(): void {
    const { budget } = this.#parts;
    if (budget.assess().overdueBytes === 0) return;
    for (const compaction of budget.overdueChanges()) this.#queue.compact(compaction);
  }

  /** Runs one bounded eviction step toward freeing `bytes`. Returns the total size of the keys chosen. */
  #evict(bytes: number): number {
    const { eviction } = this.#replica.store;
    this.#isExhausted = false;
    if (this.#queue.isFull) return 0;
    // Deleted large collections are freed incrementally. Evicting more keys before that memory is freed would
    // empty the cache.
    if (eviction.hasGarbage) eviction.tidy();
    if (eviction.hasGarbage) return 0;
    this.#parts.budget.updatePressure();
    const wanted = Math.min(bytes + this.#windowBytes() / 4, this.#windowBytes(), stepBytesMax);
    const databases = this.#evictedDatabases();
    const victims = eviction.choose(wanted, limits.evictedPerCommand, this.#queue.goingKeys, (db) =>
      databases.has(db),
    );
    for (const each of victims) this.#queue.evict(each);
    const freedBytes = victims.reduce((sum, each) => sum + each.bytes, 0);
    this.#isExhausted = victims.length === 0 && eviction.isExhausted;
    this.#backlogBytes = Math.max(0, this.#backlogBytes - freedBytes / 2);
    return freedBytes;
  }

  /** Decides whether writes have to wait, counting a write of `nextBytes` that is about to be submitted. */
  #pace(nextBytes: number): void {
    const queue = this.#queue;
    if (queue.unmarkedBytes > this.#windowBytes() / 2) queue.report(Buffer.alloc(0));
    const isEvicting = this.#isFarOver() && (!this.#isExhausted || queue.isWaiting);
    const isBehind = queue.isFull || this.#pendingBytes() + nextBytes > this.#windowBytes() || isEvicting;
    // While the log is failing, let writes proceed so that clients get its error.
    if (isBehind && queue.outcome === "applied") this.isBehind = true;
    else this.#release();
  }

  #release(): void {
    this.isBehind = false;
    this.#held.release();
  }

  /**
   * Evicts a little in each event loop iteration while the data is over the limit, and releases writes that
   * no longer have to wait. `isAfterOwnWrite` means that a client of this member has just caused the excess.
   */
  #step(isAfterOwnWrite: boolean = false): void {
    const { leads, availability } = this.#replica;
    const queue = this.#queue;
    if (!this.isOn || queue.outcome !== "applied" || availability.writeError !== undefined) {
      this.#release();
      return;
    }
    // Followers leave a small excess to the leader; otherwise all members would evict keys for the same
    // excess.
    const isResponsible = leads || isAfterOwnWrite;
    const deficitBytes = this.#overBytes() - queue.evictingBytes - (isResponsible ? 0 : this.#windowBytes());
    const shouldEvict = isResponsible || this.#held.size > 0 || this.#hasAwaitedBuild;
    this.#hasAwaitedBuild = false;
    if (shouldEvict && deficitBytes > 0 && queue.evictingBytes < this.#windowBytes() && !queue.isFull) {
      this.#trimHistory();
      // If all candidates are in flight, their replies schedule the next step.
      const isWaiting = this.#evict(deficitBytes) === 0 && queue.evictingBytes > 0;
      if (!this.#isExhausted && !isWaiting) this.#scheduleStep();
    }
    if (shouldEvict || queue.isWaiting) this.#pace(0);
    else this.#release();
  }

  #scheduleStep(): void {
    if (this.#isStepScheduled) return;
    this.#isStepScheduled = true;
    this.#clock.nextTurn(() => {
      this.#isStepScheduled = false;
      this.#step();
    });
  }
}

const allDatabases: readonly number[] = Array.from({ length: limits.databasesMax }, (_, db) => db);
/** Estimated per-record overhead (header and index entry), added to the size of each request. */
const recordOverheadBytes = 16;
/**
 * Maximum bytes evicted in one step, not counting its last key. Defragmenting afterwards may move many times
 * as much.
 */
const stepBytesMax = 262_144;
/**
 * How long to wait for the leader to announce its eviction policy, which normally takes one server tick (100
 * ms).
 */
const policyMsMax = 1_000;
/** The time allowed for replicating a write of unpredictable size, in server ticks of 100 ms. */
const growthTicksMax = 50;
