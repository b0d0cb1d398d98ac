import type { RunOptions, RunSize } from "./options.ts";
import type { SeedPool } from "./pool.ts";
import type { RunResult } from "./run.ts";
import { runOf } from "./run-of.ts";

/** The dimensions of a run: the drawn values, with any reductions applied. */
type Size = Required<RunSize>;

/** The ways to reduce a run. Each lists its smallest candidates first. */
const ways: readonly ((size: Size) => Partial<Size>[])[] = [
  ({ faults }) => (faults.length > 0 ? [{ faults: [] }] : []),
  ({ seconds }) => (seconds > 1 ? [{ seconds: Math.floor(seconds / 2) }] : []),
  ({ isCalm }) => (isCalm ? [] : [{ isCalm: true }]),
  ({ shards }) => below(shards).flatMap((count) => (count > 1 ? [{ shards: count }] : [])),
  ({ operations }) => below(operations).flatMap((count) => (count > 0 ? [{ operations: count }] : [])),
  ({ learners }) => below(learners).map((count) => ({ learners: count })),
  ({ voters }) => below(voters).flatMap((count) => (count > 0 ? [{ voters: count }] : [])),
  ({ programs }) => below(programs).map((count) => ({ programs: count })),
  ({ applications }) => below(applications).map((count) => ({ applications: count })),
  ({ clients }) => below(clients).flatMap((count) => (count > 0 ? [{ clients: count }] : [])),
  ({ faults }) => faults.map((fault) => ({ faults: faults.filter((other) => other !== fault) })),
  ({ seconds }) => (seconds > 1 ? [{ seconds: seconds - 1 }] : []),
];

function below(count: number): number[] {
  return [...Array(count).keys()];
}

/**
 * Minimizes a failing run by removing time, nodes, clients and kinds of faults for as long as the same
 * checker still fails. A reduced run is a different execution, so it may show another instance of the bug.
 */
export async function shrink(
  pool: SeedPool,
  failure: RunResult,
  options: RunOptions,
  print: (line: string) => void,
): Promise<[RunResult, RunOptions]> {
  const { seed, violations } = failure;
  const { checker } = violations[0]!;
  const drawn = runOf(seed, options).size;
  let best: [RunResult, RunOptions] = [failure, options];
  /** Applies one kind of reduction, if the run still fails with it. */
  const tryReduction = async (way: (typeof ways)[number]): Promise<boolean> => {
    for (const less of way({ ...drawn, ...best[1] })) {
      const candidate = { ...best[1], ...less };
      const result = await pool.run(seed, candidate);
      if (!result.violations.some((violation) => violation.checker === checker)) continue;
      best = [result, candidate];
      print(`smaller: ${JSON.stringify(candidate)}`);
      return true;
    }
    return false;
  };
  for (let isSmaller = true; isSmaller;) {
    isSmaller = false;
    for (const way of ways) while (await tryReduction(way)) isSmaller = true;
  }
  return best;
}
