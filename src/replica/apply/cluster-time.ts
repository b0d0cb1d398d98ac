import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { rulesAt } from "../../engine/version.ts";
import type { Clock } from "../../platform/clock.ts";
import type { NodeId, Term } from "../../raft/types.ts";
import { sleepMsMax } from "../tick.ts";

/** A longer time between two ticks means that the node was blocked, and could not observe any clock. */
const tickGapMsMax = 2 * sleepMsMax;
/** The fraction by which the speeds of two working clocks can differ: NTP adjusts each by up to 500 ppm. */
const driftMax = 0.001;
/** The longest that a new leader delays writes to learn the voters' clocks, which arrive with heartbeat replies. */
const clockWaitMsMax = 1_000;
/** The same once a majority has reported clocks that disagree. The remaining voters may be down. */
const minorityWaitMsMax = 250;

interface TimeState extends Pick<Engine, "version" | "wallAheadMs"> {
  readonly settings?: { readonly advancedMs: number };
}

/**
 * Estimates cluster time, the timestamp in log entries. It advances with the leader's monotonic clock and
 * never goes back, so a system clock jump neither expires all keys nor keeps them from expiring.
 *
 * The engine's state contains the offset between wall time and cluster time. While the leader's wall clock
 * agrees with that offset to within a second, cluster time slews until they match. A larger difference means
 * that a wall clock was stepped. Cluster time then continues unchanged, and an entry corrects the offset once
 * wall time has been steady for a few seconds.
 *
 * Wall time is the leader's clock, unless that is more than a second from the median of the voters' clocks.
 * So the state never follows a single wrong clock. Examples, as offsets from cluster time:
 *
 *     offset in the state   0 h                 median
 *     voters' clocks        1 h   0 h   0 h      0 h     one is wrong: no change
 *     voters' clocks        1 h   1 h   0 h      1 h     most were stepped: the offset is corrected
 *     voters' clocks        1 h   0 h   (0 h)    0 h     two voters: the state's offset breaks the tie
 *
 * In engine version 1 (the oldest rules for applying log entries) the offset is always 0, and cluster time
 * slews toward wall time however far off it is.
 *
 * A follower uses the highest time that its latest leader has sent it, plus the monotonic time since then. It
 * ignores its own wall clock, which may be far off, even at the moment when it becomes leader. After a restart,
 * it continues from the last time in its log. Cluster time then lacks the downtime, which the next leader adds
 * before its first write, as far as a majority of the wall clocks shows it.
 *
 * The time that KVORUM ADVANCE has added counts as part of every wall clock, so it does not look like a step.
 */
export class ClusterTime {
  readonly #clock: Clock;
  readonly #engine: TimeState;
  #leads: boolean;
  /** Estimated cluster time at the monotonic time `#monotonicMs`. */
  #timeMs: number;
  #monotonicMs: number;
  /** The highest cluster time of an applied entry, or from the leader of `#leaderTerm`. */
  #knownMs = 0;
  #leaderTerm: Term = 0;
  /**
   * The offset from cluster time to the wall clock, observed after the wall clock jumped. It has been observed
   * to be steady for `#steadyMs`, which is undefined if there is no jump.
   */
  #steppedOffsetMs = 0;
  #steadyMs: number | undefined;
  /** The monotonic time at which that offset was last observed. */
  #observedAtMs = 0;
  /** How far this leader's wall clock is ahead of the voters' median; 0 if it is within tolerance. */
  #clockErrorMs = 0;
  /** What each other member's wall clock showed at a monotonic time, as reported to this leader. */
  readonly #otherClocks = new Map<NodeId, { readonly wallMs: number; readonly atMs: number }>();
  /** When this node became the leader, in monotonic ms. */
  #electedMs = 0;
  /** Whether `downtimeLogged` has been called since then, and the offset that it awaits in the engine's state. */
  #isDowntimeLogged: boolean;
  #pendingAheadMs: number | undefined;
  /** Cluster time may lack downtime until an entry with a later time than this is applied; undefined once one is. */
  #doubtfulUntilMs: number | undefined;
  /** The downtime that this leader has added to cluster time. */
  countedMs = 0;
  /** The value of `#advancedMs` at the last estimate. */
  #seenAdvancedMs = 0;

