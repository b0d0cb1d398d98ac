import { type ClientLoad, clientLoad, clientLoadCommand } from "../load/client-load.ts";
import type { ClientKind } from "../load/clients.ts";
import { type ClosedLoad, closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import { fill } from "../load/fill.ts";
import type { MixLatencyMs } from "../load/mix-latency.ts";
import { valueBytes } from "../load/set-batch.ts";
import { warmUp } from "../load/warm-up.ts";
import { type Pairs, pick } from "../pairs.ts";
import type { Cluster, ClusterKind } from "../peers/cluster.ts";
import { kvorumVoters, withOptions, withProgram } from "../peers/kvorum-cluster.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import { SlowDisk } from "../peers/slow-disk.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { startCluster } from "./cluster-peers.ts";

const keys = 10_000;
const connections = 50;
const slowSyncMs = 5;
const cacheLoad = { requestsPerSecond: 2_000, ttlMs: 300 } as const;
const readModes = { default: [], leased: ["--read-mode", "lease"] } as const;
/** The approximate durations of a run, and of kvorum's warm-up before the first workload and each later one. */
const durations = {
  full: { runMs: 2_000, firstWarmUpMs: 8_000, warmUpMs: 2_000 },
  quick: { runMs: 100, firstWarmUpMs: 0, warmUpMs: 0 },
} as const;
/** V8 optimizes code by the number of calls, which a fixed rate reaches this much later than a closed loop. */
const fixedRateWarmUpFactor = 4;
const requestsMin = 500;

interface Run {
  readonly opsPerSecond: number;
  readonly mixMs?: MixLatencyMs;
}

interface Workload {
  readonly label: string;
  /** Whether the throughput is given instead of measured. */
  readonly hasFixedRate: boolean;
  command(requests: number): string[];
  run(cluster: Cluster, requests: number): Promise<Run>;
}

interface Plan {
  /** The delay that is added to every sync of both sides. */
  readonly syncMs: number;
  readonly modes: readonly (keyof typeof readModes)[];
  readonly workloads: readonly Workload[];
}

const data = `of ${valueBytes} B over 10 k random keys`;
const spread = `${connections} connections spread over all three durable members`;
const slow = `${slowSyncMs} ms added to every sync of both sides`;

/** Mixes of GET and SET on three members, compared with one Redis that also syncs every write. */
export const durableMixRows: readonly Row[] = [
  mixRow("durable-mix", `GET with 10 % and 50 % SET ${data}, ${spread}`, {
    syncMs: 0,
    modes: ["default"],
    workloads: [
      overAllMembers("10 % SET", { writeEvery: 10 }),
      overAllMembers("50 % SET", { writeEvery: 2 }),
    ],
  }),
  mixRow("durable-mix-5ms", `90 % GET and 10 % SET ${data}, ${spread}; ${slow}`, {
    syncMs: slowSyncMs,
    modes: ["default", "leased"],
    workloads: [overAllMembers("10 % SET", { writeEvery: 10 })],
  }),
  mixRow(
    "durable-cache-5ms",
    `2,000 op/s, 90 % GET and 10 % SET ${data} with a TTL of ${cacheLoad.ttlMs} ms, ${spread}; ${slow}`,
    {
      syncMs: slowSyncMs,
      modes: ["default", "leased"],
      workloads: [overAllMembers("cache", { writeEvery: 10, ...cacheLoad })],
    },
  ),
  mixRow(
    "read-connection-5ms",
    `90 % GET and 10 % SET ${data} by ${connections} callers of one client, connected to the leader of three durable members; ${slow}`,
    {
      syncMs: slowSyncMs,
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
  mix: Pick<ClosedLoad, "writeEvery" | "requestsPerSecond" | "ttlMs">,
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
    run: async (cluster, requests) =>
      clientLoad([(await cluster.leader()).port], { ...load, requests }, sharedCores),
  };
}

function mixRow(name: string, work: string, plan: Plan): Row {
  return {
    name,
    work,
    peer: "Redis with appendfsync always, one node",
    writesData: true,
    isCluster: true,
    supportsBaseline: true,
    run: (bench) => measure(bench, plan),
  };
}

async function measure(bench: Bench, { syncMs, modes, workloads }: Plan): Promise<Findings> {
  const { baseline } = bench;
  const disk = syncMs > 0 ? new SlowDisk(syncMs, bench.dataFolder()) : undefined;
  const start = (kind: ClusterKind, size?: number): Promise<Cluster> =>
    startCluster(bench, disk?.under(kind) ?? kind, size);
  const { runMs, firstWarmUpMs, warmUpMs } = durations[bench.isQuick ? "quick" : "full"];
  const figures: Figure[] = [];
  for (const mode of modes) {
    const voters = withOptions(kvorumVoters, readModes[mode]);
    await using ours = await start(voters);
    await using peer = await (baseline === undefined
      ? start(durableRedis, 1)
      : start(withProgram(voters, baseline)));
    for (const cluster of [ours, peer]) {
      await fill(await cluster.leader(), { from: 0, to: keys });
      await disk?.verify(cluster);
    }
    for (const workload of workloads) {
      const label = `${mode} ${workload.label}`;
      bench.started(shown(pinned(sharedCores, workload.command(0))).replace("--requests 0", "--requests N"));
      bench.note(`${label}, warming up`);
      const ms =
        (workload === workloads[0] ? firstWarmUpMs : warmUpMs) *
        (workload.hasFixedRate ? fixedRateWarmUpFactor : 1);
      const runs = await bench.inPairs(
        label,
        await warmUp({ ms, runMs, requestsMin }, (requests) => workload.run(ours, requests)),
        await warmUp({ ms: baseline === undefined ? 0 : ms, runMs, requestsMin }, (requests) =>
          workload.run(peer, requests),
        ),
      );
      figures.push(...figuresOf(label, runs, workload));
    }
  }
  return { figures, charts: [] };
}

function figuresOf(label: string, runs: Pairs<Run>, { hasFixedRate }: Workload): Figure[] {
  const latency = (command: keyof MixLatencyMs, percentile: "p50" | "p90" | "p99"): Figure => ({
    name: `${label} ${command.toUpperCase()} ${percentile}`,
    unit: "ms",
    better: "lower",
    ...pick(runs, (run) => run.mixMs![command][percentile]),
  });
  return [
    {
      name: `${label} ${hasFixedRate ? "rate reached" : "throughput"}`,
      unit: "op/s",
      better: "higher",
      ...pick(runs, (run) => run.opsPerSecond),
    },
    latency("get", "p50"),
    latency("get", "p90"),
    latency("get", "p99"),
    latency("set", "p50"),
    latency("set", "p99"),
  ];
}
