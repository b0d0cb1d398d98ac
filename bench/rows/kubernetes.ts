import net from "node:net";
import { ApiServer } from "../../test/etcd/api-server.ts";
import { reserveSubnet } from "../../test/support/subnet.ts";
import { etcdCalls } from "../load/etcd-requests.ts";
import { type Measured, measured } from "../load/redis-benchmark.ts";
import { Stopwatch } from "../load/stopwatch.ts";
import type { Cluster } from "../peers/cluster.ts";
import { isInstalled } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startEtcd, startVotersForEtcd } from "./cluster-peers.ts";
import { type Case, findingsOf } from "./measured.ts";

const objects = 2_000;
const callers = 16;
const valueBytes = 1_000;
const quickDivisor = 4;

export const kubernetes: Row = {
  name: "kubernetes",
  work: `${callers} callers create ${objects} ConfigMaps of ${valueBytes} B through kube-apiserver, which is connected to all three nodes; CPU time is that of the nodes`,
  peer: "etcd, three nodes",
  writesData: true,
  isCluster: true,
  supportsBare: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  if (!isInstalled("kube-apiserver"))
    return findingsOf([], ["kube-apiserver is not on the PATH (conda-forge: kubernetes-server)."]);
  await using ours = await startVotersForEtcd(bench);
  await using peer = await startEtcd(bench);
  const subnet = reserveSubnet();
  const endpoints = ours.specs.map(({ etcdPort }) => `127.0.0.1:${etcdPort}`);
  await using onOurs = bench.bare ? undefined : await ApiServer.start(`${subnet}.1`, endpoints);
  const peerEndpoints = peer?.specs.map(({ port }) => `127.0.0.1:${port}`);
  await using onPeer = peerEndpoints && (await ApiServer.start(`${subnet}.2`, peerEndpoints));
  const count = bench.isQuick ? objects / quickDivisor : objects;
  const server = onOurs ?? onPeer;
  if (server === undefined) return findingsOf([], missingRemarks(peer));
  // Bare servers cannot serve kube-apiserver. They get one put for each object that it creates in etcd, and so
  // work at the same rate and with the same competition for the CPU and its caches.
  const puts = onOurs === undefined ? Array.from({ length: callers }, (_, i) => putsTo(ours, i)) : [];
  const runOurs = () => create(server, ours.pids, count, puts);
  const runPeer = peer && onPeer && (() => create(onPeer, peer.pids, count));
  const runs = await bench.inWarmPairs("create", runOurs, runPeer, { addsData: true });
  const cases: Case[] = [{ label: "create", runs }];
  return findingsOf(cases, missingRemarks(peer));
}

/** Writes a new key of an object's size. */
type Put = () => Promise<void>;

function putsTo({ specs }: Cluster, caller: number): Put {
  const socket = net.connect({
    host: "127.0.0.1",
    port: specs[caller % specs.length]!.etcdPort,
    noDelay: true,
  });
  // The connection is reset when the servers are killed.
  socket.on("error", () => {});
  let onAnswer = (_error: string | undefined): void => {};
  const send = etcdCalls("put", socket, (error) => onAnswer(error), valueBytes);
  let sent = 0;
  return () =>
    new Promise((resolve, reject) => {
      onAnswer = (error) => (error === undefined ? resolve() : reject(new Error(error)));
      send(caller + callers * sent++);
    });
}

/** Creates `count` objects. After each, the caller executes its function in `puts`, if there is one. */
function create(
  server: ApiServer,
  pids: readonly number[],
  count: number,
  puts: readonly Put[] = [],
): Promise<Measured> {
  const map = { metadata: { generateName: "map-" }, data: { value: "v".repeat(valueBytes) } };
  return measured(pids, count, async () => {
    const stopwatch = new Stopwatch();
    let started = 0;
    const call = async (caller: number): Promise<void> => {
      while (started++ < count) {
        const startMs = performance.now();
        const { code, message } = await server.call("POST", "/api/v1/namespaces/default/configmaps", map);
        if (code !== 201) throw new Error(`kube-apiserver replied ${code}: ${message}`);
        stopwatch.record(performance.now() - startMs);
        await puts[caller]?.();
      }
    };
    await Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
    return stopwatch.result(count);
  });
}
