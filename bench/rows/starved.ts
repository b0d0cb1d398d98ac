import { setTimeout as pause } from "node:timers/promises";
import type { Protocol } from "../load/write-lane.ts";
import { WriteLoad } from "../load/write-load.ts";
import { termAt } from "../peers/ask.ts";
import type { Cluster } from "../peers/cluster.ts";
import { etcdCall } from "../peers/etcd-cluster.ts";
import { sharedCores, spawnPinned } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startEtcd, startVoters } from "./cluster-peers.ts";

const durationMs = 15_000;
const quickDurationMs = 5_000;
const busyProcesses = 64;
/** The longest time for which an emulated CPU quota stops a process, and the time that it then runs. */
const stoppedMsMax = 900;
const runningMs = 100;

/** The process IDs, grouped by member number. */
type Groups = readonly (readonly number[])[];
/** Starves the processes until the monotonic time `untilMs`. */
type Starve = (groups: Groups, untilMs: number) => Promise<unknown>;

const loads: Readonly<Record<string, Starve>> = {
  "beside busy processes": besideBusyProcesses,
  "one quota for all members": (groups, untilMs) => throttle(groups.flat(), untilMs, 0),
  "a quota for each member": (groups, untilMs) =>
    Promise.all(groups.map((pids, i) => throttle(pids, untilMs, i))),
};

export const starved: Row = {
  name: "starved",
  work: `Elections while three nodes are short of CPU, under writes from 15 clients: beside ${busyProcesses} busy processes, and under CPU quotas that stop the nodes for up to ${stoppedMsMax} ms after every ${runningMs} ms. Both clusters run at the same time`,
  peer: "etcd, three nodes, default settings",
  writesData: true,
  isCluster: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await startVoters(bench);
  await using peer = await startEtcd(bench);
  using _ourLoad = await loadOn(ours, "redis");
  using _peerLoad = peer && (await loadOn(peer, "etcd"));
  // A member of kvorum and the member of etcd with the same number are stopped together.
  const groups = ours.pids.map((pid, i) => [pid, ...(peer?.pids.slice(i, i + 1) ?? [])]);
  const terms = (): Promise<[number, number]> =>
    Promise.all([termOf(ours, termAt), peer === undefined ? 0 : termOf(peer, etcdTerm)]);
  const figures: Figure[] = [];
  const remarks: string[] = [];
  for (const [name, starve] of Object.entries(loads)) {
    bench.note(name);
    const before = await terms();
    await starve(groups, performance.now() + (bench.isQuick ? quickDurationMs : durationMs));
    const [our, their] = (await terms()).map((term, i) => term - before[i]!) as [number, number];
    // A ratio with 0 is undefined, so etcd's count is reported as a remark.
    figures.push({ name, unit: "elections", better: "lower", ours: [our], peer: [] });
    if (peer !== undefined) remarks.push(`Elections of etcd, ${name}: ${their}.`);
  }
  return { figures, charts: [], remarks: [...remarks, ...missingRemarks(peer)] };
}

async function loadOn({ specs }: Cluster, protocol: Protocol): Promise<WriteLoad> {
  const load = new WriteLoad({ protocol, ports: specs.map(({ port }) => port), clients: 15, paceMs: 5 });
  await load.returnHome();
  return load;
}

async function besideBusyProcesses(_groups: Groups, untilMs: number): Promise<void> {
  const spin = ["sh", "-c", "while :; do :; done"];
  const children = Array.from({ length: busyProcesses }, () => spawnPinned(sharedCores, spin, "ignore"));
  await pause(untilMs - performance.now());
  for (const child of children) child.kill("SIGKILL");
}

/** Emulates a CPU quota. The stops grow to their full length, as when a neighbor's load rises, and `phase` shifts them. */
async function throttle(pids: readonly number[], untilMs: number, phase: number): Promise<void> {
  for (let cycle = 1; performance.now() < untilMs; cycle++) {
    await pause(runningMs);
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    const share = 0.5 + (((cycle + 3 * phase) * 0.618) % 0.5);
    await pause(Math.min(cycle * 250, stoppedMsMax) * share);
    for (const pid of pids) process.kill(pid, "SIGCONT");
  }
}

/** Returns the highest term among the members. Each election raises it by one. */
async function termOf(cluster: Cluster, termOfPort: (port: number) => Promise<number>): Promise<number> {
  for (const spec of cluster.specs) await cluster.serves(spec);
  return Math.max(...(await Promise.all(cluster.specs.map(({ port }) => termOfPort(port)))));
}

async function etcdTerm(port: number): Promise<number> {
  return Number(((await etcdCall(port, "maintenance/status", {})) as { raftTerm: string }).raftTerm);
}
