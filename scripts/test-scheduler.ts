import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Usage } from "./test-durations.ts";

/** A process that mostly waits still needs memory, and CPU time in bursts. */
const weightMin = 0.4;
const idleSampleMs = 500;

/** Returns how many of a machine's `cores` are reserved while a job runs. */
export function weightOf(job: Usage, cores: number): number {
  return Math.min(cores, Math.max(weightMin, job.cores));
}

/** The order of jobs that leaves no CPU idle at the end. */
export function longestFirst(a: Usage, b: Usage): number {
  return b.seconds - a.seconds;
}

/**
 * Runs jobs concurrently, while their weights add up to at most `cores`. The first job that fits starts next.
 *
 * A job keeps a slow or shared machine busier than its weight says. More jobs than cores therefore run only if
 * `hasRoom` confirms it.
 */
export async function runWithinCores<Job extends Usage>(
  jobs: readonly Job[],
  cores: number,
  run: (job: Job) => Promise<void>,
  hasRoom: () => Promise<boolean> = hasIdleCpus,
): Promise<void> {
  const waiting = [...jobs];
  const running = new Map<Job, Promise<void>>();
  while (waiting.length + running.size > 0) {
    const used = [...running.keys()].reduce((sum, job) => sum + weightOf(job, cores), 0);
    const next = waiting.findIndex((job) => used + weightOf(job, cores) <= cores);
    if (next < 0) await Promise.race(running.values());
    else if (running.size < cores || (await Promise.race([hasRoom(), ...running.values()]))) {
      const job = waiting.splice(next, 1)[0]!;
      const finished = run(job).then(() => void running.delete(job));
      running.set(job, finished);
    }
  }
}

/** Watches the CPUs for a moment, and returns whether they were idle enough for the lightest job. */
async function hasIdleCpus(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await sleep(idleSampleMs);
  return idleMs() - before >= weightMin * idleSampleMs;
}
