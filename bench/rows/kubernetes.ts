import { ApiServer } from "../../test/etcd/api-server.ts";
import { reserveSubnet } from "../../test/support/subnet.ts";
import { type Measured, measured } from "../load/redis-benchmark.ts";
import { Stopwatch } from "../load/stopwatch.ts";
import { isInstalled } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startEtcd, startVotersForEtcd } from "./cluster-peers.ts";
import { type Case, findingsOf } from "./measured.ts";

const objects = 2_000;
const callers = 16;
const valueBytes = 1_000;
/** Runs before the measurement, in which Node.js compiles the code path. */
const warmUpRuns = 3;
const quickDivisor = 4;

export const kubernetes: Row = {
  name: "kubernetes",
  work: `${callers} callers create ${objects} ConfigMaps of ${valueBytes} B through kube-apiserver, which is connected to all three nodes; CPU time is that of the nodes`,
  peer: "etcd, three nodes",
  writesData: true,
  isCluster: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  if (!isInstalled("kube-apiserver"))
    return findingsOf([], ["kube-apiserver is not on the PATH (conda-forge: kubernetes-server)."]);
  await using ours = await startVotersForEtcd(bench);
  await using peer = await startEtcd(bench);
  const subnet = reserveSubnet();
  await using onOurs = await ApiServer.start(
    `${subnet}.1`,
    ours.specs.map(({ etcdPort }) => `127.0.0.1:${etcdPort}`),
  );
  const peerEndpoints = peer?.specs.map(({ port }) => `127.0.0.1:${port}`);
  await using onPeer = peerEndpoints && (await ApiServer.start(`${subnet}.2`, peerEndpoints));
  const count = bench.isQuick ? objects / quickDivisor : objects;
  const runOurs = () => create(onOurs, ours.pids, count);
  const runPeer = peer && onPeer && (() => create(onPeer, peer.pids, count));
  bench.note("warming up");
  for (let i = 0; i < warmUpRuns; i++) for (const run of [runOurs, runPeer]) await run?.();
  const runs = await bench.inPairs("create", runOurs, runPeer);
  const cases: Case[] = [{ label: "create", runs, cpu: { on: "ratio", limit: 0.5 } }];
  return findingsOf(cases, missingRemarks(peer));
}

function create(server: ApiServer, pids: readonly number[], count: number): Promise<Measured> {
  const map = { metadata: { generateName: "map-" }, data: { value: "v".repeat(valueBytes) } };
  return measured(pids, count, async () => {
    const stopwatch = new Stopwatch();
    let started = 0;
    const call = async (): Promise<void> => {
      while (started++ < count) {
        const startMs = performance.now();
        const { code, message } = await server.call("POST", "/api/v1/namespaces/default/configmaps", map);
        if (code !== 201) throw new Error(`kube-apiserver replied ${code}: ${message}`);
        stopwatch.record(performance.now() - startMs);
      }
    };
    await Promise.all(Array.from({ length: callers }, call));
    return stopwatch.result(count);
  });
}
