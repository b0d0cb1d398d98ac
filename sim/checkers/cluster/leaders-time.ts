import { limits } from "../../../src/base/limits.ts";
import type { NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

interface Reported {
  readonly term: Term;
  readonly timeMs: number;
  /** The machine's uptime including sleep, and how much of it was sleep. */
  readonly upMs: number;
  readonly sleptMs: number;
  /** The cluster time of the applied state, and whether entries of earlier terms remain to be applied. */
  readonly appliedMs: number;
  readonly isCatchingUp: boolean;
  /** The downtime of all members that the leader has added in this term, which `TrueTime` checks. */
  readonly downtimeMs?: number;
}

/**
 * Cluster time slews towards wall time by at most a tenth of the elapsed time. Both readings are rounded to
 * whole ms.
 */
const slew = 0.1;
const roundingMs = 2;
/**
 * A node detects that its machine slept once it has run for a millisecond afterwards: see
 * platform/steady-time.ts.
 */
const noticeMs = 2;

/**
 * Part of invariant 12: under one leader, cluster time never goes backwards. It follows the leader's
 * monotonic clock to within a tenth, and keeps advancing while the machine sleeps. A jump of the wall clock
 * therefore neither expires keys early nor keeps them alive.
 */
export class LeadersTime implements Checker {
  readonly name = "leaders-time";
  readonly #violations: Violations = new Violations(this.name);
  readonly #reported: WeakMap<object, Reported> = new WeakMap();
  /** The first time that each process sent after the latest sleep that it had not yet detected. */
  readonly #afterSleep: WeakMap<object, Reported> = new WeakMap();

  /** Checks a cluster time that a leader sends to the other members. */
  reported(process: object, node: NodeId, reported: Reported): void {
    const before = this.#reported.get(process);
    this.#reported.set(process, reported);
    if (before === undefined || before.term !== reported.term) return;
    const passedMs = reported.upMs - before.upMs;
    // An entry of an earlier term can be ahead of a new leader, which then continues from the time of that entry.
    const timeMs = reported.timeMs - (reported.downtimeMs ?? 0) + (before.downtimeMs ?? 0);
    const inheritedMs = before.isCatchingUp ? Math.min(reported.appliedMs, timeMs - passedMs) : 0;
    const wentMs = timeMs - Math.max(before.timeMs, inheritedMs);
    // Short sleeps are detected together once their sum exceeds the threshold, and the last of them is at
    // most that long too.
    const unnoticedMs = reported.sleptMs === 0 ? 0 : 2 * limits.sleepMsMin;
    const excessMs = Math.abs(wentMs - passedMs) - passedMs * slew - roundingMs;
    if (
      wentMs >= 0 &&
      excessMs > 0 &&
      reported.sleptMs > before.sleptMs &&
      this.#hasJustWoken(process, reported)
    ) {
      // Check again with the leader's next message.
      this.#reported.set(process, before);
    } else if (wentMs < 0 || excessMs > unnoticedMs) {
      this.#violations.add(
        `${node}, which leads term ${reported.term}, lets ${wentMs} ms pass in ${passedMs.toFixed(1)} ms of its clock.`,
      );
    }
  }

  #hasJustWoken(process: object, reported: Reported): boolean {
    const first = this.#afterSleep.get(process);
    if (first !== undefined && reported.sleptMs - first.sleptMs < roundingMs)
      return reported.upMs - first.upMs < noticeMs;
    this.#afterSleep.set(process, reported);
    return true;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
