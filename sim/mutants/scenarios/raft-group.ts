import { calmNetwork } from "../../network/network.ts";
import type { RunOptions } from "../../run/options.ts";
import { diskWithSync, scenario } from "./baseline.ts";

const slowDisk = diskWithSync(20);
const fastDisk = diskWithSync(0.2);
const slowNetwork = { network: { ...calmNetwork, delay: { minMs: 5, meanMs: 15 } } };
const lossyNetwork = {
  network: { ...slowNetwork.network, lossChance: 0.1, repeatChance: 0.3, reorderChance: 0.3, holdMsMax: 100 },
};
const laggingNetwork = { network: { ...calmNetwork, delay: { minMs: 30, meanMs: 50 } } };
const stopAndWait = { appendBytesMax: 1, inflightMessagesMax: 1 };
const snapshots = { snapshotEntries: 7, snapshotLogBytes: 1, segmentBytes: 2_048 };
const longFaults = { faultEvery: { minMs: 1, meanMs: 700 }, faultFor: { minMs: 300, meanMs: 700 } };
const busy = { clients: 6, thinkMs: 20, depth: 8 };
const loyal = { loyalty: 0.9, timeoutMs: 2_000, depth: 8, thinkMs: 40 };
const crowd = { ...loyal, clients: 6, burst: 8, depth: 16, isAligned: true };
const writers = { thinkMs: 20, readShare: 0.2, elementBytes: 60 };
const readers = { clients: 9, thinkMs: 20, depth: 1, readShare: 0.8, timeoutMs: 2_000 };
const slowElections = {
  heartbeatTicks: 5,
  checkQuorumTicks: 40,
  electionTicksMin: 50,
  electionTicksMax: 100,
};

