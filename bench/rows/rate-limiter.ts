import { rateLimiterScript, shaOf } from "../load/everyday/server.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { ask } from "../peers/ask.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

const loads: readonly Load[] = [1, 16].map((pipeline) => ({
  command: ["EVALSHA", shaOf(rateLimiterScript), "1", "caller:__rand_int__", "1", "60"],
  connections: 50,
  pipeline,
  keys: 10_000,
  valueBytes: 3,
  requests: pipeline === 1 ? 40_000 : 160_000,
}));
const quickDivisor = 10;

export const rateLimiter: Row = {
  name: "rate-limiter",
  work: "EVALSHA of a script that counts the requests of 10,000 callers, 50 connections, pipelines (P) of 1 and 16; one node in memory on one core",
  peer: "Redis without persistence",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  for (const { port } of [ours, peer]) await ask(port, "SCRIPT", "LOAD", rateLimiterScript);
  const cases: Case[] = [];
  for (const full of loads) {
    const load = bench.isQuick ? { ...full, requests: full.requests / quickDivisor } : full;
    const label = `P${load.pipeline}`;
    bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
    const runs = await bench.inWarmPairs(
      label,
      () => redisBenchmark(ours, load),
      () => redisBenchmark(peer, load),
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, [busyRemark(cases, bench.peerName)]);
}
