import type { Violation } from "../checkers/checker.ts";
import { isUndecided } from "../checkers/linearizability/index.ts";
import { simLimits } from "../limits.ts";
import type { RunOptions } from "../run/options.ts";
import { SeedPool } from "../run/pool.ts";
import type { RunResult } from "../run/run.ts";
import { unfinished } from "../run/seed-thread.ts";
import { isOutdatedPatch, type Patch } from "./mutant.ts";
import { Planted } from "./plant.ts";

/** The result of a search. `schedule` is the last one that was tried. */
export type Outcome =
  | { readonly verdict: "escaped"; readonly schedule: number }
  | {
      readonly verdict: "caught" | "unfinished" | "outdated patch" | "control failed";
      readonly schedule: number;
      readonly violation: Violation;
    };

/** Searches for planted bugs with the simulator. */
export class Hunter implements AsyncDisposable {
  readonly #planted: Planted;
  readonly #pool: SeedPool;
  /** Bugs with the same options and schedule share a control run. */
  readonly #controls: Map<string, Promise<RunResult>> = new Map();

  constructor(patches: readonly Patch[], threads = 1, timeoutMs: number = simLimits.seedMsMax) {
    this.#planted = new Planted(patches);
    this.#pool = new SeedPool(threads, { script: this.#planted.seedWorker, timeoutMs });
  }

  /**
   * Runs up to `count` schedules with a bug, until one has a violation. That is a catch only if the control run,
   * which differs only in lacking the bug, has none. A real-time timeout, a dead thread or an undecided
   * check is never a catch.
   */
  async hunt(bug: string, options: RunOptions, first: number, count: number): Promise<Outcome> {
    for (let schedule = first; schedule < first + count; schedule++) {
      const { violations, traceHash } = await this.#pool.run(schedule, { ...options, bug, failsFast: true });
      const [violation] = violations;
      if (violation === undefined) continue;
      if (traceHash === unfinished || isUndecided(violation))
        return { verdict: "unfinished", schedule, violation };
      if (isOutdatedPatch(violation.text)) return { verdict: "outdated patch", schedule, violation };
      const [withoutBug] = (await this.#control(schedule, options)).violations;
      return withoutBug === undefined
        ? { verdict: "caught", schedule, violation }
        : { verdict: "control failed", schedule, violation: withoutBug };
    }
    return { verdict: "escaped", schedule: first + count - 1 };
  }

  /** Runs a schedule without a bug. */
  run(schedule: number, options: RunOptions): Promise<RunResult> {
    return this.#pool.run(schedule, { ...options, failsFast: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#pool.close();
    this.#planted[Symbol.dispose]();
  }

  #control(schedule: number, options: RunOptions): Promise<RunResult> {
    const key = JSON.stringify([schedule, options]);
    if (!this.#controls.has(key)) this.#controls.set(key, this.run(schedule, options));
    return this.#controls.get(key)!;
  }
}

/** The maximum length of a checker's message in the description of a catch. */
const lineMax = 200;

/** Describes a catch in one line, and any other outcome in full. */
export function describeOutcome(outcome: Outcome): string {
  if (outcome.verdict === "escaped") return `escaped up to schedule ${outcome.schedule}`;
  const { verdict, schedule, violation } = outcome;
  const text = verdict === "caught" ? violation.text.split("\n")[0]!.slice(0, lineMax) : violation.text;
  return `${verdict} in schedule ${schedule}, ${violation.checker}: ${text}`;
}
