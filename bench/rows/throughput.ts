import { fill, fillCommand } from "../load/fill.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

export interface ThroughputRow {
  readonly name: string;
  readonly pipeline: number;
  /** Requests per run. A run takes about a second. */
  readonly requests: number;
}

const keys = 100_000;
const connections = 50;
/** A quick run divides the number of requests by this factor. */
const quickDivisor = 4;

/** Defines a row that compares SET and GET on one in-memory node with Redis without persistence. */
export function throughputRow(row: ThroughputRow): Row {
  const batches = row.pipeline === 1 ? "no pipelining" : `pipelines of ${row.pipeline}`;
  return {
    name: row.name,
    work: `SET and GET of ${valueBytes} B over 100 k random keys, ${connections} connections, ${batches}; one node in memory on one core`,
    peer: "Redis without persistence",
    includesValkey: true,
    supportsBare: true,
    run: (bench) => measure(bench, row),
  };
}

async function measure(bench: Bench, row: ThroughputRow): Promise<Findings> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  const requests = bench.isQuick ? row.requests / quickDivisor : row.requests;
  bench.started(shown(pinned(loadCore, fillCommand("PORT", { from: 0, to: keys }))));
  for (const server of [ours, peer]) await fill(server, { from: 0, to: keys });
  const cases: Case[] = [];
  for (const command of ["set", "get"] as const) {
    const load: Load = { command, connections, pipeline: row.pipeline, keys, valueBytes, requests };
    const label = command.toUpperCase();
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
