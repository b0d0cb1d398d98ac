import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Pipeline } from "../load/pipeline.ts";
import {
  createIndex,
  documentsPerOwner,
  documentWriter,
  vectorGenerator,
  wordOf,
} from "../load/search-documents.ts";
import { type Command, connections, pipelineLength, timeCommands } from "../load/timed-commands.ts";
import { pick } from "../pairs.ts";
import { ask, infoNumber } from "../peers/ask.ts";
import type { Server } from "../peers/server.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";

const quickDivisor = 20;

export const search: Row = {
  name: "search",
  work: "CPU time of vector and selective queries, and of writes beside an index; waits beside long queries; building an index of 1 million hashes; one warm node in memory on one core",
  peer: "Redis' exact VSIM, a small index, or kvorum without an index",
  supportsBaseline: false,
  run: measure,
};

type Run = () => Promise<{ readonly cpuMicrosPerOp: number }>;

async function measure(bench: Bench): Promise<Findings> {
  const parts = { nearest, "selective query": selective, "long query": longQueries, HSET: writes, build };
  const figures: Figure[] = [];
  for (const [label, part] of Object.entries(parts))
    if (bench.wants(label)) figures.push(...(await part(bench)));
  return {
    figures,
    charts: [],
    remarks: [
      "The nearest 10 of 20,000 vectors of 768 are found by cosine distance. Redis has them in a vector set with NOQUANT, and searches with TRUTH.",
      "A document is a hash with a tag that ten documents share, a number, and ten words of 20,000 with a Zipf distribution.",
      "The selective query has a tag, a range that all documents are in, and the most frequent word. It compares 1 million documents with 10,000.",
      "Beside each long query over 1 million documents, one client sends GET and another replaces a document, every millisecond. The figures are the time of the query, and the longest GET.",
      `Each HSET replaces all three values of one of 100,000 documents, from ${connections} connections with pipelines of ${pipelineLength}. A run ends with a query, so it includes all indexing.`,
      "The build runs in the background, while one client sends PING every millisecond. Its memory is the growth of used_memory, compared with that of the hashes.",
    ],
  };
}

function sized(bench: Bench, count: number): number {
  return bench.isQuick ? count / quickDivisor : count;
}

async function nearest(bench: Bench): Promise<Figure[]> {
  await using ours = await bench.startKvorum();
  await using peer = await bench.startPeer();
  const schema = "SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC COSINE".split(" ");
  await ask(ours.port, "FT.CREATE", "vectors", ...schema);
  const [ourVector, peerVector] = [vectorGenerator(768), vectorGenerator(768)];
  await fill(ours, sized(bench, 20_000), (n) => ["HSET", `v:${n}`, "v", ourVector()]);
  // TRUTH does not use the graph, so a sparse one shortens the setup.
  const options = ["NOQUANT", "M", "4", "EF", "8"];
  await fill(peer, sized(bench, 20_000), (n) => [
    "VADD",
    "vectors",
    "FP32",
    peerVector(),
    `v:${n}`,
    ...options,
  ]);
  const queries = Array.from({ length: 50 }, ourVector);
  const knn = ["FT.SEARCH", "vectors", "*=>[KNN 10 @v $q AS d]", "SORTBY", "d", "NOCONTENT", "DIALECT", "2"];
  const ourQueries = queries.map((vector) => [...knn, "PARAMS", "2", "q", vector]);
  const peerQueries = queries.map((vector) => [
    "VSIM",
    "vectors",
    "FP32",
    vector,
    "COUNT",
    "10",
    "TRUTH",
    "NOTHREAD",
  ]);
  using ourClient = await Pipeline.open(ours.port);
  using peerClient = await Pipeline.open(peer.port);
  const [[ourKeys], [peerKeys]] = [
    await ourClient.call([ourQueries[0]!]),
    await peerClient.call([peerQueries[0]!]),
  ];
  assert.deepEqual((ourKeys as string[]).slice(1), peerKeys, "both sides find the same vectors");
  return await compare(
    bench,
    "nearest",
    () => timeCommands(ours, ourQueries, 1),
    () => timeCommands(peer, peerQueries, 1),
  );
}

