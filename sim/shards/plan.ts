import type { Prng } from "../prng.ts";
import { describeLimits, drawLimits, type Limits } from "../run/low-limits.ts";
import { type RunOptions, usualSeconds } from "../run/options.ts";
import { knobsOf } from "../run/parameters.ts";
import { drawKnobs, type Knobs } from "../world/knobs.ts";
import { type FaultOptions, splitFaults } from "./faults.ts";
import type { Flags } from "./node.ts";

/** The parameters of a run with shards. Those of the machines are in `Knobs`. */
export interface Plan {
  readonly shards: number;
  /** The number of members of each shard. */
  readonly members: number;
  readonly clients: number;
  /** The number of long faults after the shards have settled. */
  readonly stalls: number;
  /** The number of faults after that, which forwarding must hide. */
  readonly failovers: number;
  /** The number of pipelines of random commands that each client sends after that. */
  readonly commands: number;
  /** The number of operations that the controller executes; 0 if the simulator takes its place. */
  readonly operations: number;
  /** The simulated time after which faults end, even if splits remain. */
  readonly seconds: number;
  /** Whether connections break only when a process dies. */
  readonly isCalm: boolean;
  readonly faults: FaultOptions;
  readonly flags: Flags;
  /** The limits that the seed lowers. */
  readonly limits: Limits;
  /** Whether the run has clients that check expired reads and WATCH, and ends with the check of resources at rest. */
  readonly checksFeatures: boolean;
}

/** The random part of a plan. */
export interface SplitParameters
  extends Pick<Plan, "members" | "isCalm" | "flags">,
    Pick<FaultOptions, "aimChance" | "every"> {
  /** Whether a write needs all members, in runs with one shard. */
  readonly writesToAll: boolean;
}

function drawSplits(random: Prng): SplitParameters {
  return {
    members: random.pick([1, 3, 3, 3]),
    isCalm: random.chance(0.5),
    aimChance: random.pick([0.15, 0.3, 0.6]),
    every: { minMs: 100, meanMs: random.pick([1_500, 10_000]) },
    flags: {
      redirect: random.pick(["forward", "forward", "moved"]),
      "read-mode": random.pick(["linearizable", "lease", "quorum"]),
      "election-timeout": random.pick(["200", "500"]),
      "write-timeout": random.pick(["1000", "5000"]),
    },
    writesToAll: random.chance(0.25),
  };
}

export function drawPlan(seed: number, random: Prng, options: RunOptions): Plan {
  const drawn = options.parameters?.splits ?? drawSplits(random);
  const { stalls = 0, failovers = 0, commands = 0, operations = 0 } = options;
  const isTimed = stalls + failovers + commands > 0;
  const { shards = operations > 0 ? 4 : stalls + commands > 0 ? 1 : 2 } = options;
  const members = options.voters ?? (failovers > 0 ? 3 : drawn.members);
  const allowed: readonly string[] = options.faults ?? (isTimed ? [] : splitFaults);
  const { parameters } = options;
  const onlySplits = !isTimed && operations === 0;
  return {
    limits: parameters?.limits ?? (onlySplits ? drawLimits(seed, false) : {}),
    checksFeatures: onlySplits && (parameters?.checksResources ?? true),
    shards,
    members,
    stalls,
    failovers,
    commands,
    operations,
    clients: options.clients ?? (isTimed ? 0 : 11),
    seconds: options.seconds ?? Math.max(usualSeconds, operations * (options.aims?.length ? 30 : 5)),
    isCalm: options.isCalm ?? (drawn.isCalm || isTimed),
    faults: {
      kinds: splitFaults.filter((fault) => fault === "snapshot" || allowed.includes(fault)),
      aims: options.aims ?? [],
      aimChance: drawn.aimChance,
      every: drawn.every,
    },
    flags: {
      ...drawn.flags,
      "notify-keyspace-events": "Ex",
      ...(isTimed && { redirect: "forward", "write-timeout": "5000" }),
      ...(commands > 0 && { databases: "64" }),
      ...(shards === 1 && drawn.writesToAll && { "write-quorum": String(members) }),
    },
  };
}

/** Draws the machines' parameters. Their disks sync fast enough for a learner to catch up with small segments. */
export function drawMachines(
  random: Prng,
  { stalls, failovers, commands, operations, parameters }: RunOptions,
): Knobs {
  if (parameters !== undefined) return knobsOf(parameters);
  const knobs = drawKnobs(random);
  // Deadlines are checked against simulated time, and no member may stall by chance.
  const quick = { minMs: 0.05, meanMs: 0.2 };
  if (commands) {
    // Each slice takes an event loop iteration, and there are thousands.
    const clock = { ...knobs.clock, turnMs: Math.min(knobs.clock.turnMs, 0.1) };
    const sync = { minMs: 0.05, meanMs: random.pick([0.2, 2]) };
    return { ...knobs, driftMax: 0, skewMsMax: 0, clock, disk: { call: quick, sync } };
  }
  if (stalls || failovers) return { ...knobs, driftMax: 0, skewMsMax: 0, disk: { call: quick, sync: quick } };
  const sync = { ...knobs.disk.sync, meanMs: Math.min(knobs.disk.sync.meanMs, 5) };
  // Clients check TTLs against simulated time.
  return { ...knobs, ...(operations && { driftMax: 0, skewMsMax: 10 }), disk: { ...knobs.disk, sync } };
}

export function describePlan({ shards, members, clients, isCalm, faults, flags, limits }: Plan): string {
  return [
    `${shards} shards of ${members} members`,
    `${clients} clients`,
    ...Object.entries(flags).map(([name, value]) => `${name} ${value}`),
    faults.aims.length > 0
      ? faults.aims.join(", ")
      : `faults ${faults.kinds.join(", ")} at ${faults.aimChance * 100}% of the steps and every ${faults.every.meanMs}ms`,
    ...(isCalm ? [] : ["connections break"]),
    ...describeLimits(limits),
  ].join("; ");
}

/**
 * The limits of every run of whole nodes. With little data a sweep takes several entries and a snapshot compacts the
 * log, and the longest faults make an operation fail.
 */
export const wholeNodeLimits: Limits = {
  newMemberStalledMsMax: 7_000,
  sweptKeysPerCommand: 16,
  logSegmentBytesMin: 16_384,
  logSegmentBytesMax: 16_384,
  logBallastBytes: 65_536,
};
