import { type Checker, type Violation, Violations } from "../checker.ts";

/** The tolerances in docs/operations/cluster.md, "Accuracy", independent of the limits under test. */
export const timeTolerance = {
  /** The fraction by which a duration may differ from true time. */
  slew: 0.1,
  /** How long after a deadline the entry that ends it may be appended. */
  lateMs: 500,
  /** How long a new leader appends nothing while it waits for the clocks of the voters, if those that it knows disagree. */
  clockWaitMs: 1_000,
  /** The time with a leader that may not count after a leader change. */
  lostMs: 1_500,
  /** Clocks and offsets are rounded to whole ms. */
  roundingMs: 3,
} as const;

/** How far the machines' clocks are from true time. Cluster time cannot be more accurate than these clocks. */
export interface ClockErrors {
  /** The lowest and highest speed that any clock has had, where true time has 1. */
  readonly rateMin: number;
  readonly rateMax: number;
  /** The total time for which clocks have been stopped. */
  readonly stoppedMs: number;
  /** Bounds of what any wall clock would show now, had it not been set since some earlier moment. */
  readonly wallMinMs: number;
  readonly wallMaxMs: number;
}

/** A reading of a leader that has applied the entries of earlier terms. */
export interface TimeSample {
  readonly node: string;
  readonly term: number;
  readonly trueMs: number;
  /** The cluster time at which a command would be executed now. */
  readonly timeMs: number;
  /** The cluster time of the applied state. Every earlier deadline has passed. */
  readonly appliedMs: number;
  readonly wallAheadMs: number;
  /** False in engine version 1, whose log has no entry for the offset to wall time. */
  readonly canLogDowntime: boolean;
  /** The cluster time at which the next TTL, lease, session or timeout of a blocked command ends. */
  readonly deadlineMs: number;
  readonly hasTtls: boolean;
  readonly isSoleVoter: boolean;
  /** For how long the leader has been able to write without interruption. */
  readonly servingMs: number;
  /** Whether the leader has applied its whole log, so that neither a disk nor the network delays anything. */
  readonly isIdle: boolean;
  readonly clocks: ClockErrors;
}

/**
 * Invariant 32: deadlines in one Raft group pass on time by the simulator's true clock. The checkers of
 * invariant 12 prove that everything ends at its deadline in cluster time. This checker treats each sample as the
 * start of a TTL of any length, and so compares cluster time with true time.
 */
export class TrueTime implements Checker {
  readonly name = "true-time";
  readonly #violations: Violations = new Violations(this.name);
  readonly #brokenRules: Set<string> = new Set();
  #term = 0;
  /** The last term whose leader has counted a downtime. It may have no sample. */
  #downtimeTerm = 0;
  /** The value of `#fastestSince` at the start of this term. */
  #fastestBeforeTerm: TimeSample | undefined;
  /** The true time until which the leader of this term may leave deadlines unprocessed. */
  #waitsUntilMs = 0;
  /** The samples since which cluster time has been slowest in this term, and fastest in all terms. */
  #slowestSince: TimeSample | undefined;
  #fastestSince: TimeSample | undefined;
  /** The samples of this term whose time no applied entry has reached. No TTL can have begun at them yet. */
  #unlogged: TimeSample[] = [];
  /** The last sample at which a TTL was running and the leader had nothing left to log. */
  #lastWithTtls: TimeSample | undefined;

