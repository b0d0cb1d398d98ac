import { existsSync, readdirSync } from "node:fs";
import { join, sep } from "node:path";

/**
 * The lists of slow test files, as path prefixes. A file belongs to the list with its longest prefix. `.ci/run`
 * runs the list `ci`, and `.ci/run NAME` runs one of the other groups.
 */
export const slowLists: Readonly<Record<string, readonly string[]>> = {
  ci: [
    // Access
    "test/differential/key-permissions.",
    "test/etcd/access.",
    "test/http/dashboard-api.",
    "test/http/monitoring.",
    "test/production/",
    "test/rest/connections.",
    "test/security/",
    "test/server/full-store.",
    "test/server/info-fields.",
    "test/server/json.",
    "test/server/opening.",
    "test/shards/database-permissions.",
    "test/shards/routing.",
    "test/shards/shared-links.",
    "test/shards/users.",
    // Deleting files
    "src/log/check/",
    "src/node/",
    "test/backup/backup.",
    "test/backup/deletion.",
    "test/backup/failures.",
    "test/backup/model.",
    "test/backup/scheduled.",
    "test/durable/retention.",
    "test/durable/survivor.",
    // Rolling back
    "src/engine/commands/shared/collection-jobs.",
    "src/engine/executor/costly-steps.",
    "src/engine/executor/extra-work.",
    "src/engine/structures/collections/field-expiry.",
    "src/engine/commands/shared/retry-jobs.",
    "src/engine/replicated-limits.",
    "src/engine/types/contract.",
    "test/etcd/transaction-work.",
    "test/scripts/determinism.",
    "test/scripts/replaced-function.",
    "test/shards/departure.",
    // Replication and replay
    "sim/costs/",
    "sim/run/determinism.",
    "sim/run/low-limits.",
    "src/engine/determinism.",
    "test/museum/",
    "test/raft/storm.",
    "test/replica/",
    "test/transcripts/engine/replay.",
    // Memory accounting
    "test/client/drain-allowance.",
    "test/cluster/default-maxmemory.",
    "test/client/full-store.",
    "test/etcd/client-memory.",
    "test/server/database-limits.",
    "test/server/memory-counters.",
    // Job queues and migration
    "test/client/recovery.",
    "test/migrate/idempotent-ids.",
    // Earlier releases
    "test/client/bundles.",
    "test/cluster/upgrade-under-load.",
    "test/releases/handover/short.",
    // The package, real processes and clients, and a browser
    "test/cli/dump-log.",
    "test/cli/loading.",
    "test/clients/failover.",
    "test/cluster/leader-death.",
    "test/http/dashboard-renames.",
    "test/names/lookup.",
    "test/package.",
    "test/runtimes/npm-start.",
    // The other promises of the README, which test/essentials/README.md lists
    "test/applications/bullmq.",
    "test/applications/job-queues.",
    "test/backup/s3-recovery.",
    "test/cli/helm.",
    "test/cli/stop.",
    "test/differential/compatibility.",
    "test/differential/idempotency.",
    "test/essentials/idempotent-xadd.",
    "test/essentials/membership.",
    "test/essentials/orderly-stop.",
    "test/essentials/rest-libraries.",
    "test/migrate/runbook.",
    "test/rest/stop.",
    "test/runtimes/readme.",
    "test/search/model.",
    "test/sentinel/clients.",
    "test/server/transaction-sequences.",
    "test/shards/etcd.",
    "test/shards/local-cluster.",
    "test/shards/search.",
    "test/shards/version-hold.",
  ],
  backups: ["test/backup/", "test/durable/"],
  clients: [
    "test/adapters/",
    "test/applications/",
    "test/client/",
    "test/clients/",
    "test/embedded/",
    "test/examples.",
    "test/rest/",
    "test/runtimes/",
    "test/sentinel/",
  ],
  cluster: ["test/chaos/", "test/cluster/", "test/essentials/", "test/names/", "test/soak/"],
  endurance: ["test/endurance/"],
  engine: ["src/", "test/complexity.", "test/engine-memory.", "test/extremes/", "test/json/", "test/search/"],
  migration: ["test/migrate/", "test/rdb/"],
  operations: [
    "bench/",
    "test/cli/",
    "test/http/",
    "test/image/",
    "test/mutation/",
    "test/rest/nginx.",
    "test/rest/rolling-restarts.",
    "test/runner.",
    "test/settings/",
  ],
  planted: ["sim/mutants/"],
  protocols: [
    "test/differential/",
    "test/etcd/",
    "test/fuzz/",
    "test/pubsub/",
    "test/scripts/",
    "test/server/",
  ],
  releases: ["test/releases/", "test/scripts/old-entries.", "test/transcripts/"],
  security: [
    "test/security/acknowledged-changes.",
    "test/security/outdated-users.",
    "test/security/peer-port.",
    "test/security/requirepass.",
    "test/security/runtime-access.",
  ],
  shards: ["test/shards/"],
  simulator: ["sim/"],
};

/** Files in these folders that are not slow form the list `quick`. Those in other folders form `integration`. */
const quickFolders: readonly string[] = ["src/", "test/essentials/"];

/** The lists that `.ci/run` always runs. */
export const fixedLists: readonly string[] = ["quick", "integration", "ci"];

export const listNames: readonly string[] = [...new Set([...fixedLists, ...Object.keys(slowLists)])];

/**
 * Files that are not slow share a process if they have the same longest prefix, because most take less time than
 * loading their modules. A file that changes its process or uses top-level `await` needs a prefix of its own.
 */
export const sharedProcesses: readonly string[] = [
  "bench/",
  "sim/",
  "src/",
  "src/engine/",
  "src/platform/",
  "test/",
  "test/client/",
  "test/essentials/",
  "test/etcd/",
  "test/replica/",
  "test/scripts/",
  "test/server/",
  "src/cli/single-interrupt.",
  "src/etcd/http2/connection.",
  "test/durable/trash.",
  "test/golden.",
  "test/lists.",
  "test/durable/golden.",
  "test/new-command.",
  "test/replica/new-command.",
];

/** Files that keep all CPUs busy with programs that have deadlines of their own. Each of them runs alone. */
export const exclusiveFiles: readonly string[] = [
  "test/endurance/shards.slow.test.ts",
  "test/etcd/kubernetes-at-size.slow.test.ts",
  "test/production/restarts.slow.test.ts",
  "test/shards/lifecycle.slow.test.ts",
];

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
  if (!isSlow(name)) return quickFolders.some((folder) => name.startsWith(folder)) ? "quick" : "integration";
  const prefix = longestPrefix(Object.values(slowLists).flat(), name);
  return Object.keys(slowLists).find((list) => slowLists[list]!.includes(prefix));
}

/** Returns the name of the process that runs a test file. */
export function processOf(name: string): string {
  return isSlow(name) ? name : longestPrefix(sharedProcesses, name);
}

export function isSlow(name: string): boolean {
  return name.endsWith(".slow.test.ts");
}

function longestPrefix(prefixes: readonly string[], name: string): string {
  return prefixes.reduce((best, one) => (name.startsWith(one) && one.length > best.length ? one : best), "");
}
