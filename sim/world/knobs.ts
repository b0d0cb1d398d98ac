import { limits } from "../../src/base/limits.ts";
import { type Config, defaultConfig } from "../../src/raft/index.ts";
import { busyScoreMin } from "../../src/replica/consensus/commit-notices.ts";
import type { Delay } from "../chance.ts";
import { type DiskFaultKind, diskFaults } from "../disk/disk-faults.ts";
import type { SimClockOptions } from "../machine/clock.ts";
import type { DiskPaceOptions } from "../machine/disk-pace.ts";
import { calmNetwork, type NetworkConditions } from "../network/network.ts";
import type { Prng } from "../prng.ts";

/** Faults that hit machines and the network. storm.ts implements them. */
export const machineFaults = [
  "crash",
  "machine off",
  "pause",
  "suspend",
  "sleep",
  "partition",
  "slow link",
  "half-open",
  "slow disk",
  "clock jump",
  "clock freeze",
  "clock rate",
  "block",
  "long command",
] as const;

/** Actions of an operator on the cluster. run/operator.ts implements them. */
const orders = [
  "transfer",
  "clean restart",
  "members",
  "amnesia",
  "foreign directory",
  "old directory",
  "bit flip",
  "state repair",
] as const;

export type MachineFault = (typeof machineFaults)[number];
export type OperatorFault = (typeof orders)[number] | DiskFaultKind;
export type StormFault = MachineFault | OperatorFault;

const operatorFaults: readonly OperatorFault[] = [...orders, ...diskFaults];

export const stormFaults: readonly StormFault[] = [...machineFaults, ...operatorFaults];

export function isOperatorFault(fault: StormFault): fault is OperatorFault {
  return (operatorFaults as readonly StormFault[]).includes(fault);
}

const fewFaultsMax = 5;

/** The nodes' maxmemory and maxmemory-policy. */
export interface CacheOptions {
  readonly bytes: number;
  readonly policy: string;
}

/** Longer than all timeouts: those of writes, sessions and clients, and the longest extension of a lease. */
const longOutageMs = limits.outageGraceMsMax + 10_000;

/** The parameters of a run, drawn at random before it starts. */
export interface Knobs {
  readonly voters: number;
  readonly learners: number;
  /** Nodes that are not members at first and wait to be added. */
  readonly spares: number;

  readonly raft: Omit<Config, "id" | "boot" | "random">;
  /** The number of log entries after which a snapshot is requested. */
  readonly snapshotEntries: number;
  /** The log size in bytes at which a node takes a snapshot automatically. 0 means never. */
  readonly snapshotLogBytes: number;
  /** The chunk size of snapshot transfers. */
  readonly snapshotPieceBytes: number;
  /** The TTL of the sessions that nodes use to forward writes. */
  readonly nodeSessionMs: number;
  readonly segmentBytes: number;
  /** The interval between state checks. 0 disables them. */
  readonly stateCheckMs: number;
  /** With 0, leaders always defer commit notices. Simulated clients are rarely busy enough for the default. */
  readonly busyScoreMin: number;
  readonly writeTimeoutMs: number;
  /** The number of voters that must store each write. 0 means a majority. */
  readonly writeQuorum: number;
  readonly network: NetworkConditions;
  readonly disk: DiskPaceOptions;
  readonly clock: SimClockOptions;
  /** The maximum initial offset of wall clocks, in either direction. */
  readonly skewMsMax: number;
  /** The maximum fraction by which clocks run fast or slow. */
  readonly driftMax: number;
  /** The memory limit and eviction policy, or undefined for unlimited memory. */
  readonly cache: CacheOptions | undefined;
  /** The kinds of faults that are enabled. */
  readonly faults: readonly StormFault[];
  /** Time between two faults. */
  readonly faultEvery: Delay;
  /** How long a fault lasts. */
  readonly faultFor: Delay;
  /** How long the cluster has no quorum after the other faults, or 0. */
  readonly outageMs: number;
}

