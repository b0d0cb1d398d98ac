import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Replica } from "../../replica/contract.ts";
import { type HeldClient, type HOLD, WaitList } from "../../replica/hold.ts";
import type { Settings } from "../../settings/settings.ts";
import type { Assessment } from "./assess.ts";
import type { MemoryBudget } from "./budget.ts";
import { EvictionQueue } from "./eviction-queue.ts";
import { updatePressure } from "./releaser.ts";

/** The settings for the memory limit and the eviction policy. */
type MemorySettings = Pick<
  Settings,
  "maxmemoryBytes" | "maxmemoryPolicy" | "maxmemorySamples" | "lfuLogFactor" | "lfuDecayMinutes"
> &
  Partial<Pick<Settings, "isMaxmemoryDefault">>;

/** What the evictor needs from the memory budget. */
type Budget = Pick<MemoryBudget, "assess" | "reclaim" | "overdueChanges">;

/**
 * Keeps the data below maxmemory by evicting keys, if `maxmemory-policy` allows it. The member that receives
 * a write evicts for it: it chooses keys and submits their removal before the write. The log carries the
 * removal, so all members evict the same keys, and eviction keeps pace wherever clients write:
 *
 *   a write ─► admits ─► Eviction.choose ─► KVORUM EVICT key …, the write ─► log ─► all members
 *
 * A member cannot see the other members' writes in flight, so each has a window, a small fraction of the
 * limit. Its clients' writes wait while more than that is in flight, or while the data exceeds the limit by
 * more than that.
 *
 * Only the leader evicts without a write, and other members evict only if the leader's policy does. The
 * settings of one follower therefore cannot empty a store that is not a cache.
 */
export class Evictor {
  /** Whether eviction is lagging, so that writes that may allocate memory have to wait (see `hold`). */
  isBehind = false;
  /** Whether the policy of the leader evicts; undefined until this member has heard from a leader. */
  leaderEvicts: boolean | undefined;
  /**
   * Whether this member has yet to catch up after startup or a snapshot install. Until then, its eviction
   * policy may be outdated.
   */
  isCatchingUp = false;
  /**
   * Whether the data has been within the current default of maxmemory. Otherwise that default evicts nothing,
   * so that an upgrade or a smaller container loses no keys.
   */
  wasWithinDefault = false;
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #settings: MemorySettings;
  readonly #budget: Budget;
  readonly #queue: EvictionQueue;
  readonly #held: WaitList;
  /** Bytes of writes that can still be admitted before memory use is recomputed. */
  #creditBytes = 0;
  /** Bytes that were admitted since the last `endRequest`. */
  #requestBytes = 0;
  /** Bytes still to be evicted after maxmemory was lowered. Writes do not wait for this backlog. */
  #backlogBytes = 0;
  #members = 1;
  /** Whether the last search found no evictable key. */
  #isExhausted = false;
  /** Monotonic time at which this member first knew a leader. */
  #leaderKnownMs: number | undefined;
  /** For how many more ticks an admitted write of unpredictable size may still be awaiting its reply. */
  #growthTicks = 0;
  #isAfterGrowth = false;
  /** Whether a query has been waiting for eviction since the last step. */
  #hasWaitingQuery = false;
  #isStepScheduled = false;
  #isOpen = true;

  constructor(replica: Replica, clock: Clock, settings: MemorySettings, budget: Budget) {
    this.#replica = replica;
    this.#clock = clock;
    this.#held = new WaitList(clock, "eviction", (sinceMs) => replica.stallTimeout?.(sinceMs));
    this.#settings = settings;
    this.#budget = budget;
    this.#queue = new EvictionQueue(replica, () => this.#scheduleStep());
    this.#applySettings();
  }

  /** Must be called after the memory settings, `leaderEvicts`, `isCatchingUp` or `wasWithinDefault` have changed. */
  reconfigure(): void {
    this.#applySettings();
    this.#creditBytes = 0;
    this.#backlogBytes = this.isOn ? Math.max(0, this.#overBytes) : 0;
    this.#updatePressure();
    // New writes must not overtake the held ones.
    this.isBehind = this.#held.size > 0;
    if (this.isBehind) this.#clock.nextTurn(() => this.#release());
  }

