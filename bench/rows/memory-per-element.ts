import assert from "node:assert/strict";
import { format } from "../format.ts";
import { Pipeline } from "../load/pipeline.ts";
import { infoNumber } from "../peers/ask.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row, Start } from "../row.ts";

interface Kind {
  readonly name: string;
  readonly command: string;
  /** The arguments that add the element with this number. */
  readonly element: (index: number) => string[];
}

/** A total of `elements` elements, in collections of `size` elements each. */
interface Case {
  readonly kind: Kind;
  readonly elements: number;
  readonly size: number;
}

const nameOf = (index: number): string => `m:${100_000_000 + index}`;
const sortedSet: Kind = { name: "sorted set", command: "ZADD", element: (i) => [String(i), nameOf(i)] };
const kinds: readonly Kind[] = [
  { name: "hash", command: "HSET", element: (i) => [nameOf(i), nameOf(i)] },
  { name: "list", command: "RPUSH", element: (i) => [nameOf(i)] },
  { name: "set", command: "SADD", element: (i) => [nameOf(i)] },
  sortedSet,
];

const smallSize = 10;
const elementsPerCommand = 500;
const elementsPerCall = 5_000;

export const memoryPerElement: Row = {
  name: "memory-per-element",
  work: `Elements of ${nameOf(0).length} B, in collections of ${smallSize} and in a single one: growth of used_memory per element`,
  peer: "Redis without persistence",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const [elements, largest] = bench.isQuick ? [200_000, 200_000] : [1_000_000, 2_000_000];
  const cases = kinds.flatMap((kind): Case[] => {
    const size = kind === sortedSet ? largest : elements;
    return [
      { kind, elements, size: smallSize },
      { kind, elements: size, size },
    ];
  });
  const figures: Figure[] = [];
  for (const each of cases) {
    const name = `${each.kind.name} of ${format.count(each.size)}`;
    // One pair is enough, since memory usage hardly depends on other load on the machine.
    const bytes = await bench.inPairs(
      name,
      () => bytesOf(bench.startKvorum, each),
      () => bytesOf(bench.startPeer, each),
      1,
    );
    figures.push({ name, unit: "B/element", better: "lower", ...bytes });
  }
  const groups = figures.map(({ name, ours, peer }) => ({ label: name, ours, peer }));
  return {
    figures,
    charts: [{ kind: "bars", title: "Memory per element", unit: "B/element", groups }],
    remarks: [
      "A field of a hash has a value of the same length. Scores are integers, added in ascending order. The count and 100 ranks of the large sorted set are checked.",
      "used_memory includes the gaps between kvorum's records, but not Redis' fragmentation. Resident memory of Node.js fluctuates by more than a small case uses.",
    ],
  };
}

async function bytesOf(start: Start, each: Case): Promise<number> {
  await using server = await start();
  using pipeline = await Pipeline.open(server.port);
  const usedBytes = async (): Promise<number> => (await infoNumber(server.port, "used_memory"))!;
  const before = await usedBytes();
  await add(pipeline, each);
  const bytes = (await usedBytes()) - before;
  if (each.kind === sortedSet) await checkRanks(pipeline, each.size);
  return bytes / each.elements;
}

async function add(pipeline: Pipeline, { kind, elements, size }: Case): Promise<void> {
  const perCommand = Math.min(size, elementsPerCommand);
  for (let from = 0; from < elements; from += elementsPerCall) {
    const commands: string[][] = [];
    for (let i = from; i < from + elementsPerCall; i++) {
      if (i % perCommand === 0) commands.push([kind.command, `key:${Math.floor(i / size)}`]);
      commands.at(-1)!.push(...kind.element(i));
    }
    await pipeline.call(commands);
  }
}

async function checkRanks(pipeline: Pipeline, size: number): Promise<void> {
  for (let step = 0; step < 100; step++) {
    const rank = Math.floor(((size - 1) * step) / 99);
    const replies = await pipeline.call([
      ["ZCARD", "key:0"],
      ["ZRANK", "key:0", nameOf(rank)],
      ["ZRANGE", "key:0", String(rank), String(rank)],
    ]);
    assert.deepEqual(replies, [size, rank, [nameOf(rank)]]);
  }
}