/**
 * Draws the parameters of a run. Usually each kind of fault is enabled with probability one half. Some runs
 * have no faults, and some have only a few kinds, which are then frequent. Faults that always occur together
 * can mask bugs that one alone would reveal.
 */
export function drawKnobs(random: Prng): Knobs {
  const isQuiet = random.chance(0.1);
  const voters = random.pick([1, 2, 3, 3, 3, 4, 5, 5, 7]);
  return {
    voters,
    learners: random.pick([0, 0, 0, 1, 2]),
    spares: random.pick([0, 1, 2]),
    raft: drawRaft(random),
    snapshotEntries: random.pick([1, 7, 50, 50, 1_000, 1_000]),
    snapshotLogBytes: random.pick([0, 1, 20_000, 200_000]),
    snapshotPieceBytes: random.pick([300, 2_000, 262_144]),
    nodeSessionMs: random.pick([60_000, 60_000, 3_000]),
    segmentBytes: random.pick([2_048, 8_192, 65_536, 1_048_576]),
    writeTimeoutMs: random.pick([300, 1_000, 5_000]),
    writeQuorum: random.chance(0.2) ? voters - random.below(2) : 0,
    network: isQuiet ? calmNetwork : drawNetwork(random),
    disk: drawDisk(random),
    clock: { turnMs: random.pick([0.01, 0.01, 0.1, 1]), latenessMs: random.pick([0.1, 1, 5]) },
    skewMsMax: random.pick([0, 10, 1_000, 3_600_000]),
    driftMax: random.pick([0, 0, 0.001, 0.1]),
    faults: isQuiet ? [] : drawFaults(random),
    faultEvery: { minMs: 1, meanMs: random.pick([200, 700, 3_000]) },
    faultFor: { minMs: 1, meanMs: random.pick([30, 500, 3_000]) },
    cache: random.chance(0.25) ? drawCache(random) : undefined,
    stateCheckMs: random.pick([0, 200, 2_000]),
    busyScoreMin: random.pick([0, 2, busyScoreMin]),
    outageMs: isQuiet || random.chance(0.8) ? 0 : random.pick([10_000, 10_000, longOutageMs]),
  };
}

function drawCache(random: Prng): CacheOptions {
  const policy = random.pick([
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
    "volatile-lru",
    "volatile-ttl",
    "noeviction",
  ]);
  return { bytes: random.pick([2_000, 10_000, 50_000]), policy };
}

function drawFaults(random: Prng): readonly StormFault[] {
  if (random.chance(0.7)) return stormFaults.filter(() => random.chance(0.5));
  const kinds = Array.from({ length: 1 + random.below(fewFaultsMax) }, () => random.pick(stormFaults));
  return [...new Set(kinds)];
}

function drawRaft(random: Prng): Knobs["raft"] {
  const heartbeatTicks = random.pick([1, 3, 5]);
  // The timeout must be longer than an election takes, for which a slow disk syncs three times.
  const checkQuorumTicks = heartbeatTicks * 2 + 8 + random.below(24);
  const electionTicksMin = checkQuorumTicks + 1 + random.below(20);
  return {
    ...defaultConfig,
    heartbeatTicks,
    checkQuorumTicks,
    electionTicksMin,
    // The bound is exclusive. With a single possible timeout, two simultaneous candidates would split the
    // vote forever.
    electionTicksMax: electionTicksMin + random.pick([2, 5, electionTicksMin]),
    refusedTicksMax: random.pick([1, 6]),
    appendBytesMax: random.pick([1, 200, 4_096, defaultConfig.appendBytesMax]),
    inflightMessagesMax: random.pick([1, 3, 20, defaultConfig.inflightMessagesMax]),
    inflightBytesMax: random.pick([200, 65_536, defaultConfig.inflightBytesMax]),
    uncommittedBytesMax: random.pick([4_096, defaultConfig.uncommittedBytesMax]),
  };
}