  /** Starts from this machine's wall clock. */
  constructor(clock: Clock, engine: TimeState, leads: boolean) {
    this.#clock = clock;
    this.#engine = engine;
    this.#leads = leads;
    this.#isDowntimeLogged = leads;
    this.#timeMs = clock.wallMs();
    this.#monotonicMs = clock.monotonicMs();
  }

  /** Returns the current cluster time, in whole ms since 1970. */
  estimate(): number {
    const monotonicMs = this.#clock.monotonicMs();
    const passedMs = Math.max(0, monotonicMs - this.#monotonicMs);
    const jumpMs = Math.max(0, this.#advancedMs() - this.#seenAdvancedMs);
    this.#seenAdvancedMs += jumpMs;
    if (!this.#leads) return Math.floor(this.#timeMs + passedMs);
    const aheadMs = this.#timeMs + passedMs;
    const offMs = this.#wallMs() - this.#clockErrorMs - this.#engine.wallAheadMs - aheadMs;
    if (this.#pendingAheadMs === this.#engine.wallAheadMs) this.#pendingAheadMs = undefined;
    const isFarOff = Math.abs(offMs) > limits.wallClockOffMsMax;
    if (isFarOff) reached("wall-clock-far-off");
    // Slewing while the offset is about to change would correct the same difference twice.
    const awaitsOffset = isFarOff || this.#pendingAheadMs !== undefined;
    const hasOffset = rulesAt(this.#engine.version).calendarDeadlines;
    // A new leader may not yet have applied the entries that set the offset, or even the engine version.
    const maySlew = this.#isDowntimeLogged && !(awaitsOffset && hasOffset);
    const maxSlewMs = maySlew ? passedMs * limits.clusterTimeSlew : 0;
    // The wall clock has a resolution of 1 ms, so cluster time agrees with it while both show the same
    // millisecond.
    const missingMs = offMs > 0 ? offMs : Math.min(0, offMs + 0.999);
    this.#timeMs = aheadMs + Math.max(-maxSlewMs, Math.min(maxSlewMs + jumpMs, missingMs));
    this.#monotonicMs = monotonicMs;
    return Math.floor(this.#timeMs);
  }

  /**
   * Returns the time that cluster time has missed before this node became the leader: 0 if there is none to log,
   * or undefined while more voters must report their clocks. The entries of earlier terms must be applied.
   *
   * A difference to wall time counts as downtime unless this node's clock was just set while it ran. Above a second, a
   * majority of the clocks must show it. All other differences are left to `correctedWallAheadMs`.
   */
  downtimeMs(otherVoters: readonly NodeId[]): number | undefined {
    const { version, wallAheadMs } = this.#engine;
    if (!this.#leads) return undefined;
    if (!rulesAt(version).calendarDeadlines) return 0;
    this.estimate();
    const stableMs = this.#monotonicMs - this.#clockMovedMs;
    const hasRestarted = this.#leaderTerm === 0;
    if (stableMs < limits.wallClockSteadyMs && !this.#isStarting) return 0;
    const ownMs = this.#wallMs() - this.#timeMs - wallAheadMs;
    // Small differences are rounding errors, or the usual skew between this clock and the previous leader's.
    const significant = (ms: number): number =>
      ms > (hasRestarted ? 2 : limits.wallClockUnsteadyMs) ? Math.floor(ms) : 0;
    if (areClose(ownMs, 0)) return significant(ownMs);
    const others = otherVoters.flatMap((id) => this.#aheadMsOf(id) ?? []).map((ms) => ms - wallAheadMs);
    const all = [ownMs, ...others];
    const isMajority = ({ length }: readonly number[]): boolean => 2 * length > otherVoters.length + 1;
    // Another member's clock may have just been set, so only a restart justifies overruling this node's clock.
    const agreedMs = (hasRestarted ? all : [ownMs]).find((ms) =>
      isMajority(all.filter((other) => areClose(ms, other))),
    );
    if (agreedMs !== undefined) return significant(agreedMs);
    const isRefuted = others.length === otherVoters.length || others.some((ms) => areClose(ms, 0));
    const waitMsMax = isMajority(all) ? minorityWaitMsMax : clockWaitMsMax;
    if (!isRefuted && this.#monotonicMs - this.#electedMs <= waitMsMax) return undefined;
    // The clocks disagree, but a majority of them shows at least this much.
    const leastMs = all.sort((a, b) => b - a)[(otherVoters.length + 1) >> 1] ?? 0;
    return hasRestarted && leastMs > limits.wallClockOffMsMax ? Math.floor(leastMs) : 0;
  }

  /**
   * Advances cluster time by a result of `downtimeMs`, so that TTLs count it, and returns true. Returns false if it may
   * be no more than the skew between clocks, or a step of this node's clock, which only change the offset.
   */
  countDowntime(downtimeMs: number): boolean {
    const mayBeStep = !this.#isStarting && Number.isFinite(this.#clockMovedMs);
    if (downtimeMs <= limits.wallClockOffMsMax || mayBeStep) return false;
    reached("downtime-counted");
    this.#resetTo(this.#timeMs + downtimeMs);
    this.countedMs += downtimeMs;
    return true;
  }

  /**
   * Returns the time at which a read checks TTLs, for an estimate of cluster time. Until the downtime is in the log, only
   * this node's wall clock can show it. A wrong clock then hides keys from reads, but deletes nothing.
   */
  readTimeOf(estimateMs: number): number {
    if (this.#doubtfulUntilMs === undefined) return estimateMs;
    const wallMs = Math.floor(this.#wallMs() - this.#engine.wallAheadMs);
    return wallMs - estimateMs > limits.wallClockOffMsMax ? wallMs : estimateMs;
  }

  /** Records that the result of `downtimeMs` is in the log, as the offset `wallAheadMs` unless it was 0. */
  downtimeLogged(wallAheadMs?: number): void {
    this.#isDowntimeLogged = true;
    this.#pendingAheadMs = wallAheadMs;
  }

  /**
   * Returns the new offset between wall time and cluster time if the wall clock was stepped and has since
   * been steady long enough; otherwise undefined. A leader calls this at each tick.
   */
  correctedWallAheadMs(otherVoters: readonly NodeId[]): number | undefined {
    const { version, wallAheadMs } = this.#engine;
    if (!this.#leads || !rulesAt(version).calendarDeadlines) return undefined;
    this.estimate();
    if (this.#pendingAheadMs !== undefined) return undefined;
    const ownAheadMs = this.#wallMs() - this.#timeMs;
    const medianMs = this.#medianAheadMs(ownAheadMs, otherVoters);
    const isWrong = Math.abs(ownAheadMs - medianMs) > limits.wallClockOffMsMax;
    this.#clockErrorMs = isWrong ? ownAheadMs - medianMs : 0;
    const aheadMs = ownAheadMs - this.#clockErrorMs;
    if (Math.abs(aheadMs - wallAheadMs) <= limits.wallClockOffMsMax) {
      this.#steadyMs = undefined;
      return undefined;
    }
    const isSteady = Math.abs(aheadMs - this.#steppedOffsetMs) <= limits.wallClockUnsteadyMs;
    if (!isSteady || this.#steadyMs === undefined) {
      this.#steppedOffsetMs = aheadMs;
      this.#steadyMs = 0;
    } else this.#steadyMs += Math.min(this.#monotonicMs - this.#observedAtMs, tickGapMsMax);
    this.#observedAtMs = this.#monotonicMs;
    return this.#steadyMs >= limits.wallClockSteadyMs ? Math.round(aheadMs) : undefined;
  }

  /**
   * Returns the median offset of the voters' wall clocks. Voters that have not reported theirs count as
   * correct.
   */
  #medianAheadMs(ownAheadMs: number, otherVoters: readonly NodeId[]): number {
    if (otherVoters.length === 0) return ownAheadMs;
    const { wallAheadMs } = this.#engine;
    const all = otherVoters.map((id) => this.#aheadMsOf(id) ?? wallAheadMs);
    all.push(ownAheadMs);
    if (all.length % 2 === 0) all.push(wallAheadMs);
    return all.sort((a, b) => a - b)[(all.length - 1) / 2]!;
  }

  /** Returns the offset from cluster time to another member's wall clock, if that member has reported it. */
  #aheadMsOf(id: NodeId): number | undefined {
    const other = this.#otherClocks.get(id);
    return other && other.wallMs + this.#advancedMs() + (this.#monotonicMs - other.atMs) - this.#timeMs;
  }

  /**
   * Records another member's wall clock, if this node is the leader. Message delay makes a clock appear slow,
   * so if two readings differ by at most a second, the higher one is kept.
   */
  recordWallTime(from: NodeId, wallMs: number): void {
    if (!this.#leads) return;
    const atMs = this.#clock.monotonicMs();
    const before = this.#otherClocks.get(from);
    const delayMs = before === undefined ? 0 : before.wallMs + (atMs - before.atMs) * (1 - driftMax) - wallMs;
    if (delayMs <= 0 || delayMs > limits.wallClockOffMsMax) this.#otherClocks.set(from, { wallMs, atMs });
  }

  /** How far this node's wall clock is ahead of the wall time that the cluster uses. */
  get clockOffsetMs(): number {
    return this.#wallMs() - this.estimate() - this.#engine.wallAheadMs;
  }

  /** The highest cluster time that the latest leader has sent to this node, or that an applied entry had. */
  get knownMs(): number {
    return this.#knownMs;
  }

  /** Sets whether this node is the leader, which defines cluster time. */
  set leads(leads: boolean) {
    if (leads === this.#leads) return;
    this.#resetTo(this.estimate());
    this.#leads = leads;
    this.#steadyMs = undefined;
    this.#clockErrorMs = 0;
    this.#otherClocks.clear();
    this.#electedMs = this.#monotonicMs;
    this.countedMs = 0;
    if (leads) this.#doubtfulUntilMs &&= this.#timeMs;
    this.#isDowntimeLogged = false;
    this.#pendingAheadMs = undefined;
  }

  /**
   * Adopts the time of the leader of `term`. A follower steps back to it if its clock ran too fast, or if it has
   * counted the downtime of a new leader.
   */
  adoptLeaderTime(timeMs: number, term: Term = 0): void {
    if (this.#leads || (term === this.#leaderTerm && timeMs <= this.#knownMs)) return;
    const behindMs = this.estimate() - timeMs;
    if (behindMs > 0) reached("clock-ahead-of-leader");
    const isDoubtful = this.#doubtfulUntilMs !== undefined || behindMs > limits.wallClockOffMsMax;
    if (term !== this.#leaderTerm && isDoubtful) this.#doubtfulUntilMs = timeMs;
    this.#leaderTerm = term;
    this.#knownMs = timeMs;
    this.#resetTo(timeMs);
  }

  /** Advances the estimate to the time of an applied entry, if that is later. */
  notBefore(timeMs: number): void {
    if (timeMs > (this.#doubtfulUntilMs ?? timeMs)) this.#doubtfulUntilMs = undefined;
    this.#knownMs = Math.max(this.#knownMs, timeMs);
    // The first comparison usually saves reading the clocks.
    if (timeMs <= this.#timeMs || timeMs <= this.estimate()) return;
    reached("clock-behind-entries");
    this.#resetTo(timeMs);
  }

  /**
   * Initializes the estimate after a sole voter restarts, because only the wall clock shows how long it was
   * down. `timeMs`, the time of the recovered state, is the lower bound.
   */
  resume(timeMs: number): void {
    this.#resetTo(this.#wallMs() - this.#engine.wallAheadMs);
    this.notBefore(timeMs);
  }

  /** Initializes the estimate after a member with other voters restarts. `timeMs` is the last time in its log. */
  continueFrom(timeMs: number): void {
    this.adoptLeaderTime(timeMs);
    this.#doubtfulUntilMs = Number.POSITIVE_INFINITY;
  }

  /** Whether this member has had no cluster time but that of its log since it started. */
  get #isStarting(): boolean {
    return this.#leaderTerm === 0 && this.#doubtfulUntilMs !== undefined;
  }

  /** The monotonic time at which the wall clock was last set, or -Infinity if it has not been. */
  get #clockMovedMs(): number {
    return this.#clock.movedMs ?? Number.NEGATIVE_INFINITY;
  }

  #advancedMs(): number {
    return this.#engine.settings?.advancedMs ?? 0;
  }

  #wallMs(): number {
    return this.#clock.wallMs() + this.#advancedMs();
  }

  #resetTo(timeMs: number): void {
    this.#timeMs = timeMs;
    this.#monotonicMs = this.#clock.monotonicMs();
  }
}

function areClose(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= limits.wallClockOffMsMax;
}
