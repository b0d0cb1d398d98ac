import { randomInt } from "node:crypto";
import { Pipeline } from "../load/pipeline.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import type { Server } from "../peers/server.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

interface Work {
  readonly label: string;
  readonly words: readonly string[];
  /** The exclusive upper bound of __rand_int__. */
  readonly numbers: number;
  /** The number of requests with a pipeline of 16, which takes about a second. */
  readonly requests: number;
}

const random = "__rand_int__";
const value = "v".repeat(16);
const tenFields: readonly string[] = Array.from({ length: 10 }, (_, i) => [`field${i}`, value]).flat();

/** The data that is created before the measurements. */
const fills: readonly Work[] = [
  { label: "hashes", words: ["hset", `ten:${random}`, ...tenFields], numbers: 10_000, requests: 100_000 },
  { label: "a list", words: ["lpush", "long", value], numbers: 1, requests: 1_000 },
];
const members = 1_000_000;
const membersPerCommand = 1_000;

const works: readonly Work[] = [
  { label: "HSET", words: ["hset", `h:${random}`, "field", value], numbers: 100_000, requests: 320_000 },
  { label: "HGET", words: ["hget", `h:${random}`, "field"], numbers: 100_000, requests: 400_000 },
  { label: "HGETALL", words: ["hgetall", `ten:${random}`], numbers: 10_000, requests: 160_000 },
  { label: "LPUSH", words: ["lpush", `l:${random}`, value], numbers: 100_000, requests: 320_000 },
  { label: "LRANGE 0 99", words: ["lrange", "long", "0", "99"], numbers: 1, requests: 30_000 },
  { label: "SADD", words: ["sadd", `s:${random}`, random], numbers: 100_000, requests: 320_000 },
  {
    label: "ZADD",
    words: ["zadd", "million", random, `member:${random}`],
    numbers: members,
    requests: 160_000,
  },
  {
    label: "ZRANK",
    words: ["zrank", "million", `member:${random}`],
    numbers: members,
    requests: 200_000,
  },
];

const connections = 50;
/** Request counts are divided by these factors without pipelining and in a quick run. */
const singleDivisor = 8;
const quickDivisor = 4;

/**
 * Defines a row that compares in-memory hashes, lists, sets and sorted sets with Redis without persistence.
 */
function collectionsRow(name: string, pipeline: number): Row {
  const batches = pipeline === 1 ? "no pipelining" : `pipelines of ${pipeline}`;
  return {
    name,
    work: `one element of 100 k small hashes, lists and sets, a hash of ten fields, a range of a list, and a sorted set with a million members; ${connections} connections, ${batches}; one node in memory on one core`,
    peer: "Redis without persistence",
    includesValkey: pipeline > 1,
    run: (bench) => measure(bench, pipeline),
  };
}

async function measure(bench: Bench, pipeline: number): Promise<Findings> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  for (const { label, ...fill } of fills) {
    bench.note(`filling ${label}`);
    const load = loadOf(fill, 16, fill.requests);
    bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
    for (const server of [ours, peer]) await redisBenchmark(server, load);
  }
  bench.note("filling a sorted set");
  for (const server of [ours, peer]) await fillSortedSet(server);
  const cases: Case[] = [];
  for (const { label, ...work } of works) {
    const divisor = (pipeline === 1 ? singleDivisor : 1) * (bench.isQuick ? quickDivisor : 1);
    const load = loadOf(work, pipeline, Math.ceil(work.requests / divisor));
    bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
    const runs = await bench.inWarmPairs(
      label,
      () => redisBenchmark(ours, load),
      () => redisBenchmark(peer, load),
      { addsData: work.words[0] === "lpush" || work.words[0] === "sadd" },
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, [busyRemark(cases, bench.peerName)]);
}

/** Adds all members, in a scattered order and with random scores. They are named as redis-benchmark names them. */
async function fillSortedSet({ port }: Server): Promise<void> {
  using pipeline = await Pipeline.open(port);
  const stride = 618_033;
  for (let from = 0; from < members; from += membersPerCommand) {
    const words = ["ZADD", "million"];
    for (let i = from; i < from + membersPerCommand; i++)
      words.push(String(randomInt(members)), `member:${String((i * stride) % members).padStart(12, "0")}`);
    await pipeline.call([words]);
  }
}

function loadOf({ words, numbers }: Omit<Work, "label">, pipeline: number, requests: number): Load {
  return { command: words, connections, pipeline, keys: numbers, valueBytes: value.length, requests };
}

export const collectionsP1: Row = collectionsRow("collections-p1", 1);
export const collectionsP16: Row = collectionsRow("collections-p16", 16);