/** Scenarios for a single Raft group. */
export const raftGroup: Readonly<Record<string, RunOptions>> = {
  "application-faults": scenario(
    { seconds: 6, clients: 0, applications: 4, faults: ["crash", "slow link", "partition"] },
    { knobs: { ...longFaults, snapshotEntries: 50 } },
  ),
  applications: scenario({ seconds: 6, voters: 1, clients: 0, applications: 8 }),
  "bit-flips": scenario({ seconds: 8, faults: ["bit flip"] }),
  busy: scenario(
    { seconds: 3 },
    { knobs: { ...slowNetwork, stateCheckMs: 200 }, workload: { ...busy, elementBytes: 90 } },
  ),
  cache: scenario(
    { seconds: 3, voters: 2, applications: 5 },
    { knobs: { cache: { bytes: 2_000, policy: "allkeys-random" } } },
  ),
  "client-caches": scenario(
    { seconds: 30, clients: 0, faults: ["partition"] },
    { knobs: { ...longFaults, writeTimeoutMs: 300 }, features: ["caching"] },
  ),
  "clock-jumps": scenario({ seconds: 8, faults: ["clock jump"] }, { knobs: longFaults }),
  "close-elections": scenario(
    { seconds: 10, voters: 5, clients: 0, faults: ["machine off"] },
    { knobs: { ...slowNetwork, ...longFaults }, raft: { electionTicksMax: 17 } },
  ),
  collections: scenario(
    { seconds: 4, voters: 2, clients: 2 },
    { knobs: { stateCheckMs: 200, skewMsMax: 1_000 }, workload: { thinkMs: 5, elementBytes: 60 } },
  ),
  "coordination-faults": scenario(
    { seconds: 10, clients: 1, programs: 6, faults: ["crash", "partition", "transfer"] },
    { knobs: { ...longFaults, snapshotEntries: 50 } },
  ),
  coordination: scenario({ seconds: 10, voters: 1, clients: 2, programs: 6 }),
  crowds: scenario(
    { seconds: 5, faults: ["partition"] },
    {
      knobs: { ...slowNetwork, ...longFaults, writeTimeoutMs: 300 },
      workload: { ...crowd, modes: ["linearizable", "stale"] },
    },
  ),
  crashes: scenario({ seconds: 6, faults: ["crash", "machine off", "transfer"] }),
  "delayed-writes": scenario(
    { seconds: 10, applications: 4, faults: ["slow link", "partition"] },
    {
      knobs: { ...slowNetwork, ...longFaults, writeTimeoutMs: 5_000 },
      raft: slowElections,
      workload: { ...crowd, writeQuorums: [0, 3] },
    },
  ),
  "deposed-leaders": scenario(
    { seconds: 20, faults: ["partition", "suspend"] },
    {
      knobs: {
        ...fastDisk,
        driftMax: 0.1,
        faultEvery: { minMs: 1, meanMs: 500 },
        faultFor: { minMs: 300, meanMs: 600 },
      },
      raft: { electionTicksMax: 17 },
      workload: { ...loyal, clients: 1, thinkMs: 10, isReadOnly: true },
    },
  ),
  "disk-errors": scenario({ seconds: 6, faults: ["sync error", "short write", "machine off"] }),
  "diverging-logs": scenario(
    { seconds: 12, faults: ["partition"] },
    {
      knobs: {
        ...slowDisk,
        faultEvery: { minMs: 200, meanMs: 300 },
        faultFor: { minMs: 400, meanMs: 500 },
        writeTimeoutMs: 300,
      },
      raft: { uncommittedBytesMax: 200 },
      workload: { ...loyal, readShare: 0.2 },
    },
  ),
  elections: scenario(
    { seconds: 8, clients: 1, faults: ["crash", "partition", "transfer"] },
    { knobs: { ...slowNetwork, ...slowDisk }, raft: { electionTicksMax: 17 } },
  ),
  evictions: scenario(
    { seconds: 5, faults: ["crash"] },
    {
      knobs: { ...longFaults, snapshotEntries: 7, cache: { bytes: 10_000, policy: "allkeys-random" } },
      workload: writers,
    },
  ),
  // Data without a TTL fills the cache, so the few evictable keys never cover the excess.
  "few-evictable-keys": scenario(
    { seconds: 3 },
    {
      knobs: {
        ...laggingNetwork,
        ...fastDisk,
        clock: { turnMs: 0.5, latenessMs: 1 },
        cache: { bytes: 1_000, policy: "volatile-lru" },
      },
      workload: { clients: 2, readShare: 0.2, elementBytes: 2_000, ttlsMs: [400] },
      limits: { cacheWritesShare: 100 },
    },
  ),
  "expired-reads": scenario(
    { seconds: 5, clients: 0 },
    { knobs: slowDisk, raft: slowElections, features: ["expiry"] },
  ),
  "failed-snapshots": scenario(
    { seconds: 6, voters: 1, learners: 2, clients: 1, faults: ["passing error", "partition"] },
    {
      knobs: {
        ...snapshots,
        ...laggingNetwork,
        snapshotPieceBytes: 300,
        faultFor: { minMs: 3_000, meanMs: 5_000 },
        faultEvery: { minMs: 300, meanMs: 700 },
      },
      raft: stopAndWait,
      workload: { ...writers, thinkMs: 10 },
    },
  ),
  "failed-transfers": scenario(
    { seconds: 30, clients: 0, faults: ["transfer"] },
    { knobs: { faultEvery: { minMs: 1_000, meanMs: 1_500 }, faultFor: { minMs: 2_000, meanMs: 3_000 } } },
  ),
  "five-voters": scenario(
    { seconds: 10, voters: 5, clients: 1, faults: ["partition"] },
    { knobs: longFaults },
  ),
  flushes: scenario({ seconds: 5, voters: 1, applications: 1 }, { workload: { ...busy, flushChance: 0.02 } }),
  "hanging-disks": scenario(
    { seconds: 20, faults: ["partition", "transfer"] },
    {
      knobs: { ...longFaults, ...diskWithSync(60), network: { ...calmNetwork, lossChance: 0.2 } },
      workload: loyal,
    },
  ),
  idle: scenario(
    { seconds: 1, clients: 0 },
    { raft: { heartbeatTicks: 5, checkQuorumTicks: 18, electionTicksMin: 19, electionTicksMax: 21 } },
  ),
  "idle-members": scenario(
    { seconds: 15, clients: 0, faults: ["members", "transfer"] },
    { knobs: { spares: 2, ...slowNetwork, faultEvery: { minMs: 1, meanMs: 100 } } },
  ),
  "idle-partitions": scenario(
    { seconds: 20, clients: 0, faults: ["partition", "transfer", "crash"] },
    { knobs: longFaults, raft: { ...slowElections, refusedTicksMax: 6 } },
  ),
  "lagging-members": scenario(
    { seconds: 6, voters: 1, learners: 2, clients: 1, faults: ["crash"] },
    {
      knobs: { ...snapshots, ...laggingNetwork, faultFor: { minMs: 1, meanMs: 30 } },
      raft: stopAndWait,
      workload: { ...writers, thinkMs: 10 },
    },
  ),
  "late-messages": scenario(
    { seconds: 5, clients: 2 },
    {
      knobs: {
        ...snapshots,
        network: { ...calmNetwork, repeatChance: 0.5, reorderChance: 0.1, holdMsMax: 2_000 },
      },
      workload: writers,
    },
  ),
  "leaked-sessions": scenario({ seconds: 15, clients: 1, faults: ["crash"] }, { leaksSessions: true }),
  locks: scenario(
    { seconds: 15, voters: 1, clients: 1, programs: 10, faults: ["crash"] },
    { knobs: { faultEvery: { minMs: 1, meanMs: 1_500 } } },
  ),
  "long-commands": scenario({ seconds: 5, clients: 1, faults: ["long command"] }),
  "lossy-network": scenario(
    { seconds: 5, faults: ["partition", "transfer"] },
    { knobs: lossyNetwork, raft: { inflightMessagesMax: 3, appendBytesMax: 200 }, workload: busy },
  ),
  "lost-disks": scenario(
    { seconds: 20, clients: 1, faults: ["amnesia"] },
    { knobs: longFaults, raft: slowElections },
  ),
  "lost-messages": scenario(
    { seconds: 3 },
    {
      knobs: { network: { ...calmNetwork, lossChance: 0.2 } },
      raft: { inflightMessagesMax: 1, appendBytesMax: 1 },
    },
  ),
  "many-waiters": scenario({ seconds: 10, voters: 1, clients: 0, applications: 30 }, { knobs: slowDisk }),
  "member-snapshots": scenario(
    { seconds: 6, clients: 1, faults: ["members", "crash"] },
    { knobs: { spares: 2, ...snapshots } },
  ),
  members: scenario(
    { seconds: 8, clients: 1, faults: ["members", "transfer", "crash"] },
    { knobs: { spares: 2, learners: 1, snapshotEntries: 50, ...slowNetwork } },
  ),
  "new-members": scenario(
    { seconds: 4, voters: 1, clients: 2, faults: ["members"] },
    { knobs: { spares: 2, stateCheckMs: 200 }, workload: { thinkMs: 10, elementBytes: 60 } },
  ),
  outages: scenario(
    { seconds: 20, clients: 1, faults: ["machine off", "transfer"] },
    { knobs: { faultEvery: { minMs: 1, meanMs: 700 }, faultFor: { minMs: 1, meanMs: 3_000 } } },
  ),
  "pair-reads": scenario(
    { seconds: 5, faults: ["transfer", "slow link"] },
    { knobs: slowNetwork, raft: slowElections, workload: readers },
  ),
  partitions: scenario(
    { seconds: 10, faults: ["partition"] },
    { knobs: longFaults, raft: { appendBytesMax: 1 } },
  ),
  pipelines: scenario(
    { seconds: 3 },
    { knobs: slowDisk, raft: slowElections, workload: { ...busy, thinkMs: 5, readShare: 0.8, ttlsMs: [20] } },
  ),
  "quorum-reads": scenario(
    { seconds: 4, voters: 5, faults: ["slow link"] },
    {
      knobs: { network: { ...calmNetwork, lossChance: 0.1 } },
      raft: { ...slowElections, inflightMessagesMax: 1 },
      workload: { ...readers, modes: ["quorum"] },
    },
  ),
  quorums: scenario(
    { seconds: 3, voters: 5, faults: ["slow link"] },
    { knobs: slowNetwork, workload: { ...busy, modes: ["quorum"], writeQuorums: [0, 0, 5] } },
  ),
  "rare-majorities": scenario(
    { seconds: 40, faults: ["partition"] },
    {
      knobs: {
        ...slowDisk,
        faultEvery: { minMs: 1, meanMs: 120 },
        faultFor: { minMs: 200, meanMs: 500 },
        network: { ...calmNetwork, stallMsMax: 300 },
      },
      workload: { depth: 8, readShare: 0.2 },
    },
  ),
  "read-leases": scenario(
    { seconds: 6, faults: ["partition"] },
    { knobs: longFaults, raft: slowElections, workload: { usesLeases: true } },
  ),
  "queries-in-slices": scenario(
    { seconds: 20, clients: 0 },
    { raft: slowElections, features: ["search"], limits: { searchStepsPerSlice: 1, readMsPerTurn: 0 } },
  ),
  readers: scenario(
    { seconds: 4, voters: 4, faults: ["transfer", "slow link"] },
    { knobs: lossyNetwork, raft: slowElections, workload: readers },
  ),
  queries: scenario(
    { seconds: 20, clients: 0 },
    {
      knobs: slowDisk,
      raft: slowElections,
      features: ["search"],
      limits: { indexStepsPerSlice: 1, indexMsPerTick: 0, indexBacklogStepsMax: 1 },
    },
  ),
  resources: scenario({ seconds: 3 }, { workload: { ...crowd, hangUpChance: 0.1 }, checksResources: true }),
  "resumed-watches": scenario(
    { seconds: 8, voters: 1, clients: 1, programs: 5, faults: ["crash"] },
    { knobs: { faultFor: { minMs: 1, meanMs: 30 } }, workload: writers },
  ),
  "returned-elements": scenario(
    { seconds: 10, clients: 0 },
    { knobs: slowDisk, raft: slowElections, features: ["returns"] },
  ),
  tenants: scenario(
    { seconds: 10, clients: 1 },
    {
      knobs: { cache: { bytes: 2_000, policy: "allkeys-random" } },
      features: ["tenants"],
      limits: { marginBytesMin: 100 },
    },
  ),
  "single-node": scenario({ seconds: 3, voters: 1 }, { knobs: slowDisk, workload: busy }),
  sleep: scenario(
    { seconds: 40, clients: 1, faults: ["sleep"] },
    { knobs: { faultFor: { minMs: 2_000, meanMs: 3_000 }, faultEvery: { minMs: 1, meanMs: 1_500 } } },
  ),
  "sliced-writes": scenario(
    { seconds: 5, voters: 2, clients: 1, applications: 1, faults: ["crash"] },
    { knobs: { ...longFaults, snapshotEntries: 7, stateCheckMs: 200 } },
  ),
  "slow-disks": scenario({ seconds: 4, faults: ["transfer"] }, { knobs: slowDisk, workload: busy }),
  "slow-snapshots": scenario(
    { seconds: 6, faults: ["crash"] },
    { knobs: { ...snapshots, ...slowDisk, ...longFaults }, workload: writers },
  ),
  snapshots: scenario(
    { seconds: 6, faults: ["crash", "partition"] },
    { knobs: { ...snapshots, ...longFaults }, workload: { thinkMs: 20 } },
  ),
  "transient-keys": scenario(
    { seconds: 10 },
    { knobs: slowNetwork, workload: { ...crowd, keys: ["a", "b"], flushChance: 0.05 } },
  ),
  "uneven-disks": scenario(
    { seconds: 5, voters: 4, faults: ["slow disk"] },
    { knobs: slowDisk, raft: slowElections },
  ),
  "unstable-leaders": scenario(
    { seconds: 20, faults: ["crash"] },
    {
      knobs: {
        ...laggingNetwork,
        faultEvery: { minMs: 300, meanMs: 500 },
        faultFor: { minMs: 500, meanMs: 1_000 },
      },
      raft: { ...slowElections, ...stopAndWait, refusedTicksMax: 6 },
      workload: { depth: 8, readShare: 0.2 },
    },
  ),
};
