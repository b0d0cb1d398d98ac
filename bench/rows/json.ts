import assert from "node:assert/strict";
import { format } from "../format.ts";
import { Pipeline } from "../load/pipeline.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { pick } from "../pairs.ts";
import { ask, infoNumber } from "../peers/ask.ts";
import type { Server } from "../peers/server.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { median } from "../statistics.ts";
import { type Case, findingsOf } from "./measured.ts";

const keys = 10_000;
const quickDivisor = 10;

/** A flat document of 1 KB, so that a hash can have the same fields. `visits` is in the middle. */
const profile: Readonly<Record<string, string | number | boolean>> = Object.fromEntries(
  Array.from({ length: 41 }, (_, i) =>
    i === 20
      ? ["visits", 1_000]
      : [`field${i}`, [`the text value of field number ${i}`, i * 1_001, true][i % 3]!],
  ),
);
const profileText = JSON.stringify(profile);

const readScript = "return cjson.decode(redis.call('GET', KEYS[1]))[ARGV[1]]";
const writeScript = `local document = cjson.decode(redis.call('GET', KEYS[1]))
document[ARGV[1]] = tonumber(ARGV[2])
return redis.call('SET', KEYS[1], cjson.encode(document))`;

export const json: Row = {
  name: "json",
  work: `Reading and changing one field of ${format.count(keys)} JSON documents of 1 KB, 50 connections, pipelines of 16; memory per document; time by document size, also in a transaction, in a script and beside a watch; one node in memory on one core`,
  peer: "a cjson script in Redis without persistence, kvorum's own hashes, or the compact text",
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const cases = await compareFields(bench);
  const findings = findingsOf(cases, [
    `A document has ${Object.keys(profile).length} fields and ${profileText.length} bytes of compact text. The script decodes a string with cjson, and encodes it again after a change. The hashes have the same fields.`,
    "Memory is the growth of used_memory, including the key and its index entry.",
    "The times per MB compare a document of 10 MB with one of 100 KB, so a ratio of at most 1 means that time grows at most linearly.",
    "The appends add two characters to an array, in pipelines of 20, and compare a document of 4 MB with one of 40 KB. The transaction also renews the TTL. The watch is on other keys.",
  ]);
  const others = [await memory(bench), ...(await scaling(bench)), ...(await appends(bench))];
  return { ...findings, figures: [...findings.figures, ...others] };
}

/** A server, and the command that it is sent. */
type Side = readonly [server: Server, command: readonly string[], requests: number];

async function compareFields(bench: Bench): Promise<Case[]> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  const fields = Object.entries(profile).flat().map(String);
  await fill(ours, keys, (n) => ["JSON.SET", `json:${n}`, "$", profileText]);
  await fill(ours, keys, (n) => ["HSET", `hash:${n}`, ...fields]);
  await fill(peer, keys, (n) => ["SET", `text:${n}`, profileText]);
  const script = async (source: string, ...args: string[]): Promise<Side> => {
    const sha = String(await ask(peer.port, "SCRIPT", "LOAD", source));
    return [peer, ["EVALSHA", sha, "1", "text:__rand_int__", ...args], 48_000];
  };
  const own = (...command: string[]): Side => [ours, command, 400_000];
  // The random number has leading zeros, which JSON does not allow at the start of a number.
  const value = "1__rand_int__";
  const read = own("JSON.GET", "json:__rand_int__", "$.visits");
  const write = own("JSON.SET", "json:__rand_int__", "$.visits", value);
  return [
    await compare(bench, "JSON.GET, script", read, await script(readScript, "visits")),
    await compare(bench, "JSON.SET, script", write, await script(writeScript, "visits", value)),
    await compare(bench, "JSON.GET, HGET", read, own("HGET", "hash:__rand_int__", "visits")),
    await compare(bench, "JSON.SET, HSET", write, own("HSET", "hash:__rand_int__", "visits", value)),
  ];
}

async function compare(bench: Bench, label: string, ...sides: [ours: Side, peer: Side]): Promise<Case> {
  const [ours, peer] = sides.map(([server, command, full]) => {
    const requests = bench.isQuick ? full / quickDivisor : full;
    const load: Load = { command, connections: 50, pipeline: 16, keys, valueBytes: 3, requests };
    bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
    return () => redisBenchmark(server, load);
  });
  return { label, runs: await bench.inWarmPairs(label, ours!, peer!) };
}

/** Sends a command for each number below `count`, which has 12 digits as in redis-benchmark. */
async function fill({ port }: Server, count: number, commandOf: (n: string) => string[]): Promise<void> {
  using pipeline = await Pipeline.open(port);
  const batch = 500;
  for (let from = 0; from < count; from += batch)
    await pipeline.call(
      Array.from({ length: batch }, (_, i) => commandOf(String(from + i).padStart(12, "0"))),
    );
}

