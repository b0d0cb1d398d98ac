import { fill, fillCommand } from "../load/fill.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import type { Server } from "../peers/server.ts";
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

type Command = Load["command"];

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
  const loadOf = (command: Command): Load => {
    return { command, connections, pipeline: row.pipeline, keys, valueBytes, requests };
  };
  await warmUp(bench, [ours, peer], loadOf);
  const cases: Case[] = [];
  for (const command of ["set", "get"] as const) {
    const load = loadOf(command);
    const label = command.toUpperCase();
    bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
    const runs = await bench.inPairs(
      label,
      () => redisBenchmark(ours, load),
      () => redisBenchmark(peer, load),
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, [busyRemark(cases, bench.peerName)]);
}

/** Creates all keys before the first GET, and warms up both servers with the loads to be measured. */
async function warmUp(
  bench: Bench,
  servers: readonly Server[],
  loadOf: (command: Command) => Load,
): Promise<void> {
  bench.note("filling and warming up");
  bench.started(shown(pinned(loadCore, fillCommand("PORT", { from: 0, to: keys }))));
  for (const server of servers) {
    await fill(server, { from: 0, to: keys });
    for (const command of ["set", "get"] as const) await redisBenchmark(server, loadOf(command));
  }
}
