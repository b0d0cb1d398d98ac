import { setTimeout as sleep } from "node:timers/promises";
import { closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import { fill } from "../load/fill.ts";
import { type Measured, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { runsOfDuration } from "../load/warm-up.ts";
import { preciseCpuMicros } from "../measure/cpu.ts";
import { pick } from "../pairs.ts";
import type { Cluster } from "../peers/cluster.ts";
import { DelayedNetwork } from "../peers/delayed-network.ts";
import { kvorumVoters, withOptions } from "../peers/kvorum-cluster.ts";
import { inMemoryRedis } from "../peers/redis-replicas.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { startBaseline, startCluster } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

const keys = 10_000;
const readModes = { default: [], leased: ["--read-mode", "lease"] } as const;
/** The approximate duration of a run. */
const runMs = { full: 800, quick: 100 } as const;
/** Enough for a run to take several milliseconds, which is the unit in which redis-benchmark measures it. */
const requestsMin = { single: 200, concurrent: 2_000 } as const;

interface Workload {
  readonly command: "GET" | "SET" | "mix";
  readonly at: "leader" | "follower" | "all members";
  readonly connections: number;
}

interface Run extends Measured {
  readonly leaderMicrosPerOp: number;
}

const gets: readonly Workload[] = [
  { command: "GET", at: "follower", connections: 50 },
  { command: "GET", at: "follower", connections: 1 },
  { command: "GET", at: "leader", connections: 50 },
  { command: "GET", at: "leader", connections: 1 },
];
const mixes: readonly Workload[] = [
  { command: "mix", at: "all members", connections: 50 },
  { command: "mix", at: "follower", connections: 50 },
  { command: "mix", at: "follower", connections: 1 },
  { command: "mix", at: "leader", connections: 50 },
];
const followerSet: Workload = { command: "SET", at: "follower", connections: 1 };

export const readRows: readonly Row[] = [
  readRow("reads", "GET", gets, 0),
  readRow("reads-1ms", "GET, then SET,", [...gets, followerSet], 1),
  readRow("mixed", "90 % GET and 10 % SET", mixes, 0),
  readRow("mixed-1ms", "90 % GET and 10 % SET", mixes, 1),
];

function readRow(name: string, commands: string, workloads: readonly Workload[], roundTripMs: number): Row {
  const delay = roundTripMs > 0 ? ` with a round trip of ${roundTripMs} ms between them` : "";
  return {
    name,
    work: `${commands} of ${valueBytes} B over 10 k random keys, three durable nodes${delay}; default and leased reads, 50 connections and 1 (c)`,
    peer: "Redis without persistence, one node",
    writesData: true,
    isCluster: true,
    supportsBaseline: true,
    run: (bench) => measure(bench, workloads, roundTripMs),
  };
}

async function measure(bench: Bench, workloads: readonly Workload[], roundTripMs: number): Promise<Findings> {
  await using network = roundTripMs > 0 ? await DelayedNetwork.start(roundTripMs) : undefined;
  const voters = network?.voters ?? kvorumVoters;
  const ms = runMs[bench.isQuick ? "quick" : "full"];
  const hasBaseline = bench.baseline !== undefined;
  const cases: Case[] = [];
  const details: Figure[] = [];
  for (const [mode, options] of Object.entries(readModes)) {
    if (!bench.wants(mode)) continue;
    await using ours = await startCluster(bench, withOptions(voters, options));
    await using peer = (await startBaseline(bench, voters)) ?? (await startCluster(bench, inMemoryRedis, 1));
    for (const cluster of [ours, peer]) await fill(await cluster.leader(), { from: 0, to: keys });
    for (const workload of workloads) {
      const { command, at, connections } = workload;
      // Without reads, no member holds a lease, so the modes do not differ.
      if (command === "SET" && mode === "leased") continue;
      const label = `${mode} ${command}, ${at}, c${connections}`;
      const on = (cluster: Cluster) =>
        runsOfDuration(ms, connections === 1 ? requestsMin.single : requestsMin.concurrent, (requests) =>
          runOnce(bench, cluster, workload, requests),
        );
      const runOurs = on(ours);
      const runs = await bench.inWarmPairs(label, runOurs, on(peer));
      cases.push({ label, runs });
      if (command === "mix") {
        details.push({
          name: `${label} p50 of SET`,
          unit: "ms",
          better: "lower",
          ...pick(runs, (run) => run.mixMs!.set.p50),
        });
      } else if (command === "GET" && at === "follower") {
        const micros = pick(hasBaseline ? runs : { ...runs, peer: [] }, (run) => run.leaderMicrosPerOp);
        details.push({ name: `${label} CPU of the leader`, unit: "µs/op", better: "lower", ...micros });
      }
      if (network !== undefined && cases.length === 1)
        details.push(...(await networkMetrics(network, runOurs, ms)));
    }
  }
  const findings = findingsOf(cases, [sharedCoresRemark(cases, bench.peerName)]);
  return { ...findings, figures: [...findings.figures, ...details] };
}

async function runOnce(
  bench: Bench,
  cluster: Cluster,
  { command, at, connections }: Workload,
  requests: number,
): Promise<Run> {
  const { specs, pids } = cluster;
  const leader = await cluster.leader();
  // A single Redis has no follower.
  const follower = specs.find((spec) => spec !== leader) ?? leader;
  const ports = { leader: [leader], follower: [follower], "all members": specs }[at].map(({ port }) => port);
  const record = (words: readonly string[]): void =>
    bench.started(shown(pinned(sharedCores, words)).replace(/( -n| --requests) \d+/, "$1 N"));
  const leaderMicros = (): number => preciseCpuMicros([cluster.pidOf(leader)]);
  const startMicros = leaderMicros();
  let result: Measured;
  if (command === "mix") {
    const load = { protocol: "redis", command: "get", writeEvery: 10, connections, keys, requests } as const;
    record(closedLoadCommand("PORT", load));
    result = await closedLoad({ ports, pids }, load);
  } else {
    const load = {
      command: command === "GET" ? "get" : "set",
      pipeline: 1,
      connections,
      keys,
      valueBytes,
      requests,
    } as const;
    record(redisBenchmarkCommand("PORT", load));
    result = await redisBenchmark({ port: ports[0]!, pids }, load, sharedCores);
  }
  return { ...result, leaderMicrosPerOp: (leaderMicros() - startMicros) / requests };
}

/** Measures the round trip without load and during `load`, and the CPU use of the proxy during `load`. */
async function networkMetrics(
  network: DelayedNetwork,
  load: () => Promise<Run>,
  loadMs: number,
): Promise<Figure[]> {
  const metric = (name: string, unit: Figure["unit"], value: number): Figure => {
    return { name, unit, better: "lower", ours: [value], peer: [] };
  };
  const idleMs = await network.roundTripMs();
  // The probe starts after the load generator has connected.
  const [loadedMs] = await Promise.all([sleep(loadMs / 4).then(() => network.roundTripMs()), load()]);
  const [startMs, startMicros] = [performance.now(), preciseCpuMicros([network.pid])];
  await load();
  const cores = (preciseCpuMicros([network.pid]) - startMicros) / 1_000 / (performance.now() - startMs);
  return [
    metric("round trip", "ms", idleMs),
    metric("round trip under load", "ms", loadedMs),
    metric("CPU of the proxy under load", "%", 100 * cores),
  ];
}
