import { limits } from "../../../src/base/limits.ts";
import type { NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

interface Reported {
  readonly term: Term;
  /** By how much the state's wall time is ahead of cluster time. */
  readonly wallAheadMs: number;
  readonly clocks: readonly WallClock[];
}

/** The wall clock of a machine. */
export interface WallClock {
  /** How far the replicated wall time is ahead of this clock. */
  readonly offMs: number;
  /** The time since this clock was last set. */
  readonly stoodMs: number;
}

/** The tolerance for late ticks and fast clocks. */
const earlyMs = limits.wallClockSteadyMs / 3;

/**
 * Part of invariant 12: keys with an absolute expiry time do not follow a wall clock that was only just set,
 * so that briefly wrong clocks do not expire them all. That they eventually follow is checked once all faults
 * are healed.
 */
export class WallTime implements Checker {
  readonly name = "wall-time";
  readonly #violations: Violations = new Violations(this.name);
  readonly #reported: WeakMap<object, Reported> = new WeakMap();

  /** Checks the wall time offset that a leader currently has. */
  reported(process: object, node: NodeId, reported: Reported): void {
    const before = this.#reported.get(process);
    this.#reported.set(process, reported);
    if (before === undefined || before.term !== reported.term || before.wallAheadMs === reported.wallAheadMs)
      return;
    // If no clock matches, the clocks were set again in the meantime.
    const followed = reported.clocks.filter(({ offMs }) => Math.abs(offMs) <= limits.wallClockOffMsMax);
    const stoodMs = Math.max(...followed.map((clock) => clock.stoodMs));
    if (followed.length > 0 && stoodMs < limits.wallClockSteadyMs - earlyMs)
      this.#violations.add(`${node} follows a wall clock ${stoodMs.toFixed(0)} ms after that was set.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
