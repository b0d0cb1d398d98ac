import { controlEvents } from "../shards/control/run.ts";
import { aimedFaultNames } from "../shards/faults.ts";
import { argumentsOf, isSharded, type RunOptions } from "./options.ts";
import { SeedPool } from "./pool.ts";
import type { RunResult } from "./run.ts";
import { shrink } from "./shrink.ts";
import { Totals } from "./totals.ts";

export interface SeedsOptions {
  readonly first: number;
  /** The number of seeds. Infinity runs seeds until the time is up. */
  readonly count: number;
  readonly minutes: number;
  readonly threads: number;
  /** The real time after which a seed counts as stuck. */
  readonly timeoutMs: number;
  readonly shrinks: boolean;
  readonly run: RunOptions;
  readonly print: (line: string) => void;
}

/** Lines of a failing seed's trace that are shown. */
const tailLines = 60;
const progressEveryMs = 10_000;

/** Runs seeds on several threads and prints the results. Resolves to true if all passed. */
export async function runSeeds(options: SeedsOptions): Promise<boolean> {
  const { first, count, minutes, threads, timeoutMs, print } = options;
  const startMs = performance.now();
  const untilMs = startMs + minutes * 60_000;
  const pool = new SeedPool(threads, { timeoutMs });
  const totals = new Totals(
    options.run.operations
      ? controlEvents
      : options.run.stalls || options.run.failovers || options.run.commands
        ? []
        : isSharded(options.run)
          ? aimedFaultNames
          : undefined,
  );
  const failures: RunResult[] = [];
  let next = first;
  let reportedMs = startMs;
  const work = async (): Promise<void> => {
    while (next < first + count && performance.now() < untilMs) {
      const result = await pool.run(next++, options.run);
      totals.add(result);
      if (result.violations.length > 0) {
        failures.push(result);
        print(describeFailure(result, options.run));
      }
      if (performance.now() < reportedMs + progressEveryMs) continue;
      reportedMs = performance.now();
      print(`… seed ${next - 1}: ${totals.seeds} run, ${totals.failed} failed`);
    }
  };
  await Promise.all(Array.from({ length: threads }, work));
  if (options.shrinks && failures[0] !== undefined)
    print(describeFailure(...(await shrink(pool, failures[0], options.run, print))));
  await pool.close();
  const { user, system } = process.cpuUsage();
  print(totals.report(performance.now() - startMs, (user + system) / 1000));
  print(`${totals.seeds - totals.failed} passed, ${totals.failed} failed`);
  // Restricted runs reach fewer named states, so only unrestricted ones must reach them all.
  const isWhole = Object.keys(options.run).every((option) => option === "shards");
  return totals.failed === 0 && !(isWhole && totals.hasMissed);
}

/**
 * Describes a failure: the violations, the run's parameters, the end of the trace, and the command that
 * reproduces it.
 */
export function describeFailure(result: RunResult, options: RunOptions): string {
  const { seed, violations, description, traceLines } = result;
  return [
    `\nSeed ${seed} fails:`,
    ...violations.slice(0, 5).map(({ checker, text }) => `  ${checker}: ${text.replaceAll("\n", "\n    ")}`),
    ...(violations.length > 5 ? [`  … and ${violations.length - 5} more`] : []),
    `  Drawn: ${description}`,
    `  The end of its trace (${result.traceHash}):`,
    ...traceLines.slice(-tailLines),
    `Repeat it: npm run sim -- --seed ${seed} ${argumentsOf(options)}`.trimEnd(),
  ].join("\n");
}
