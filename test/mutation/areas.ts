export interface Area {
  /** Files in `src`, each with the functions to mutate. An empty list selects the whole file. */
  readonly sources: Readonly<Record<string, readonly string[]>>;
  /** Test files that CI runs, cheapest first. They must import the sources, because the `kvorum` bundle is not mutated. */
  readonly tests: readonly string[];
}

export const areas: Readonly<Record<string, Area>> = {
  reads: {
    sources: {
      "replica/read/read-queue.ts": [],
      "replica/read/read-group.ts": [],
      "replica/read/moved-reads.ts": [],
      "replica/read/reads.ts": [],
    },
    tests: ["src/replica/read/reads.test.ts", "src/replica/read/read-queue.test.ts"],
  },
  rest: {
    sources: {
      "http/rest/access.ts": [],
      "http/rest/call.ts": ["check", "lastsForPipeline"],
      "http/rest/connection.ts": [
        "serve",
        "#authenticate",
        "#logIn",
        "#onClientClosed",
        "#closeClient",
        "#expectOk",
      ],
      "http/rest/server.ts": ["#accept"],
      "http/origin.ts": ["isLocalRequest"],
      "server/access/port-guard.ts": [],
      "server/access/rest-token.ts": [],
    },
    tests: ["test/rest/access.test.ts"],
  },
  pruning: {
    sources: {
      "backups/remove-cluster.ts": [],
      "node/backups/archive-store.ts": ["append", "prune"],
      "node/backups/backup-catalog.ts": [],
      "node/backups/backup-destination.ts": ["write"],
      "node/backups/log-archiver.ts": ["#prune"],
      "node/backups/scheduled-backups.ts": ["#backUpIfDue", "#throwIfSuspect", "#prune"],
    },
    tests: [
      "src/node/backups/backup-catalog.test.ts",
      "src/backups/remove-cluster.test.ts",
      "src/node/backups/archive-store.test.ts",
      "test/backup/pruning.test.ts",
      "src/node/backups/scheduled-backups.test.ts",
    ],
  },
  undo: {
    sources: {
      "engine/storage/keys/undo-log.ts": [],
      "engine/storage/keys/edits.ts": [],
      "engine/storage/keys/keyspace.ts": ["edit", "commit", "undo", "#saveBeforeRelease", "#isNeeded"],
    },
    tests: ["src/engine/storage/keys/undo-log.test.ts"],
  },
  jobs: {
    sources: {
      "client/api/job-stream.ts": [],
      "client/coordination/claims.ts": [],
      "client/coordination/group-member.ts": [],
      "client/coordination/group-scripts.ts": [],
      "client/jobs/claim-script.ts": [],
      "client/jobs/job.ts": [],
      "client/jobs/maintenance.ts": [],
      "client/jobs/queue-scripts.ts": [],
      "client/jobs/worker.ts": [],
    },
    tests: [
      "src/client/coordination/group-scripts.test.ts",
      "test/client/queue-operations.test.ts",
      "test/client/worker.test.ts",
    ],
  },
};
