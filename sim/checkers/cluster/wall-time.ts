import { limits } from "../../../src/base/limits.ts";
import type { NodeId } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** The wall clock of a machine. */
export interface WallClock {
  /** How far the wall time of the entry is ahead of this clock. */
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

  /**
   * Checks a wall time entry at the moment when a leader appends it. By the time it is applied, the clocks may
   * have been set again, and another member may lead.
   */
  appended(node: NodeId, clocks: readonly WallClock[]): void {
    // If no clock matches, the followed clock was set again after its last report.
    const followed = clocks.filter(({ offMs }) => Math.abs(offMs) <= limits.wallClockOffMsMax);
    const stoodMs = Math.max(...followed.map((clock) => clock.stoodMs));
    if (followed.length > 0 && stoodMs < limits.wallClockSteadyMs - earlyMs)
      this.#violations.add(`${node} follows a wall clock ${stoodMs.toFixed(0)} ms after that was set.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