async function selective(bench: Bench): Promise<Figure[]> {
  await using large = await bench.startKvorum();
  await using small = await bench.startKvorum();
  const runOf = async (server: Server, count: number): Promise<Run> => {
    await ask(server.port, ...createIndex);
    await fillDocuments(server, "note:", count);
    const queries = Array.from({ length: sized(bench, 40_000) }, (_, i) => {
      const owner = (i * 7_919) % (count / documentsPerOwner);
      return ["FT.SEARCH", "notes", `@time:[0 +inf] ${wordOf(0)} @owner:{user${owner}}`];
    });
    return () => timeCommands(server, queries);
  };
  const runs = [
    await runOf(large, sized(bench, 1_000_000)),
    await runOf(small, sized(bench, 10_000)),
  ] as const;
  return await compare(bench, "selective query", ...runs);
}

async function longQueries(bench: Bench): Promise<Figure[]> {
  await using server = await bench.startKvorum();
  const count = sized(bench, 1_000_000);
  await ask(server.port, ...createIndex);
  await fillDocuments(server, "note:", count);
  const schema = "SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC COSINE".split(" ");
  await ask(server.port, "FT.CREATE", "vectors", "PREFIX", "1", "v:", ...schema);
  const vector = vectorGenerator(768);
  await fill(server, count / 5, (n) => ["HSET", `v:${n}`, "v", vector()]);
  const words = Array.from({ length: 50 }, (_, rank) => wordOf(rank));
  const queries: Record<string, Command> = {
    all: ["notes", "*"],
    "sorted by number": ["notes", "*", "SORTBY", "time", "DESC"],
    "sorted by text": ["notes", "*", "SORTBY", "text"],
    phrase: ["notes", `"${words[0]} ${words[1]}"`],
    prefix: ["notes", `${words[0]!.slice(0, 2)}*`],
    suffix: ["notes", "*at|*ng|*ts"],
    "50 words": ["notes", words.join("|")],
    nearest: ["vectors", "*=>[KNN 10 @v $q]", "NOCONTENT", "PARAMS", "2", "q", vector()],
  };
  using searcher = await Pipeline.open(server.port);
  using reader = await Pipeline.open(server.port);
  using writer = await Pipeline.open(server.port);
  const write = documentWriter("note:");
  let written = 0;
  const figures: Figure[] = [];
  for (const [label, query] of Object.entries(queries)) {
    const [times, waits]: [number[], number[]] = [[], []];
    for (let round = 0; round < 3; round++) {
      const startMs = performance.now();
      const done = searcher
        .call([["FT.SEARCH", ...query, "DIALECT", "2"]])
        .then(() => times.push(performance.now() - startMs));
      const [waitMs] = await Promise.all([
        longestWait(done, () => reader.call([["GET", "other"]])),
        longestWait(done, () => writer.call([write((++written * 7_919) % count, written, written)])),
      ]);
      waits.push(waitMs);
    }
    figures.push(
      { name: `long query ${label}`, unit: "ms", better: "lower", ours: times, peer: [] },
      { name: `long query ${label}: longest GET`, unit: "ms", better: "lower", ours: waits, peer: [] },
    );
  }
  return figures;
}

/** Makes a call every millisecond until `work` has finished, and returns the longest time of one. */
async function longestWait(work: Promise<unknown>, call: () => Promise<unknown>): Promise<number> {
  const finished = work.then(() => true);
  let waitMs = 0;
  do {
    const sentMs = performance.now();
    await call();
    waitMs = Math.max(waitMs, performance.now() - sentMs);
  } while (!(await Promise.race([finished, sleep(1, false)])));
  return waitMs;
}

