import { type ClientLoad, clientLoad, clientLoadCommand } from "../load/client-load.ts";
import type { ClientKind } from "../load/clients.ts";
import { type ClosedLoad, closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import { fill } from "../load/fill.ts";
import { type Measured, measured } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { runsOfDuration } from "../load/warm-up.ts";
import { pick } from "../pairs.ts";
import { bareMembers } from "../peers/bare-servers.ts";
import type { Cluster, ClusterKind } from "../peers/cluster.ts";
import { kvorumVoters, withOptions, withProgram } from "../peers/kvorum-cluster.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import { onSlowDisk, type SlowDisk, slowDiskInWords, slowDisksMs } from "../peers/slow-disk/slow-disk.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Figure, Findings, Unit } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { leaderOf, startCluster } from "./cluster-peers.ts";
import { type Case, cpuFiguresOf } from "./measured.ts";

const keys = 10_000;
const connections = 50;
const ttlMs = 300;
const readModes = { default: [], leased: ["--read-mode", "lease"] } as const;
/** The approximate duration of a run, and the duration of a run on a new cluster. */
const durations = {
  full: { runMs: 2_000, coldSeconds: 12 },
  quick: { runMs: 100, coldSeconds: 1 },
} as const;
const requestsMin = 500;

interface Workload {
  readonly label: string;
  /** Whether the throughput is given instead of measured. */
  readonly hasFixedRate: boolean;
  command(requests: number): string[];
  run(cluster: Cluster, requests: number): Promise<Measured>;
}

interface Plan {
  readonly modes: readonly (keyof typeof readModes)[];
  readonly workloads: readonly Workload[];
  /** The workload in which kvorum is also compared with bare Node.js servers. */
  readonly floor?: Workload;
}

const data = `of ${valueBytes} B over 10 k random keys`;
const spread = `${connections} connections spread over all three durable members`;
const cache = `90 % GET and 10 % SET ${data} with a TTL of ${ttlMs} ms, ${spread}`;
const peer = "Redis with appendfsync always, one node";
const usualMix = overAllMembers("10 % SET", { writeEvery: 10 });

/** Mixes of GET and SET on three members, compared with one Redis that also syncs every write. */
export const durableMixRows: readonly Row[] = [
  mixRow(
    "durable-mix",
    `GET with 10 % and 50 % SET ${data}, ${spread}; the floor compares the first with bare Node.js`,
    {
      modes: ["default"],
      workloads: [usualMix, overAllMembers("50 % SET", { writeEvery: 2 })],
      floor: usualMix,
    },
  ),
  rowOf(
    "cold-start",
    `the first ${durations.full.coldSeconds} s of a new cluster with 90 % GET and 10 % SET ${data}, ${spread}`,
    measureCold,
  ),
  ...slowDisksMs.map((diskMs) =>
    slowRow("durable-mix", diskMs, `GET with 10 % SET, and only SET, ${data}, ${spread}`, {
      modes: ["default", "leased"],
      workloads: [usualMix, overAllMembers("only SET", { writeEvery: 1 })],
    }),
  ),
  mixRow("durable-cache", `2,000 and 8,000 op/s, ${cache}`, {
    modes: ["default", "leased"],
    workloads: [2_000, 8_000].map((requestsPerSecond) =>
      overAllMembers(`${requestsPerSecond} op/s`, { writeEvery: 10, ttlMs, requestsPerSecond }),
    ),
  }),
  ...slowDisksMs.map((diskMs) =>
    slowRow("durable-cache", diskMs, `2,000 op/s, ${cache}; also without a TTL`, {
      modes: ["default", "leased"],
      workloads: [
        overAllMembers("no TTL", { writeEvery: 10, requestsPerSecond: 2_000 }),
        overAllMembers("cache", { writeEvery: 10, ttlMs, requestsPerSecond: 2_000 }),
      ],
    }),
  ),
  slowRow(
    "read-connection",
    5,
    `90 % GET and 10 % SET ${data} by ${connections} callers of one client, connected to the leader of three durable members`,
    {
      modes: ["default"],
      workloads: [
        atLeader("ioredis, one connection", "ioredis-shared"),
        atLeader("ioredis, second connection for reads", "ioredis-split"),
      ],
    },
  ),
];

function overAllMembers(
  label: string,
  mix: Pick<ClosedLoad, "writeEvery" | "requestsPerSecond" | "ttlMs" | "seconds">,
): Workload {
  const load = { protocol: "redis", command: "get", connections, keys, ...mix } as const;
  return {
    label: `${label}, all members`,
    hasFixedRate: mix.requestsPerSecond !== undefined,
    command: (requests) => closedLoadCommand("PORT", { ...load, requests }),
    run: ({ specs, pids }, requests) =>
      closedLoad({ ports: specs.map(({ port }) => port), pids }, { ...load, requests }),
  };
}

function atLeader(label: string, client: ClientKind): Workload {
  const load: Omit<ClientLoad, "requests"> = { client, command: "mix", callers: connections, keys };
  return {
    label: `${label}, leader`,
    hasFixedRate: false,
    command: (requests) => clientLoadCommand("PORT", { ...load, requests }),
    run: async (cluster, requests) => {
      const { port, pids } = await leaderOf(cluster);
      return measured(pids, requests, () => clientLoad([port], { ...load, requests }, sharedCores));
    },
  };
}

function mixRow(name: string, work: string, plan: Plan): Row {
  return rowOf(name, work, (bench) => measure(bench, plan));
}

