/** Test files, and folders whose files share a process, that take longest: the longest first. The report tells the seconds. */
const longest: readonly string[] = [
  "src/engine/commands",
  "sim/mutants/mutants.slow",
  "test/durable/crash.slow",
  "test/durable/kill.slow",
  "test/chaos/chaos.slow",
  "sim/run/run.slow",
  "test/command-line.slow",
  "test/cluster/members.slow",
  "test/cluster/founding.slow",
  "test/backup-trouble.slow",
  "test/raft/mutants.slow",
  "test/differential/differential.slow",
  "test/paper/mutants.slow",
  "test/server/fairness.slow",
  "test/migrate/import.slow",
  "test/cluster/local.slow",
  "test/client/failover.slow",
  "src/engine/work.slow",
  "test/differential/differential",
  "test/durable/pauses.slow",
  "test/migrate/export.slow",
  "test/first-release.slow",
];

/** Puts the files that take long in front, so that the last ones to end are short and no processor idles at the end. */
export function longestFirst(files: readonly string[], nameOf: (path: string) => string): string[] {
  const placeOf = (file: string): number => {
    const place = longest.findIndex((name) => nameOf(file).startsWith(name));
    return place < 0 ? longest.length : place;
  };
  return files.toSorted((a, b) => placeOf(a) - placeOf(b));
}