  sampled(sample: TimeSample): void {
    if (this.#isOutdated(sample.term)) return;
    if (sample.term > this.#term) this.#beginTerm(sample);
    this.#checkNotEarly(sample);
    this.#checkNotLate(sample);
    this.#checkAbsolute(sample);
  }

  /**
   * Records that the leader of `term` has added a downtime of all members to cluster time. No TTL begins in a term
   * before that. The voters measure a downtime with their wall clocks, which may be wrong.
   */
  countedDowntime(term: number, clocks: ClockErrors): void {
    if (this.#isOutdated(term)) return;
    this.#downtimeTerm = term;
    this.#unlogged = [];
    if (!areSynchronized(clocks)) this.#fastestSince = undefined;
    else if (term === this.#term) this.#fastestSince = this.#fastestBeforeTerm;
  }

  #isOutdated(term: number): boolean {
    return term < Math.max(this.#term, this.#downtimeTerm);
  }

  #beginTerm(sample: TimeSample): void {
    this.#term = sample.term;
    this.#waitsUntilMs = areSynchronized(sample.clocks)
      ? 0
      : sample.trueMs + timeTolerance.clockWaitMs + timeTolerance.lateMs;
    this.#slowestSince = undefined;
    this.#unlogged = [];
    // A sole voter measures its downtime with its wall clock, which may be wrong.
    if (sample.isSoleVoter && !areSynchronized(sample.clocks)) {
      this.#fastestSince = undefined;
      this.#lastWithTtls = undefined;
    }
    this.#fastestBeforeTerm = this.#fastestSince;
    const lostMs = (this.#lastWithTtls?.timeMs ?? 0) - sample.timeMs;
    if (lostMs > timeTolerance.lostMs) this.#report(sample, "extends running TTLs", lostMs);
  }

  #checkNotEarly(sample: TimeSample): void {
    const { rateMax, stoppedMs } = sample.clocks;
    const earlyMs = (since: TimeSample = sample): number =>
      sample.timeMs - since.timeMs - (sample.trueMs - since.trueMs) * rateMax * (1 + timeTolerance.slew);
    this.#unlogged.push(sample);
    while (this.#unlogged.length > 0 && this.#unlogged[0]!.timeMs <= sample.appliedMs) {
      const logged = this.#unlogged.shift()!;
      if (this.#fastestSince === undefined || earlyMs(logged) > earlyMs(this.#fastestSince))
        this.#fastestSince = logged;
    }
    // Cluster time also slews during the sleep that it adds after a machine wakes up.
    const excessMs = earlyMs(this.#fastestSince) - stoppedMs * rateMax * (1 + timeTolerance.slew);
    if (excessMs > timeTolerance.roundingMs) this.#report(sample, "shortens running TTLs", excessMs);
  }

  #checkNotLate(sample: TimeSample): void {
    const { timeMs, deadlineMs, clocks } = sample;
    const since = this.#slowestSince ?? sample;
    const passedMs = sample.trueMs - since.trueMs - (clocks.stoppedMs - since.clocks.stoppedMs);
    const lateMs = passedMs * clocks.rateMin * (1 - timeTolerance.slew) - (timeMs - since.timeMs);
    if (lateMs <= 0) this.#slowestSince = sample;
    else if (lateMs > timeTolerance.roundingMs) this.#report(sample, "delays all deadlines", lateMs);
    if (!sample.isIdle || sample.servingMs < timeTolerance.lateMs) return;
    if (sample.hasTtls) this.#lastWithTtls = sample;
    if (sample.trueMs < this.#waitsUntilMs) return;
    if (deadlineMs > sample.appliedMs && timeMs - deadlineMs > timeTolerance.lateMs)
      this.#report(sample, "has missed a deadline", timeMs - deadlineMs);
  }

  #checkAbsolute(sample: TimeSample): void {
    const { clocks } = sample;
    const wallMs = sample.timeMs + sample.wallAheadMs;
    const earlyMs = wallMs - clocks.wallMaxMs - clocks.stoppedMs * clocks.rateMax;
    if (earlyMs > timeTolerance.roundingMs) this.#report(sample, "advances absolute expiry times", earlyMs);
    const isSettled = sample.canLogDowntime && sample.isIdle && sample.servingMs > timeTolerance.lateMs;
    const lateMs = clocks.wallMinMs - wallMs;
    if (isSettled && areSynchronized(clocks) && lateMs > timeTolerance.lateMs)
      this.#report(sample, "delays absolute expiry times", lateMs);
  }

  /** Reports only the first violation of each rule, since the following samples repeat it. */
  #report({ node, term, trueMs }: TimeSample, rule: string, byMs: number): void {
    if (this.#brokenRules.has(rule)) return;
    this.#brokenRules.add(rule);
    this.#violations.add(
      `At ${trueMs.toFixed(0)} ms, ${node}, which leads term ${term}, ${rule} by ${byMs.toFixed(0)} ms.`,
    );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}

function areSynchronized({ wallMinMs, wallMaxMs }: ClockErrors): boolean {
  return wallMaxMs - wallMinMs <= timeTolerance.roundingMs;
}