async function memory(bench: Bench): Promise<Figure> {
  await using server = await bench.startKvorum();
  const count = bench.isQuick ? 20_000 : 200_000;
  const usedBytes = async (): Promise<number> => (await infoNumber(server.port, "used_memory"))!;
  const before = await usedBytes();
  await fill(server, count, (n) => ["JSON.SET", `json:${n}`, "$", profileText]);
  const ours = [((await usedBytes()) - before) / count];
  return { name: "memory", unit: "B/key", better: "lower", ours, peer: [profileText.length] };
}

/** The commands whose time is measured on large documents. The append changes the size of the document. */
function largeCommands(text: string): Readonly<Record<string, string[]>> {
  return {
    "write all": ["JSON.SET", "large", "$", text],
    "read all": ["JSON.GET", "large"],
    "read the last field": ["JSON.GET", "large", "$[-1].visits"],
    "append to a field": ["JSON.STRAPPEND", "large", "$[0].field0", '"x"'],
    "change a field of every element": ["JSON.NUMINCRBY", "large", "$[*].visits", "1"],
  };
}

async function scaling(bench: Bench): Promise<Figure[]> {
  await using server = await bench.startKvorum();
  using pipeline = await Pipeline.open(server.port);
  const [large, small] = [10_000_000, 100_000].map((bytes) => () => timeCommands(pipeline, bytes));
  await small!();
  const runs = await bench.inPairs("10 MB and 100 KB", large!, small!);
  return Object.keys(largeCommands("")).map((name, i) => {
    return { name: `${name}, per MB`, unit: "ms", better: "lower", ...pick(runs, (run) => run[i]!) };
  });
}

/** Returns the median time in ms per MB of each of `largeCommands`, on an array of about `bytes` bytes. */
async function timeCommands(pipeline: Pipeline, bytes: number): Promise<number[]> {
  const text = JSON.stringify(Array(Math.round(bytes / profileText.length)).fill(profile));
  const medians: number[] = [];
  for (const command of Object.values(largeCommands(text))) {
    const durationsMs: number[] = [];
    for (let i = 0; i < 5; i++) {
      const startMs = performance.now();
      const [reply] = await pipeline.call([command]);
      durationsMs.push(performance.now() - startMs);
      assert.notEqual(reply, null);
    }
    medians.push(median(durationsMs) / (text.length / 1e6));
  }
  return medians;
}

const append = ["JSON.ARRAPPEND", "chat", "$.messages", '"hi"'];
/** The ways to send `append`, each of which must be able to return to the previous version. */
const appendCases: Readonly<Record<string, string[][]>> = {
  "in MULTI": [["MULTI"], append, ["EXPIRE", "chat", "3600"], ["EXEC"]],
  "in a script": [
    [
      "EVAL",
      "return redis.call(ARGV[1], KEYS[1], ARGV[2], ARGV[3])",
      "1",
      "chat",
      append[0]!,
      ...append.slice(2),
    ],
  ],
  "beside a watch": [append],
};

async function appends(bench: Bench): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [name, commands] of Object.entries(appendCases)) {
    await using server = await bench.startKvorum();
    using pipeline = await Pipeline.open(server.port);
    const isWatched = commands.length === 1 && commands[0] === append;
    const [large, small] = [4_000_000, 40_000].map(
      (bytes) => () => timeAppends(server, pipeline, bytes, commands, isWatched),
    );
    await small!();
    const runs = await bench.inPairs(`append ${name}`, large!, small!);
    figures.push({ name: `append ${name}`, unit: "µs/op", better: "lower", ...pick(runs, ({ us }) => us) });
    if (isWatched)
      figures.push({
        name: "history per append",
        unit: "B/op",
        better: "lower",
        ...pick(runs, ({ bytes }) => bytes),
      });
  }
  return figures;
}

/** Returns the time and the growth of the history for one append to a new document of about `documentBytes`. */
async function timeAppends(
  { port }: Server,
  pipeline: Pipeline,
  documentBytes: number,
  commands: string[][],
  isWatched: boolean,
): Promise<{ us: number; bytes: number }> {
  const [rounds, perRound] = [100, 20];
  const messages = Array(documentBytes / 200).fill({ role: "user", text: "x".repeat(175) });
  await pipeline.call([
    ["DEL", "chat"],
    ["JSON.SET", "chat", "$", JSON.stringify({ messages })],
    ["EXPIRE", "chat", "3600"],
  ]);
  if (isWatched) await ask(port, "CHANGES", "PREFIX", "flags/", "TIMEOUT", "1");
  const historyBytes = async (): Promise<number> => (await infoNumber(port, "mem_history"))!;
  const batch = Array(perRound).fill(commands).flat();
  const bytesBefore = await historyBytes();
  const startMs = performance.now();
  for (let round = 0; round < rounds; round++) await pipeline.call(batch);
  const us = ((performance.now() - startMs) * 1_000) / (rounds * perRound);
  const bytes = ((await historyBytes()) - bytesBefore) / (rounds * perRound);
  assert.equal(await ask(port, "JSON.ARRLEN", "chat", ".messages"), messages.length + rounds * perRound);
  return { us, bytes };
}