function drawNetwork(random: Prng): NetworkConditions {
  const minMs = random.pick([0.05, 0.3, 5]);
  return {
    ...calmNetwork,
    delay: { minMs, meanMs: minMs * random.pick([1.5, 3, 10]) },
    lossChance: random.pick([0, 0, 0.01, 0.1, 0.3]),
    repeatChance: random.pick([0, 0, 0.05, 0.5]),
    reorderChance: random.pick([0, 0, 0.05, 0.3]),
    holdMsMax: random.pick([5, 100, 1_000]),
    corruptChance: random.pick([0, 0, 0.001]),
    splitChance: random.pick([0, 0.1, 0.5]),
    bytesPerMs: random.pick([1_000, 10_000, 125_000]),
    queueBytesMax: random.pick([65_536, 16_777_216]),
    stallMsMax: random.pick([300, 2_000]),
    retry: { minMs: 10, meanMs: random.pick([20, 100, 500]) },
  };
}

function drawDisk(random: Prng): DiskPaceOptions {
  const minMs = random.pick([0.01, 0.05]);
  return {
    call: { minMs, meanMs: 2 * minMs },
    sync: { minMs: 2 * minMs, meanMs: random.pick([0.2, 2, 20]) },
  };
}

/** Formats the parameters as one line for the header of a report. */
export function describeKnobs(knobs: Knobs): string {
  const { raft, network, disk, clock } = knobs;
  const odds = (name: string, chance: number) => (chance > 0 ? `${name} ${chance * 100}%` : undefined);
  const words = [
    `${knobs.voters} voters${knobs.learners > 0 ? ` + ${knobs.learners} learners` : ""}`,
    knobs.spares > 0 ? `${knobs.spares} spares` : undefined,

    `heartbeat ${raft.heartbeatTicks}`,
    `quorum ${raft.checkQuorumTicks}`,
    `election ${raft.electionTicksMin}-${raft.electionTicksMax}`,
    `append ${raft.appendBytesMax}B`,
    `inflight ${raft.inflightMessagesMax}/${raft.inflightBytesMax}B`,
    `uncommitted ${raft.uncommittedBytesMax}B`,
    `snapshot ${knobs.snapshotEntries} or ${knobs.snapshotLogBytes}B of segments of ${knobs.segmentBytes}B, sent by ${knobs.snapshotPieceBytes}B`,
    knobs.nodeSessionMs < 60_000 ? `sessions of nodes ${knobs.nodeSessionMs}ms` : undefined,
    `notices deferred from score ${knobs.busyScoreMin}`,
    `write timeout ${knobs.writeTimeoutMs}ms quorum ${knobs.writeQuorum}`,
    `net ${delayText(network.delay)} ${network.bytesPerMs}B/ms queue ${network.queueBytesMax}B`,
    odds("loss", network.lossChance),
    odds("repeat", network.repeatChance),
    odds("reorder", network.reorderChance),
    odds("corrupt", network.corruptChance),
    odds("split", network.splitChance),
    `sync ${delayText(disk.sync)}`,
    `turn ${clock.turnMs}ms late ${clock.latenessMs}ms`,
    `skew ${knobs.skewMsMax}ms drift ${knobs.driftMax * 100}%`,
    `faults ${knobs.faults.join(", ") || "none"}`,
    `every ${knobs.faultEvery.meanMs}ms for ${knobs.faultFor.meanMs}ms`,
    knobs.outageMs > 0 ? `outage of ${knobs.outageMs}ms` : undefined,
    knobs.cache === undefined ? undefined : `cache of ${knobs.cache.bytes}B ${knobs.cache.policy}`,
  ];
  return words.filter((word) => word !== undefined).join("; ");
}

function delayText({ minMs, meanMs }: Delay): string {
  return `${minMs}~${Math.round(meanMs * 100) / 100}ms`;
}
