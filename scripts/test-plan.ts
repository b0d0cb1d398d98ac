import type { Usage } from "./test-durations.ts";

/** A test file, or a folder whose files share a process. */
export interface TestJob extends Usage {
  readonly name: string;
  readonly isRecorded: boolean;
}

/** Prefixes of the slow files that check the main guarantees, most important first. */
export const importantTests: readonly string[] = [
  "test/essentials/",
  "sim/costs/",
  "sim/commands/",
  "test/cluster/leader-death.",
  "test/cluster/replication.",
  "test/cluster/consistency.",
  "test/cluster/upgrade.",
  "test/replica/cluster.",
  "test/scripts/old-entries.",
  "src/engine/determinism.",
  "test/shards/split.",
  "test/durable/kill.",
  "test/backup/backup.",
  "test/etcd/differential.",
  "test/security/matrix.",
  "test/package.",
];

/** Files that keep all CPUs busy with programs that have deadlines of their own. Each of them runs alone. */
const exclusiveTests: readonly string[] = ["test/etcd/kubernetes-at-size."];

/** A file that mostly waits still needs memory, and CPU time in bursts. */
const weightMin = 0.4;
/** A budget always refers to two cores, so that every machine selects the same files. */
const budgetCores = 2;
/** The fraction of the cores that `runWithinCores` fills, as weights rarely add up exactly. */
const utilization = 0.9;
/** The largest fraction of a budget for the files that do not rotate. */
const fixedFractionMax = 0.6;

/** Returns how many of a machine's `cores` are reserved while a job runs. */
function weightOf(job: TestJob, cores: number): number {
  if (exclusiveTests.some((prefix) => job.name.startsWith(prefix))) return cores;
  return Math.min(cores, Math.max(weightMin, job.cores));
}

/** Returns how many seconds of a budget a job uses. */
function costOf(job: TestJob): number {
  return (job.seconds * weightOf(job, budgetCores)) / (budgetCores * utilization);
}

/**
 * Runs jobs concurrently, while their weights add up to at most `cores`. The longest that fits starts first, so
 * that no CPU is idle at the end.
 */
export async function runWithinCores<Job extends TestJob>(
  jobs: readonly Job[],
  cores: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const waiting = jobs.toSorted((a, b) => b.seconds - a.seconds);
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

export interface TestPlan<Job> {
  /** The important files and the new ones, which every run includes. */
  readonly fixed: readonly Job[];
  /** The other files, of which a run includes one share. */
  readonly shares: readonly (readonly Job[])[];
  /** Important or new files that did not fit into `fixed`, and are treated like the others. */
  readonly displaced: readonly Job[];
  /** The files that fit into no share. */
  readonly tooLong: readonly Job[];
}

/** Divides jobs so that the fixed ones and any one share together take at most `seconds` on two cores. */
export function planTests<Job extends TestJob>(jobs: readonly Job[], seconds: number): TestPlan<Job> {
  const preferred = new Set([
    ...importantTests.flatMap((prefix) => jobs.filter(({ name }) => name.startsWith(prefix))),
    ...jobs.filter((job) => !job.isRecorded),
  ]);
  const fits = (job: Job, free: number): boolean => job.seconds <= seconds && costOf(job) <= free;
  const fixed: Job[] = [];
  const displaced: Job[] = [];
  for (const job of preferred)
    (fits(job, seconds * fixedFractionMax - totalCost(fixed)) ? fixed : displaced).push(job);

  const free = seconds - totalCost(fixed);
  const others = jobs.filter((job) => !fixed.includes(job)).sort((a, b) => costOf(b) - costOf(a));
  const rotating = others.filter((job) => fits(job, free));
  const tooLong = others.filter((job) => !fits(job, free));
  for (let count = 1; ; count++) {
    const shares = Array.from({ length: count }, (): Job[] => []);
    for (const job of rotating) shares.reduce((a, b) => (totalCost(b) < totalCost(a) ? b : a)).push(job);
    if (shares.every((share) => totalCost(share) <= free)) return { fixed, shares, displaced, tooLong };
  }
}

function totalCost(jobs: readonly TestJob[]): number {
  return jobs.reduce((sum, job) => sum + costOf(job), 0);
}
