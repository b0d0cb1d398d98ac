import { calmNetwork } from "../../network/network.ts";
import type { RunOptions, RunSize } from "../../run/options.ts";
import type { RunParameters } from "../../run/parameters.ts";
import type { Knobs } from "../../world/knobs.ts";

/**
 * The parameters that the scenarios start from: a small cluster with fast elections and no faults. When you add a
 * parameter to the simulator, give it the value here that leaves runs unchanged.
 */
export const baseline: RunParameters = {
  knobs: {
    voters: 3,
    learners: 0,
    spares: 0,

    snapshotEntries: 1_000,
    snapshotLogBytes: 0,
    snapshotPieceBytes: 262_144,
    nodeSessionMs: 60_000,
    segmentBytes: 65_536,
    stateCheckMs: 0,
    busyScoreMin: 20,
    writeTimeoutMs: 1_000,
    writeQuorum: 0,
    network: calmNetwork,
    disk: { call: { minMs: 0.05, meanMs: 0.1 }, sync: { minMs: 0.1, meanMs: 2 } },
    clock: { turnMs: 0.01, latenessMs: 1 },
    skewMsMax: 0,
    driftMax: 0,
    cache: undefined,
    faults: [],
    faultEvery: { minMs: 1, meanMs: 200 },
    faultFor: { minMs: 1, meanMs: 200 },
    outageMs: 0,
  },
  raft: {
    heartbeatTicks: 3,
    checkQuorumTicks: 14,
    electionTicksMin: 15,
    electionTicksMax: 20,
    refusedTicksMax: 1,
    appendBytesMax: 4_096,
    inflightMessagesMax: 20,
    inflightBytesMax: 65_536,
    uncommittedBytesMax: 16_777_216,
  },
  workload: {
    clients: 3,
    depth: 4,
    thinkMs: 60,
    timeoutMs: 500,
    loyalty: 0,
    keys: ["a", "b", "c"],
    movedKeys: [],
    flushChance: 0,
    readShare: 0.5,
    modes: ["linearizable"],
    writeQuorums: [0],
    ttlsMs: [20, 400],
    elementBytes: 10,
    usesLeases: false,
  },
  splits: {
    members: 3,
    isCalm: true,
    aimChance: 0.3,
    every: { minMs: 100, meanMs: 1_500 },
    flags: {
      redirect: "forward",
      "read-mode": "linearizable",
      "election-timeout": "200",
      "write-timeout": "1000",
    },
    writesToAll: false,
  },
  limits: {},
  features: [],
  checksResources: false,
  leaksSessions: false,
  historyBytesMax: 268_435_456,
  initialShards: 1,
};

type Nested = "knobs" | "raft" | "workload" | "splits";
type Changes = Partial<Omit<RunParameters, Nested>> & {
  readonly [Name in Nested]?: Partial<RunParameters[Name]>;
};

/** Returns the options of a run whose parameters differ from the baseline by `changes`. */
export function scenario(
  size: RunSize,
  { knobs, raft, workload, splits, ...others }: Changes = {},
): RunOptions {
  return {
    ...size,
    parameters: {
      ...baseline,
      ...others,
      knobs: { ...baseline.knobs, ...knobs },
      raft: { ...baseline.raft, ...raft },
      workload: { ...baseline.workload, ...workload },
      splits: { ...baseline.splits, ...splits },
    },
  };
}

/** Returns a disk with this mean sync time. */
export function diskWithSync(meanMs: number): Pick<Knobs, "disk"> {
  return { disk: { ...baseline.knobs.disk, sync: { minMs: 0.1, meanMs } } };
}
