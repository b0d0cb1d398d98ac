/**
 * The slowest test files, and folders whose files share a process, slowest first. The test report shows their
 * durations.
 */
const longest: readonly string[] = [
  "test/applications/frameworks.slow",
  "test/chaos/chaos.slow",
  "test/applications/bullmq-backlog.slow",
  "sim/run/run.slow",
  "test/paper/mutants.slow",
  "sim/mutants/mutants.slow",
  "sim/shards/run.slow",
  "test/shards/",
  "src/engine/executor/work.slow",
  "test/etcd/bounds.slow",
  "test/http/dashboard.slow",
  "test/differential/differential",
  "test/migrate/import.slow",
  "test/server/fairness.slow",
  "sim/run/shrink.slow",
  "test/cluster/local.slow",
  "test/cluster/cache.slow",
  "test/cluster/members.slow",
  "test/cluster/founding.slow",
  "test/client/failover.slow",
  "test/extremes/comparison.slow",
  "test/scripts/extremes.slow",
  "test/durable/survivor.slow",
  "test/durable/crash.slow",
  "test/durable/kill.slow",
  "test/cli/command-line.slow",
  "src/engine/commands",
];

/**
 * Sorts the slowest files first, so that the last files to finish are short and no CPU is idle at the end.
 */
export function longestFirst(files: readonly string[], nameOf: (path: string) => string): string[] {
  const placeOf = (file: string): number => {
    const place = longest.findIndex((name) => nameOf(file).startsWith(name));
    return place < 0 ? longest.length : place;
  };
  return files.toSorted((a, b) => placeOf(a) - placeOf(b));
}

/** Files that keep all CPUs busy with programs that have deadlines of their own. Each of them runs alone. */
const exclusive: readonly string[] = ["test/etcd/kubernetes-at-size.slow"];

export function isExclusive(name: string): boolean {
  return exclusive.some((prefix) => name.startsWith(prefix));
}
