import { elementsOf, queueLoad } from "../load/queue-load.ts";
import { pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

/** The number of blocked clients. Each consumes one element per batch. */
const workers = 50;
/** Batches per run. A run takes about a second. */
const batches = 400;
const quickDivisor = 10;

/** Compares blocking queue consumers with Redis. */
export const queues: Row = {
  name: "queues",
  work: `elements of 64 B to ${workers} blocked clients, one each per batch: LPUSH with BRPOP, XADD with XREADGROUP and XACK; one node in memory on one core`,
  peer: "Redis without persistence",
  includesValkey: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  const cases: Case[] = [];
  for (const [kind, label] of [
    ["list", "LPUSH, BRPOP"],
    ["stream", "XADD, XREADGROUP"],
  ] as const) {
    const load = elementsOf(kind, workers, bench.isQuick ? batches / quickDivisor : batches);
    bench.started(shown(pinned(load.cores, load.command("PORT"))));
    const runs = await bench.inWarmPairs(
      label,
      () => queueLoad(ours, load),
      () => queueLoad(peer, load),
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, [busyRemark(cases, bench.peerName)]);
}
