import type { RunOptions } from "../../run/options.ts";
import { baseline, diskWithSync, scenario } from "./baseline.ts";

const slowDisk = diskWithSync(20);
const fastDisk = diskWithSync(0.2);
const rareFaults = { every: { minMs: 100, meanMs: 10_000 } };
const quorumReads = { flags: { "read-mode": "quorum", "election-timeout": "500" } };
/** With this aim, a run consists of one split and one merge. */
const oneMerge = { operations: 8, aims: ["crash at merge ready"], voters: 1 };

/** Scenarios for clusters of whole nodes. */
export const wholeNodes: Readonly<Record<string, RunOptions>> = {
  "busy-merge": scenario({ ...oneMerge, clients: 4 }, { knobs: slowDisk }),
  "canceled-moves": scenario(
    { operations: 3, shards: 2, voters: 1, clients: 0, faults: ["pause"] },
    { knobs: fastDisk, splits: { aimChance: 1, ...rareFaults } },
  ),
  "canceled-split": scenario(
    { operations: 2, voters: 1, clients: 0, faults: ["pause"] },
    {
      knobs: {
        disk: { call: { minMs: 0.01, meanMs: 0.02 }, sync: { minMs: 0.02, meanMs: 5 } },
        clock: { turnMs: 1, latenessMs: 1 },
        skewMsMax: 10,
      },
      splits: {
        members: 1,
        aimChance: 0.6,
        flags: {
          redirect: "forward",
          "read-mode": "lease",
          "election-timeout": "200",
          "write-timeout": "5000",
        },
      },
      initialShards: 2,
    },
  ),
  commands: scenario({ commands: 10 }),
  "crowded-merge": scenario(oneMerge),
  drain: scenario({ operations: 3, shards: 2, clients: 0, faults: [] }, { knobs: fastDisk }),
  "failed-erasure": scenario(
    { operations: 2, clients: 0, faults: ["passing error"] },
    { knobs: fastDisk, splits: { aimChance: 1, ...rareFaults } },
  ),
  failovers: scenario({ failovers: 2 }, { knobs: fastDisk }),
  "idle-splits": scenario({ shards: 4, voters: 1, clients: 0, faults: [] }, { knobs: slowDisk }),
  "late-cancel": scenario(
    { shards: 4, voters: 3, clients: 0, faults: [] },
    {
      knobs: { ...fastDisk, clock: { turnMs: 0.01, latenessMs: 0.1 } },
      splits: {
        isCalm: false,
        ...rareFaults,
        flags: {
          redirect: "forward",
          "read-mode": "lease",
          "election-timeout": "500",
          "write-timeout": "1000",
        },
      },
    },
  ),
  "lost-replies": scenario({ failovers: 1 }),
  merge: scenario({ ...oneMerge, clients: 2 }),
  operations: scenario({ operations: 6, shards: 2, clients: 0 }, { splits: { aimChance: 0.6 } }),
  "replicated-splits": scenario({ shards: 2, clients: 0 }, { splits: { aimChance: 0.6 } }),
  "shared-state": scenario(
    { shards: 3, voters: 1, clients: 10, faults: ["crash"] },
    {
      splits: {
        isCalm: false,
        aimChance: 0.6,
        every: { minMs: 100, meanMs: 500 },
        flags: { ...baseline.splits.flags, redirect: "moved" },
      },
    },
  ),
  "slow-splits": scenario(
    { shards: 4, voters: 1, faults: ["partition"] },
    { knobs: slowDisk, splits: { isCalm: false, aimChance: 0.6 } },
  ),
  "split-sessions": scenario(
    { shards: 5, voters: 1, clients: 3, faults: ["crash"] },
    { splits: { isCalm: false } },
  ),
  splits: scenario({ shards: 3, voters: 1, faults: [] }),
  "stalled-shard": scenario({ stalls: 1, shards: 2, voters: 2 }, { splits: quorumReads }),
  stalls: scenario({ stalls: 5 }, { knobs: fastDisk, splits: { flags: { "election-timeout": "500" } } }),
};