  /** Whether eviction is enabled and, under a volatile policy, some key has a TTL. */
  get canEvict(): boolean {
    const { store } = this.#replica;
    if (!this.isOn) return false;
    if (store.eviction.policy?.isVolatile !== true) return true;
    for (let db = 0; db < store.settings.databases; db++)
      if ((db === 0 || db !== store.etcdDatabase) && store.keyspace(db).expires > 0) return true;
    return false;
  }

  /**
   * Whether eviction is enabled: maxmemory is set, and both this member and the leader have an evicting
   * policy.
   */
  get isOn(): boolean {
    const { eviction } = this.#replica.store;
    const evicts =
      eviction.policy !== undefined && (this.leaderEvicts === true || this.#leadsWithCurrentPolicy);
    const { maxmemoryBytes, isMaxmemoryDefault } = this.#settings;
    return this.#isOpen && maxmemoryBytes > 0 && evicts && (!isMaxmemoryDefault || this.wasWithinDefault);
  }

  /**
   * Whether this member has an evicting policy but has just started, and does not know yet if the leader
   * evicts. Writes are not rejected with OOM meanwhile, because a full cache is always at its limit.
   */
  get awaitsLeader(): boolean {
    if (this.leaderEvicts !== undefined || this.#replica.store.eviction.policy === undefined) return false;
    if (this.isCatchingUp) return true;
    return this.#leaderKnownMs === undefined || this.#clock.monotonicMs() - this.#leaderKnownMs < policyMsMax;
  }

  /** Whether writes are refused because the data is over the limit and no key can be evicted. */
  get isFull(): boolean {
    const queue = this.#queue;
    const isStuck = (this.#isExhausted && queue.evictingBytes === 0) || queue.outcome === "refused";
    return isStuck && this.#overBytes > 0;
  }

  /**
   * Evicts keys to free memory for a write. Returns false if the data is over the limit and no key can be
   * evicted; the write must then be rejected. `isBounded` means that the write stores no more than its
   * request size.
   */
  admits(requestBytes: number, isBounded: boolean): boolean {
    const bytes = requestBytes + recordOverheadBytes;
    const queue = this.#queue;
    if (!isBounded) this.#growthTicks = growthTicksMax;
    if (bytes > this.#creditBytes || (!isBounded && this.#isFarOver)) {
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
    queue.unmarkedBytes += bytes;
    return true;
  }

  /**
   * Must be called at the end of each request that may have reached `admits`, whether it was submitted, queued or
   * refused. One that `isDelayed` will be admitted again, so its bytes are released. Otherwise its retries would cause
   * markers, and each marker's log entry another retry.
   */
  endRequest(isDelayed: boolean): void {
    if (isDelayed) {
      this.#creditBytes += this.#requestBytes;
      this.#queue.unmarkedBytes = Math.max(0, this.#queue.unmarkedBytes - this.#requestBytes);
    }
    this.#requestBytes = 0;
  }

  /**
   * Called before replies are sent. Starts to evict if a write such as SETBIT has exceeded the limit by
   * storing more than its request size, rather than at the next write or tick.
   */
  beforeReplies(): void {
    if (this.#growthTicks === 0 || this.#isExhausted || this.#queue.evictingBytes > 0 || this.#overBytes <= 0)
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
    if (!this.isBehind && this.#growthTicks > 0 && this.isOn && this.#isFarOver) this.#step(true);
    return this.isBehind;
  }

  /**
   * Whether the build of a search index has to wait until keys are evicted, as writes do. A follower evicts for it only
   * if a query waits, because the leader builds the same index.
   */
  evictsForBuild(isForQuery: boolean): boolean {
    const { availability, leads } = this.#replica;
    const canEvict = this.isOn && this.#queue.outcome === "applied" && availability.writeError === undefined;
    if (!canEvict || !availability.hasLeader || this.#overBytes <= this.#windowBytes || this.isFull)
      return false;
    this.#hasWaitingQuery ||= isForQuery;
    if (isForQuery || leads) this.#scheduleStep();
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
      this.#leaderKnownMs ??= this.#clock.monotonicMs();
    if (!this.#replica.availability.hasData) return;
    const { eviction } = this.#replica.store;
    if (!this.isOn) {
      if (eviction.accesses.kind === undefined) this.#reportTouches();
      return;
    }
    const { status } = this.#replica;
    this.#members = Math.max(1, status?.configuration.members.length ?? 1);
    this.#creditBytes = 0;
    this.#backlogBytes = Math.max(0, Math.min(this.#backlogBytes, this.#overBytes));
    this.#updatePressure();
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
   * Whether this member is the leader and its eviction policy is up to date. A new leader may still have
   * settings to apply from its log, but a single-member cluster has applied them all before it serves.
   */
  get #leadsWithCurrentPolicy(): boolean {
    const replica = this.#replica;
    return replica.leads && (!this.isCatchingUp || replica.status?.configuration.members.length === 1);
  }

  /** The bytes by which the data exceeds maxmemory. */
  get #overBytes(): number {
    return this.#budget.assess().countedBytes - this.#settings.maxmemoryBytes;
  }

  get #windowBytes(): number {
    return (this.#settings.maxmemoryBytes * limits.cacheWritesShare) / Math.max(2, this.#members);
  }

  get #isFarOver(): boolean {
    return this.#overBytes > this.#backlogBytes + this.#windowBytes;
  }

  #updatePressure(): void {
    updatePressure(this.#replica.store.eviction, this.#settings.maxmemoryBytes, this.#budget);
  }

  /** Evicts enough for the writes in flight plus some headroom, and stores the headroom in `#creditBytes`. */
  #evictForWrites(): void {
    this.#trimHistory(this.#budget.reclaim("headroomBytes"));
    const { pendingWriteBytes, evictingBytes } = this.#queue;
    const deficitBytes = this.#overBytes + Math.min(pendingWriteBytes, this.#windowBytes) - evictingBytes;
    const freedBytes = deficitBytes > 0 ? this.#evict(deficitBytes) : 0;
    // While memory is over the limit, new writes may use half of the freed bytes.
    this.#creditBytes = Math.min(Math.max(freedBytes - deficitBytes, freedBytes / 2), this.#windowBytes / 4);
  }

  /**
   * Trims the change history, because evictions and overwrites can fill it faster than the leader's periodic
   * trimming.
   */
  #trimHistory({ overdueBytes }: Assessment): void {
    if (overdueBytes === 0) return;
    for (const compaction of this.#budget.overdueChanges()) this.#queue.compact(compaction);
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
    this.#updatePressure();
    const wanted = Math.min(bytes + this.#windowBytes / 4, this.#windowBytes, stepBytesMax);
    const victims = eviction.choose(wanted, limits.evictedPerCommand, this.#queue.goingKeys);
    for (const each of victims) this.#queue.evict(each, eviction.policy?.isVolatile === true);
    const freedBytes = victims.reduce((sum, each) => sum + each.bytes, 0);
    this.#isExhausted = victims.length === 0 && eviction.isExhausted;
    this.#backlogBytes = Math.max(0, this.#backlogBytes - freedBytes / 2);
    return freedBytes;
  }

  /** Decides whether writes have to wait, counting a write of `nextBytes` that is about to be submitted. */
  #pace(nextBytes: number): void {
    const queue = this.#queue;
    if (queue.unmarkedBytes > this.#windowBytes / 2) queue.report(Buffer.alloc(0));
    const isEvicting = this.#isFarOver && (!this.#isExhausted || queue.isWaiting);
    const isBehind = queue.isFull || queue.pendingWriteBytes + nextBytes > this.#windowBytes || isEvicting;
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
    const deficitBytes = this.#overBytes - queue.evictingBytes - (isResponsible ? 0 : this.#windowBytes);
    const shouldEvict = isResponsible || this.#held.size > 0 || this.#hasWaitingQuery;
    this.#hasWaitingQuery = false;
    if (shouldEvict && deficitBytes > 0 && queue.evictingBytes < this.#windowBytes && !queue.isFull) {
      this.#trimHistory(this.#budget.assess());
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

  #applySettings(): void {
    const { eviction } = this.#replica.store;
    const { maxmemoryPolicy, maxmemorySamples, lfuLogFactor, lfuDecayMinutes } = this.#settings;
    eviction.samples = maxmemorySamples;
    eviction.accesses.isConfigured = true;
    eviction.accesses.logFactor = lfuLogFactor;
    eviction.accesses.decayMinutes = lfuDecayMinutes;
    eviction.setPolicy(maxmemoryPolicy);
  }
}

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
