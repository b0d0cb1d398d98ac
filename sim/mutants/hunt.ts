import type { RunOptions } from "../run/options.ts";
import { SeedPool } from "../run/pool.ts";
import type { RunResult } from "../run/run.ts";
import { knownRuns } from "./known-runs.ts";
import type { Mutant } from "./mutant.ts";
import { Planted } from "./plant.ts";

export interface HuntOptions {
  /** The first seed. */
  readonly first: number;
  /** The number of seeds after which an undetected bug counts as escaped. */
  readonly most: number;
  readonly threads: number;
  readonly run: RunOptions;
}

export interface Catch {
  /** The number of seeds run, including the one that failed. */
  readonly seeds: number;
  /** The checkers that found a violation, in the order of their reports. */
  readonly checkers: readonly string[];
  readonly text: string;
}

/** Runs seeds with the bug planted until one fails. Returns undefined if the bug escaped. */
export async function hunt(
  mutant: Mutant,
  { first, most, threads, run }: HuntOptions,
): Promise<Catch | undefined> {
  using planted = new Planted(mutant);
  const pool = new SeedPool(threads, { script: planted.seedWorker });
  const failures: RunResult[] = [];
  let next = first;
  const work = async (): Promise<void> => {
    while (next < first + most && failures.length === 0) {
      const result = await pool.run(next++, { ...mutant.run, ...run });
      if (result.violations.length > 0) failures.push(result);
    }
  };
  await Promise.all(Array.from({ length: threads }, work));
  await pool.close();
  // Use the lowest failing seed, so that the result does not depend on the number of threads.
  const [found] = failures.sort((a, b) => a.seed - b.seed);
  return found && catchOf(found, first);
}

/** Like `hunt`, for at most `most` seeds of the bug's known run. Returns undefined if it has none. */
export async function huntKnown(mutant: Mutant, most: number): Promise<Catch | undefined> {
  const known = knownRuns[mutant.name];
  if (known === undefined) return undefined;
  const { seed: first, ...run } = known;
  return hunt(mutant, { first, most, threads: 1, run });
}

function catchOf({ seed, violations }: RunResult, first: number): Catch {
  const checkers = [...new Set(violations.map(({ checker }) => checker))];
  return { seeds: seed - first + 1, checkers, text: violations[0]!.text };
}
