import { once } from "node:events";
import net from "node:net";
import { join } from "node:path";
import { closedLoad } from "../load/closed-load.ts";
import { Cluster, type ClusterKind } from "../peers/cluster.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startEtcd } from "./cluster-peers.ts";
import { type Case, findingsOf } from "./measured.ts";

/** The load of `etcd-api`, and a single caller, for whom every write is a round of its own. */
const levels = [
  { connections: 51, requests: 24_000 },
  { connections: 1, requests: 2_000 },
] as const;
const keys = 10_000;
const quickDivisor = 4;

const bareMembers: ClusterKind = {
  name: "bare Node.js",
  command: ({ folder, port, peerPort }, specs) => [
    ...[process.execPath, join(import.meta.dirname, "../peers/bare-member.js"), folder],
    ...[port, peerPort, specs[0]!.peerPort].map(String),
  ],
  async serves(port) {
    const socket = net.connect(port, "127.0.0.1");
    await once(socket, "connect");
    socket.destroy();
  },
  leads: () => Promise.reject(new Error("bare members do not report their role")),
};

export const floor: Row = {
  name: "floor",
  work: "Instead of kvorum, three bare Node.js processes that only forward, replicate and sync each gRPC put; 51 connections (c), a third of them to each, then one to a follower",
  peer: "etcd, three nodes, by gRPC",
  writesData: true,
  isCluster: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using bare = await Cluster.start(bareMembers, 3, bench.dataFolder);
  await using peer = await startEtcd(bench);
  for (const command of bare.commands) bench.started(command);
  const cases: Case[] = [];
  for (const { connections, requests: count } of levels) {
    const requests = bench.isQuick ? count / quickDivisor : count;
    const load = { protocol: "etcd", command: "put", connections, keys, requests } as const;
    const on = (cluster: Cluster) => async () => {
      const leader = cluster === bare ? bare.specs[0]! : await cluster.leader();
      const followersFirst = [...cluster.specs.filter((spec) => spec !== leader), leader];
      return closedLoad({ pids: cluster.pids, ports: followersFirst.map(({ port }) => port) }, load);
    };
    await on(bare)();
    const label = `c${connections}`;
    cases.push({ label, runs: await bench.inPairs(label, on(bare), peer && on(peer)) });
  }
  return findingsOf(cases, missingRemarks(peer));
}
