import { fill } from "../load/fill.ts";
import { Pipeline } from "../load/pipeline.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { infoNumber } from "../peers/ask.ts";
import type { Server } from "../peers/server.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { type Case, findingsOf } from "./measured.ts";

const keys = 100_000;
const requests = 800_000;
const quickDivisor = 4;
/** The number of runs that fill the history to `history-size`, so that the measured runs include its compaction. */
const fillRuns = 3;

/** Measures the overhead of key history, key ordering and leases for a client that writes to database 0. */
export const history: Row = {
  name: "history",
  work: `SET of ${valueBytes} B over 100 k random keys of database 0, 50 connections, pipelines of 16, on a node that has served a watch, a range and a lease: in another database, and in the same one`,
  peer: "a node that has served none of them",
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const load: Load = {
    ...{ command: "set", connections: 50, pipeline: 16, keys, valueBytes },
    requests: bench.isQuick ? requests / quickDivisor : requests,
  };
  bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
  await using plain = await bench.startKvorum();
  const plainBytes = await bytesPerKey(plain);
  const cases: Case[] = [];
  const memory: Figure[] = [];
  for (const db of [1, 0]) {
    await using server = await bench.startKvorum();
    await useEverything(server, db);
    const label = db === 0 ? "same database" : "another database";
    const bytes = { ours: [await bytesPerKey(server)], peer: [plainBytes] };
    memory.push({ name: `${label} memory`, unit: "B/key", better: "lower", ...bytes });
    if (db === 0) await redisBenchmark(server, { ...load, requests: load.requests * fillRuns });
    const runs = await bench.inWarmPairs(
      label,
      () => redisBenchmark(server, load),
      () => redisBenchmark(plain, load),
    );
    cases.push({ label, runs });
  }
  const findings = findingsOf(cases, ["Two identical nodes differ by a few percent."]);
  return { ...findings, figures: [...findings.figures, ...memory] };
}

async function useEverything({ port }: Server, db: number): Promise<void> {
  using pipeline = await Pipeline.open(port);
  const [, lease] = await pipeline.call([
    ["SELECT", String(db)],
    ["LEASE", "GRANT", "3600000"],
  ]);
  await pipeline.call([
    ["LEASE", "SET", String(lease), "services/1", "here"],
    ["RANGE", "PREFIX", "services/"],
    ["CHANGES", "PREFIX", "services/", "TIMEOUT", "1"],
  ]);
}

/** Fills the server, and returns by how much used_memory grows for each key. */
async function bytesPerKey(server: Server): Promise<number> {
  const before = (await infoNumber(server.port, "used_memory"))!;
  await fill(server, { from: 0, to: keys });
  return ((await infoNumber(server.port, "used_memory"))! - before) / keys;
}
