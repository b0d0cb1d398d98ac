import { setTimeout as pause } from "node:timers/promises";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startBaseline, startEtcd, startVoters } from "./cluster-peers.ts";
import { chartsOf, type Fault, figuresOf, seenRemark, writesInWords, writesUnder } from "./writes-under.ts";

const kills = { ours: 30, peer: 5 } as const;
const quickKills = { ours: 3, peer: 2 } as const;
/**
 * Both systems have usually elected a leader by then. The measurement still waits for clients that take
 * longer.
 */
const electedMs = 1_000;

export const failoverKill: Row = {
  name: "failover-kill",
  work: `kill -9 of the leader under load, repeatedly: the longest time without an acknowledgement, for each client, those of the dead leader included. Three nodes that sync every write on a majority; ${writesInWords}`,
  peer: "etcd, three nodes, default settings",
  writesData: true,
  isCluster: true,
  supportsBaseline: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const { ours: ourKills, peer: peerKills } = bench.isQuick ? quickKills : kills;
  await using ours = await startVoters(bench);
  const seen = { ours: [await writesUnder(bench, "redis", ours, killing(ourKills))] };
  await ours[Symbol.asyncDispose]();
  await using peer = (await startBaseline(bench)) ?? (await startEtcd(bench));
  const isEtcd = bench.baseline === undefined;
  const fault = killing(isEtcd ? peerKills : ourKills);
  const both = {
    ...seen,
    peer: peer === undefined ? [] : [await writesUnder(bench, isEtcd ? "etcd" : "redis", peer, fault)],
  };
  return {
    figures: figuresOf(both),
    charts: chartsOf(both),
    remarks: [seenRemark(both, isEtcd ? "etcd" : bench.peerName), ...missingRemarks(peer)],
  };
}

function killing(count: number): Fault {
  return {
    count,
    strike: async (leader, cluster) => {
      await cluster.kill(leader);
      await pause(electedMs);
    },
    heal: async (leader, cluster) => {
      cluster.start(leader);
      await cluster.serves(leader);
    },
  };
}
