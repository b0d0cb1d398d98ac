import type { Usage } from "./test-durations.ts";

/** A process that mostly waits still needs memory, and CPU time in bursts. */
const weightMin = 0.4;

/** Returns how many of a machine's `cores` are reserved while a job runs. */
export function weightOf(job: Usage, cores: number): number {
  return Math.min(cores, Math.max(weightMin, job.cores));
}

/** The order of jobs that leaves no CPU idle at the end. */
export function longestFirst(a: Usage, b: Usage): number {
  return b.seconds - a.seconds;
}

/** Runs jobs concurrently, while their weights add up to at most `cores`. The first job that fits starts next. */
export async function runWithinCores<Job extends Usage>(
  jobs: readonly Job[],
  cores: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const waiting = [...jobs];
  const running = new Map<Job, Promise<Job>>();
  while (waiting.length + running.size > 0) {
    const used = [...running.keys()].reduce((sum, job) => sum + weightOf(job, cores), 0);
    const next = waiting.findIndex((job) => used + weightOf(job, cores) <= cores);
    if (next < 0) running.delete(await Promise.race(running.values()));
    else {
      const job = waiting.splice(next, 1)[0]!;
      const finished = run(job).then(() => job);
      running.set(job, finished);
    }
  }
}
