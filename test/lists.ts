import { existsSync, readdirSync } from "node:fs";
import { join, sep } from "node:path";

/**
 * The lists of slow test files, as path prefixes. A file belongs to the list with its longest prefix. `.ci/run`
 * runs the quick files and the list `ci`, and `.ci/run NAME` runs one of the other groups.
 */
export const slowLists: Readonly<Record<string, readonly string[]>> = {
  ci: [
    // Models, the log and members in one process, including the rules for rolling back
    ...[
      "src/",
      "test/replica/",
      "test/museum/",
      "test/raft/storm.",
      "test/json/",
      "test/complexity.",
      "test/scripts/old-entries.",
      "test/transcripts/engine/replay.",
    ],
    // Access
    ...["test/security/", "test/etcd/access.", "test/http/dashboard-api.", "test/shards/users."],
    "test/differential/key-permissions.",
    // Deleting files
    ...["test/backup/model.", "test/backup/scheduled.", "test/backup/failures.", "test/durable/retention."],
    "test/backup/deletion.",
    // Simulated clusters
    ...["sim/costs/", "sim/run/run.", "sim/shards/run."],
    // Real processes, clients and a browser
    ...["test/package.", "test/runtimes/npm-start.", "test/cluster/leader-death.", "test/clients/failover."],
    ...["test/essentials/", "test/http/dashboard-renames.", "test/runner."],
  ],
  backups: ["test/backup/", "test/durable/", "test/migrate/", "test/rdb/"],
  clients: [
    ...[
      "test/adapters/",
      "test/applications/",
      "test/client/",
      "test/clients/",
      "test/embedded/",
      "test/examples.",
    ],
    ...["test/rest/", "test/runtimes/", "test/sentinel/"],
  ],
  cluster: ["test/chaos/", "test/cluster/", "test/soak/"],
  operations: ["bench/", "test/cli/", "test/http/", "test/image/", "test/settings/"],
  planted: ["sim/mutants/"],
  protocols: [
    ...[
      "test/differential/",
      "test/engine-memory.",
      "test/etcd/",
      "test/extremes/",
      "test/fuzz/",
      "test/pubsub/",
    ],
    ...["test/scripts/", "test/server/"],
  ],
  releases: ["test/first-release.", "test/releases/", "test/transcripts/"],
  shards: ["test/shards/"],
  simulator: ["sim/"],
};

export const listNames: readonly string[] = ["quick", ...Object.keys(slowLists)];

/**
 * Quick files with the same longest prefix share a process, because most take less time than loading their
 * modules. A file that changes its process or uses top-level `await` needs a prefix of its own.
 */
export const quickProcesses: readonly string[] = [
  ...["bench/", "sim/", "src/", "src/engine/", "src/platform/"],
  ...["test/", "test/client/", "test/etcd/", "test/replica/", "test/scripts/", "test/server/"],
  ...["src/cli/single-interrupt.", "src/etcd/http2/connection.", "test/durable/trash."],
  ...["test/golden.", "test/durable/golden.", "test/new-command.", "test/replica/new-command."],
];

/** Files that keep all CPUs busy with programs that have deadlines of their own. Each of them runs alone. */
export const exclusiveFiles: readonly string[] = ["test/etcd/kubernetes-at-size.slow.test.ts"];

/** Returns the source paths of all test files in the build folder `dist`, such as "src/base/ring.test.ts". */
export function testNames(dist: string): string[] {
  return ["bench", "sim", "src", "test"]
    .filter((part) => existsSync(join(dist, part)))
    .flatMap((part) => readdirSync(join(dist, part), { recursive: true }).map((path) => `${part}/${path}`))
    .filter((path) => path.endsWith(".test.js"))
    .map((path) => path.replaceAll(sep, "/").replace(/js$/, "ts"))
    .sort();
}

/** Returns the name of the list that a test file belongs to. */
export function listOf(name: string): string | undefined {
  if (!isSlow(name)) return "quick";
  const prefix = longestPrefix(Object.values(slowLists).flat(), name);
  return Object.keys(slowLists).find((list) => slowLists[list]!.includes(prefix));
}

/** Returns the name of the process that runs a test file. */
export function processOf(name: string): string {
  return isSlow(name) ? name : longestPrefix(quickProcesses, name);
}

function isSlow(name: string): boolean {
  return name.endsWith(".slow.test.ts");
}

function longestPrefix(prefixes: readonly string[], name: string): string {
  return prefixes.reduce((best, one) => (name.startsWith(one) && one.length > best.length ? one : best), "");
}
