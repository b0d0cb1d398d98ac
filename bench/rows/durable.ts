import { fill, fillCommand } from "../load/fill.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

const keys = 100_000;

/** Each run takes about a second if an fsync takes 0.1 ms. */
const loads: readonly Load[] = [
  { connections: 50, pipeline: 1, requests: 30_000 },
  { connections: 200, pipeline: 1, requests: 40_000 },
  { connections: 50, pipeline: 16, requests: 400_000 },
  { connections: 200, pipeline: 16, requests: 400_000 },
].map((each) => ({ command: "set", keys, valueBytes, ...each }));
/** A quick run divides the number of requests by this factor. */
const quickDivisor = 4;

export const durable: Row = {
  name: "durable",
  work: `SET of ${valueBytes} B over 100 k random keys, each synced to disk before the reply; 50 and 200 connections (c), no pipelining and pipelines of 16 (P); one node on one core`,
  peer: "Redis with appendfsync always",
  writesData: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const storage = () => ({ folder: bench.dataFolder(), fsync: "always", cutsLog: true }) as const;
  await using ours = await bench.startKvorum(storage());
  await using peer = await bench.startPeer(storage());
  bench.started(shown(pinned(loadCore, fillCommand("PORT", { from: 0, to: keys }))));
  for (const server of [ours, peer]) await fill(server, { from: 0, to: keys });
  const cases: Case[] = [];
  for (const full of loads) {
    const load = bench.isQuick ? { ...full, requests: full.requests / quickDivisor } : full;
    const label = `c${load.connections} P${load.pipeline}`;
    bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
    const runs = await bench.inWarmPairs(
      label,
      () => redisBenchmark(ours, load),
      () => redisBenchmark(peer, load),
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, [
    "Both compact their logs automatically, with default settings. All threads of a server, including I/O threads, share its core, which is idle while they wait for the disk.",
    busyRemark(cases, bench.peerName),
  ]);
}