async function writes(bench: Bench): Promise<Figure[]> {
  await using indexed = await bench.startKvorum();
  await using plain = await bench.startKvorum();
  await ask(indexed.port, ...createIndex);
  const count = sized(bench, 100_000);
  const figures: Figure[] = [];
  for (const [label, prefix] of Object.entries({ "HSET indexed": "note:", "HSET outside": "other:" })) {
    const write = documentWriter(prefix);
    // Two passes over the documents, so that every write changes all values.
    const commands = Array.from({ length: 2 * count }, (_, i) =>
      write((i * 7_919) % count, Math.floor(i / documentsPerOwner), i),
    );
    const catchUp = ["FT.SEARCH", "notes", "@owner:{nobody}"];
    const runs = [
      () => timeCommands(indexed, commands, connections, catchUp),
      () => timeCommands(plain, commands),
    ] as const;
    figures.push(...(await compare(bench, label, ...runs)));
  }
  return figures;
}

async function build(bench: Bench): Promise<Figure[]> {
  await using server = await bench.startKvorum();
  const count = sized(bench, 1_000_000);
  const usedBytes = async (): Promise<number> => (await infoNumber(server.port, "used_memory"))!;
  const emptyBytes = await usedBytes();
  await fillDocuments(server, "note:", count);
  const dataBytes = await usedBytes();
  using client = await Pipeline.open(server.port);
  const buildOnce = async (isAwaited: boolean): Promise<Record<"ms" | "waitMs" | "bytes", number>> => {
    const startMs = performance.now();
    await client.call([createIndex]);
    const built = isAwaited ? ask(server.port, "FT.SEARCH", "notes", "@owner:{nobody}") : untilBuilt(server);
    const waitMs = await longestWait(built, () => client.call([["PING"]]));
    const result = { ms: performance.now() - startMs, waitMs, bytes: (await usedBytes()) - dataBytes };
    await client.call([["FT.DROPINDEX", "notes"]]);
    return result;
  };
  const { ours: awaited, peer: background } = await bench.inPairs(
    "build",
    () => buildOnce(true),
    () => buildOnce(false),
  );
  const figure = (name: string, unit: Figure["unit"], ours: number[], peer: number[] = []): Figure => {
    return { name: `build ${name}`, unit, better: "lower", ours, peer };
  };
  return [
    figure(
      "for a waiting query",
      "ms",
      awaited.map(({ ms }) => ms),
    ),
    figure(
      "in the background",
      "ms",
      background.map(({ ms }) => ms),
    ),
    figure(
      "longest wait",
      "ms",
      awaited.map(({ waitMs }, i) => Math.max(waitMs, background[i]!.waitMs)),
    ),
    figure(
      "memory",
      "B/key",
      awaited.map(({ bytes }) => bytes / count),
      awaited.map(() => (dataBytes - emptyBytes) / count),
    ),
  ];
}

async function untilBuilt({ port }: Server): Promise<void> {
  do await sleep(50);
  while ((await infoNumber(port, "search_number_of_active_indexes_indexing")) !== 0);
}

async function compare(bench: Bench, label: string, ours: Run, peer: Run): Promise<Figure[]> {
  const runs = await bench.inWarmPairs(label, ours, peer);
  return [
    { name: `${label} CPU`, unit: "µs/op", better: "lower", ...pick(runs, (run) => run.cpuMicrosPerOp) },
  ];
}

function fillDocuments(server: Server, prefix: string, count: number): Promise<void> {
  const write = documentWriter(prefix);
  return fill(server, count, (n) => write(n, Math.floor(n / documentsPerOwner), n));
}

async function fill({ port }: Server, count: number, commandOf: (n: number) => Command): Promise<void> {
  using pipeline = await Pipeline.open(port);
  const batch = 100;
  for (let from = 0; from < count; from += batch)
    await pipeline.call(Array.from({ length: batch }, (_, i) => commandOf(from + i)));
}
