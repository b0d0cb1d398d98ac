import { type PublishLoad, publishLoad, publishLoadCommand } from "../load/publish-load.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

/** The number of subscribers and of batches per run. A run takes about a second. */
const levels: readonly PublishLoad[] = [
  { subscribers: 1, batches: 8_000 },
  { subscribers: 100, batches: 800 },
  { subscribers: 1_000, batches: 80 },
];
const quickDivisor = 10;

/** Compares PUBLISH with Redis. */
export const publish: Row = {
  name: "publish",
  work: "PUBLISH of 64 B to 1, 100 and 1,000 subscribers, 16 messages at a time; one node in memory on one core",
  peer: "Redis without persistence",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  const cases: Case[] = [];
  for (const { subscribers, batches } of levels) {
    const load = { subscribers, batches: Math.ceil(batches / (bench.isQuick ? quickDivisor : 1)) };
    bench.started(shown(pinned(loadCore, publishLoadCommand("PORT", load))));
    const label = `to ${subscribers}`;
    const runs = await bench.inWarmPairs(
      label,
      () => publishLoad(ours, load),
      () => publishLoad(peer, load),
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, [busyRemark(cases, bench.peerName)]);
}