function slowRow(name: string, diskMs: number, work: string, plan: Plan): Row {
  return rowOf(`${name}-${diskMs}ms`, `${work}; ${slowDiskInWords(diskMs)}`, (bench) =>
    onSlowDisk(bench, diskMs, (disk) => measure(bench, plan, disk)),
  );
}

function rowOf(name: string, work: string, run: Row["run"]): Row {
  return { name, work, peer, writesData: true, isCluster: true, supportsBaseline: true, run };
}

async function measure(bench: Bench, { modes, workloads, floor }: Plan, disk?: SlowDisk): Promise<Findings> {
  const { runMs } = durations[bench.isQuick ? "quick" : "full"];
  const compare = async (
    label: string,
    workload: Workload,
    ours: Cluster,
    other: Cluster,
  ): Promise<Figure[]> => {
    const on = (cluster: Cluster) =>
      runsOfDuration(runMs, requestsMin, (requests) => workload.run(cluster, requests));
    const traits = { isSlow: workload.hasFixedRate || disk !== undefined };
    recordCommand(bench, workload);
    return figuresOf(
      { label, runs: await bench.inWarmPairs(label, on(ours), on(other), traits) },
      workload,
      disk,
    );
  };
  const figures: Figure[] = [];
  for (const mode of modes.filter(bench.wants)) {
    const voters = withOptions(kvorumVoters, readModes[mode]);
    await using ours = await startFilled(bench, { kind: voters }, disk);
    await using other = await startFilled(bench, peerOf(bench, voters), disk);
    for (const workload of workloads) {
      figures.push(...(await compare(`${mode} ${workload.label}`, workload, ours, other)));
      if (workload !== floor || bench.baseline !== undefined || !bench.wants("floor")) continue;
      await using bare = await startFilled(bench, { kind: bareMembers("map") }, disk);
      figures.push(...(await compare("floor", workload, ours, bare)));
    }
  }
  return { figures, charts: [] };
}

/** Starts a new cluster for each run. */
async function measureCold(bench: Bench): Promise<Findings> {
  const seconds = durations[bench.isQuick ? "quick" : "full"].coldSeconds;
  const workload = overAllMembers("10 % SET", { writeEvery: 10, seconds });
  const onNew = (side: Side) => async () => {
    await using cluster = await startFilled(bench, side);
    return await workload.run(cluster, Number.MAX_SAFE_INTEGER);
  };
  recordCommand(bench, workload);
  const label = "first seconds";
  const runs = await bench.inPairs(label, onNew({ kind: kvorumVoters }), onNew(peerOf(bench, kvorumVoters)));
  return { figures: figuresOf({ label, runs }, workload), charts: [] };
}

interface Side {
  readonly kind: ClusterKind;
  readonly size?: number;
}

function peerOf({ baseline }: Bench, voters: ClusterKind): Side {
  return baseline === undefined ? { kind: durableRedis, size: 1 } : { kind: withProgram(voters, baseline) };
}

async function startFilled(bench: Bench, { kind, size }: Side, disk?: SlowDisk): Promise<Cluster> {
  const cluster = await startCluster(bench, disk?.under(kind) ?? kind, size);
  await fill(await cluster.leader(), { from: 0, to: keys });
  return cluster;
}

function recordCommand(bench: Bench, workload: Workload): void {
  bench.started(shown(pinned(sharedCores, workload.command(0))).replace("--requests 0", "--requests N"));
}

function figuresOf({ label, runs }: Case, { hasFixedRate }: Workload, disk?: SlowDisk): Figure[] {
  const latency = (name: string, unit: Unit, measured: (run: Measured) => number): Figure => ({
    name: `${label} ${name}`,
    unit,
    better: "lower",
    ...pick(runs, measured),
  });
  const hasReads = runs.ours.every((run) => run.mixMs !== undefined);
  const setMs = (run: Measured, percentile: "p50" | "p99"): number =>
    (run.mixMs?.set ?? run.latencyMs)[percentile];
  return [
    {
      name: `${label} ${hasFixedRate ? "rate reached" : "throughput"}`,
      unit: "op/s",
      better: "higher",
      ...pick(runs, (run) => run.opsPerSecond),
    },
    ...cpuFiguresOf({ label, runs }),
    ...(hasFixedRate ? coreFiguresOf({ label, runs }) : []),
    latency("p99", "ms", (run) => run.latencyMs.p99),
    ...(hasReads ? (["p50", "p90", "p99"] as const) : []).map((percentile) =>
      latency(`GET ${percentile}`, "ms", (run) => run.mixMs!.get[percentile]),
    ),
    ...(["p50", "p99"] as const).flatMap((percentile) => [
      latency(`SET ${percentile}`, "ms", (run) => setMs(run, percentile)),
      ...(disk === undefined
        ? []
        : [latency(`SET ${percentile} in disk writes`, "x", (run) => setMs(run, percentile) / disk.writeMs)]),
    ]),
  ];
}

/** Returns the CPU use of all members and of the busiest one, as a percentage of one core. */
function coreFiguresOf({ label, runs }: Case): Figure[] {
  const use = (name: string, microsPerOp: (run: Measured) => number): Figure => ({
    name: `${label} CPU use${name}`,
    unit: "%",
    better: "lower",
    ...pick(runs, (run) => (microsPerOp(run) * run.opsPerSecond) / 10_000),
  });
  return [
    use("", (run) => run.cpuMicrosPerOp),
    use(" of the busiest member", (run) => Math.max(...run.memberMicrosPerOp)),
  ];
}
