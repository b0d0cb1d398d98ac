import { simLimits } from "../limits.ts";
import { points } from "./points.ts";
import type { RunResult } from "./run.ts";
import { searchStates } from "./search/states.ts";

/** Aggregates the results of many runs into a report. */
export class Totals {
  seeds = 0;
  failed = 0;
  #simulatedMs = 0;
  #events = 0;
  readonly #known: number[] = [];
  #unknown = 0;
  #refused = 0;
  #undecided = 0;
  #readGroups = 0;
  #sharedReadGroups = 0;
  readonly #faults: Map<string, number> = new Map();
  readonly #reached: Map<string, number> = new Map();
  readonly #expected: readonly string[];

  /** `expected` names the states that a long run must reach. */
  constructor(expected: readonly string[] = pointNames) {
    this.#expected = expected;
  }

  add(result: RunResult): void {
    const { violations, simulatedMs, events, operations, readGroups, undecided, faults, reached } = result;
    this.seeds++;
    if (violations.length > 0) this.failed++;
    this.#simulatedMs += simulatedMs;
    this.#events += events;
    this.#known.push(operations.known);
    this.#unknown += operations.unknown;
    this.#refused += operations.failed;
    this.#undecided += undecided;
    this.#readGroups += readGroups?.all ?? 0;
    this.#sharedReadGroups += readGroups?.shared ?? 0;
    for (const [kind, count] of faults) this.#faults.set(kind, (this.#faults.get(kind) ?? 0) + count);
    for (const [point, count] of reached) this.#reached.set(point, (this.#reached.get(point) ?? 0) + count);
  }

  /** The named states that no run has reached. */
  get neverReached(): string[] {
    return this.#expected.filter((point) => !this.#reached.has(point));
  }

  /** Whether a named state was missed although there were enough runs to reach them all. */
  get hasMissed(): boolean {
    return this.seeds >= simLimits.seedsOfLongRun && this.neverReached.length > 0;
  }

  /** The median number of acknowledged operations per run. */
  get median(): number {
    return this.#known.toSorted((a, b) => a - b)[this.#known.length >> 1] ?? 0;
  }

  report(wallMs: number, cpuMs: number): string {
    const minutes = wallMs / 60_000;
    const hours = this.#simulatedMs / 3_600_000;
    const known = this.#known.reduce((sum, count) => sum + count, 0);
    return [
      `${this.seeds} seeds, ${this.failed} failed: ${hours.toFixed(2)} simulated hours in ${minutes.toFixed(1)} min \
(${(hours / minutes).toFixed(2)} hours and ${(this.seeds / minutes).toFixed(0)} seeds a minute, ${this.#events} events)`,
      `operations: ${known} acknowledged (median ${this.median} a seed), ${this.#unknown} unknown, ${this.#refused} refused; \
${this.#undecided} keys too tangled for the search for an order, judged by replay alone`,
      `load: ${Math.round((known * 1000) / cpuMs)} acknowledged operations per CPU second${this.#readGroupsReport}`,
      `faults: ${[...this.#faults]
        .sort()
        .map(([kind, count]) => `${kind} ${count}`)
        .join(", ")}`,
      this.#reachedReport,
    ].join("\n");
  }

  get #readGroupsReport(): string {
    if (this.#readGroups === 0) return "";
    const percent = Math.round((100 * this.#sharedReadGroups) / this.#readGroups);
    return `; ${percent} % of ${this.#readGroups} read groups had several reads`;
  }

  /** Reports the coverage of named states. With few runs, missing states mean nothing. */
  get #reachedReport(): string {
    const { neverReached } = this;
    const { length } = this.#expected;
    const sum = `reached: ${length - neverReached.length} of ${length} named states`;
    if (neverReached.length === 0) return sum;
    return `${sum}\nnever reached: ${neverReached.join(", ")}`;
  }
}

/** The named states that runs of a single Raft group must reach. */
export const pointNames: readonly string[] = [...Object.values(points), searchStates].flatMap(Object.keys);
