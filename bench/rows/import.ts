import { join } from "node:path";
import { createHistogram } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "../../src/client/connection/connection.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { systemDialer } from "../../src/platform/net/net-connect.ts";
import { ReplyError } from "../../src/protocol/reply.ts";
import { format } from "../format.ts";
import { run } from "../load/run.ts";
import { type Pairs, pick } from "../pairs.ts";
import { ask } from "../peers/ask.ts";
import { kvorumProgram, startKvorum } from "../peers/kvorum.ts";
import { kvorumVoters, withProgram } from "../peers/kvorum-cluster.ts";
import { programOf } from "../peers/releases.ts";
import { type Server, startServer } from "../peers/server.ts";
import { loadCore, sharedCores } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { startCluster } from "./cluster-peers.ts";

interface Workload {
  readonly label: string;
  readonly data: "strings" | "mixed";
  readonly source: "file" | "server";
  readonly members: 1 | 3;
}

interface Import {
  readonly ms: number;
  /** The latency of another client of the destination. Absent for Redis, which rejects commands while it loads. */
  readonly latencyMs?: Readonly<Record<"p50" | "p99" | "max", number>>;
}

const workloads: readonly Workload[] = [
  { label: "file", data: "strings", source: "file", members: 1 },
  { label: "mixed file", data: "mixed", source: "file", members: 1 },
  { label: "running Redis", data: "strings", source: "server", members: 1 },
  { label: "three members", data: "strings", source: "file", members: 3 },
];
const fullKeys = 1_800_000;
const quickKeys = 20_000;
const keysPerFill = 20_000;
const probeIntervalMs = 5;

/** Writes the keys ARGV[1] to ARGV[2]. Of mixed keys, half are collections of four elements, and a third have a TTL. */
const fillScript = `
for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  local key, text, kind = string.format("key:%012d", i), redis.sha1hex(i), ARGV[3] == "mixed" and i % 8 or 0
  local a, b, c, d = text:match("(..........)(..........)(..........)(..........)")
  if kind < 4 then redis.call("SET", key, text)
  elseif kind == 4 then redis.call("HSET", key, "name", a, "mail", b, "city", c, "visits", i)
  elseif kind == 5 then redis.call("ZADD", key, 1, a, 2.5, b, 3, c, i, d)
  else redis.call(kind == 6 and "SADD" or "RPUSH", key, a, b, c, d) end
  if ARGV[3] == "mixed" and i % 3 == 0 then redis.call("EXPIRE", key, 86400 + i) end
end`;

export const importRow: Row = {
  name: "import",
  work: `kvorum import of ${format.count(fullKeys)} small keys into a new durable node: strings and mixed types from an RDB file, strings from a running Redis, and strings into three members. Another client sends GET and SET in turn`,
  peer: "Redis, loading the same keys from the RDB file",
  writesData: true,
  isCluster: true,
  supportsBaseline: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const keys = bench.isQuick ? quickKeys : fullKeys;
  const wanted = workloads.filter(({ label }) => bench.wants(label));
  const figures: Figure[] = [];
  for (const [data, group] of Map.groupBy(wanted, (workload) => workload.data)) {
    const folder = bench.dataFolder();
    await using redis = await startRedisIn(folder);
    for (let from = 1; from <= keys; from += keysPerFill)
      await ask(redis.port, "EVAL", fillScript, "0", String(from), String(from + keysPerFill - 1), data);
    await ask(redis.port, "SAVE");
    for (const { label, source, members } of group) {
      const name = source === "file" ? join(folder, "dump.rdb") : `redis://127.0.0.1:${redis.port}`;
      const importWith = (program: string): Promise<Import> =>
        importInto(bench, program, members, name, keys);
      const { baseline } = bench;
      const runs = await bench.inPairs(
        label,
        () => importWith(kvorumProgram),
        () => (baseline === undefined ? load(folder, keys) : importWith(baseline)),
      );
      figures.push(...figuresOf(label, runs));
    }
  }
  return { figures, charts: [] };
}

function startRedisIn(folder: string): Promise<Server> {
  const options = ["--bind", "127.0.0.1", "--port", "PORT", "--save", "", "--dir", "DATA"];
  return startServer("redis", [programOf("Redis"), ...options], folder);
}

async function load(folder: string, keys: number): Promise<Import> {
  await using redis = await startRedisIn(folder);
  await checkKeys(redis.port, keys);
  return { ms: redis.readyMs };
}

async function importInto(
  bench: Bench,
  program: string,
  members: Workload["members"],
  source: string,
  keys: number,
): Promise<Import> {
  await using destination =
    members === 1
      ? await startKvorum({ folder: bench.dataFolder(), fsync: "always", cutsLog: true }, program)
      : await startCluster(bench, withProgram(kvorumVoters, program));
  const { port } = "leader" in destination ? await destination.leader() : destination;
  const command = [process.execPath, program, "import", source, "-c", `127.0.0.1:${port}`];
  const startMs = performance.now();
  const finished = new AbortController();
  const [ms, latencyMs] = await Promise.all([
    run(command, members === 1 ? loadCore : sharedCores)
      .then(() => performance.now() - startMs)
      .finally(() => finished.abort()),
    probe(port, finished.signal),
  ]);
  await ask(port, "DEL", "probe");
  await checkKeys(port, keys);
  return { ms, latencyMs };
}

/** Sends GET and SET in turn at a fixed rate, without waiting for replies, and returns their latency. */
async function probe(port: number, signal: AbortSignal): Promise<NonNullable<Import["latencyMs"]>> {
  const connection = await connect(
    { host: "127.0.0.1", port, bulkForm: "text", connectMs: 10_000, callMs: 60_000 },
    { dialer: systemDialer, clock: systemClock },
  );
  const micros = createHistogram();
  const calls: Promise<void>[] = [];
  const call = async (words: readonly string[]): Promise<void> => {
    const startMs = performance.now();
    const reply = await connection.call(words);
    if (reply instanceof ReplyError) throw new Error(`${words[0]} during the import: ${reply.message}`);
    micros.record(Math.ceil((performance.now() - startMs) * 1_000));
  };
  while (!signal.aborted) {
    calls.push(call(calls.length % 2 === 0 ? ["SET", "probe", "1"] : ["GET", "probe"]));
    await pause(probeIntervalMs);
  }
  await Promise.all(calls).finally(() => connection.close());
  return { p50: micros.percentile(50) / 1_000, p99: micros.percentile(99) / 1_000, max: micros.max / 1_000 };
}

async function checkKeys(port: number, keys: number): Promise<void> {
  const found = await ask(port, "DBSIZE");
  if (found !== keys) throw new Error(`the server has ${found} keys of ${keys}`);
}

function figuresOf(label: string, runs: Pairs<Import>): Figure[] {
  const latency = (of: "p50" | "p99" | "max"): Figure => {
    const values = (side: readonly Import[]): number[] => side.flatMap((each) => each.latencyMs?.[of] ?? []);
    const name = `${label} ${of} of another client`;
    return { name, unit: "ms", better: "lower", ours: values(runs.ours), peer: values(runs.peer) };
  };
  const time: Figure = { name: `${label} time`, unit: "ms", better: "lower", ...pick(runs, ({ ms }) => ms) };
  return [time, latency("p50"), latency("p99"), latency("max")];
}
