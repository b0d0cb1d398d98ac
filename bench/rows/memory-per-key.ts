import { setTimeout as pause } from "node:timers/promises";
import { format } from "../format.ts";
import { fill, fillCommand } from "../load/fill.ts";
import { redisBenchmark } from "../load/redis-benchmark.ts";
import { keyBytes, valueBytes } from "../load/set-batch.ts";
import { memoryOf } from "../measure/memory.ts";
import { type Pairs, pick } from "../pairs.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { BarGroup, Figure, Findings, Line } from "../results.ts";
import type { Bench, Row, Start } from "../row.ts";

/** Memory measurements of a growing table. */
interface Growth {
  /** Bytes per key once memory had settled, by number of keys. */
  readonly bytesPerKey: ReadonlyMap<number, number>;
  /** Samples of the key count and resident bytes per key, taken during growth. */
  readonly samples: readonly (readonly [keys: number, bytesPerKey: number])[];
}

interface Kind {
  readonly label: string;
  readonly withDeadlines: boolean;
  /** The numbers of keys at which memory is measured. A quick run stops at the first. */
  readonly sizes: readonly number[];
}

const overwrittenKeys = 2_000_000;
/** One pair is enough, since memory usage hardly depends on other load on the machine. */
const pairs = 1;
const samplesPerSize = 100;
/** The curve starts at this many keys. Below it, the process's own memory dominates. */
const sampledFromKeys = 200_000;

const kinds: readonly Kind[] = [
  { label: "", withDeadlines: false, sizes: [1_000_000, 10_000_000] },
  { label: ", half with TTL", withDeadlines: true, sizes: [1_000_000] },
];

export const memoryPerKey: Row = {
  name: "memory-per-key",
  work: `Keys of ${keyBytes} B with values of ${valueBytes} B: resident memory per key, excluding that of the empty process; again with half of the keys carrying a TTL, and after overwriting`,
  peer: "Redis without persistence",
  includesValkey: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const figures: Figure[] = [];
  const groups: BarGroup[] = [];
  const lines: Line[] = [];
  for (const kind of kinds) {
    if (!kind.sizes.some((size) => bench.wants(labelOf(size, kind)))) continue;
    const grown = await growBoth(bench, kind);
    for (const size of grown.ours[0]!.bytesPerKey.keys()) {
      const values = pick(grown, (growth) => growth.bytesPerKey.get(size)!);
      const label = labelOf(size, kind);
      figures.push({ name: label, unit: "B/key", better: "lower", ...values });
      groups.push({ label, ...values });
    }
    lines.push(...linesOf(grown, kind, bench.peerName));
  }
  const overwritten = await bench.inPairs(
    "overwriting",
    () => overwrite(bench.startKvorum),
    () => overwrite(bench.startPeer),
    bench.wants(`${format.count(overwrittenKeys)} keys, overwritten`) ? pairs : 0,
  );
  for (const [i, how] of ["in turn", "and at random"].entries()) {
    const label = `${format.count(overwrittenKeys)} keys, overwritten ${how}`;
    const values = pick(overwritten, (bytes) => bytes[i]!);
    figures.push({ name: label, unit: "B/key", better: "lower", ...values });
    groups.push({ label, ...values });
  }
  return {
    figures,
    charts: [
      { kind: "bars", title: "Memory per key", unit: "B/key", groups },
      {
        kind: "lines",
        title: "While the table grows",
        unit: "B/key",
        xLabel: "keys",
        xScale: "linear",
        yScale: "linear",
        lines,
      },
    ],
    remarks: [`The key and its value account for ${keyBytes + valueBytes} B.`],
  };
}

function labelOf(size: number, kind: Kind): string {
  return `${format.count(size)} keys${kind.label}`;
}

async function growBoth(bench: Bench, kind: Kind): Promise<Pairs<Growth>> {
  const sizes = bench.isQuick ? kind.sizes.slice(0, 1) : kind.sizes;
  const options = { from: 0, to: Math.max(...sizes), withDeadlines: kind.withDeadlines };
  bench.started(shown(pinned(loadCore, fillCommand("PORT", options))));
  return bench.inPairs(
    `filling${kind.label}`,
    () => grow(bench.startKvorum, sizes, kind),
    () => grow(bench.startPeer, sizes, kind),
    pairs,
  );
}

/** Fills a new server up to each of the sizes. */
async function grow(start: Start, sizes: readonly number[], kind: Kind): Promise<Growth> {
  await using server = await start();
  const pid = server.pids[0]!;
  const emptyBytes = memoryOf(pid).residentBytes;
  const bytesPerKey = new Map<number, number>();
  const samples: [number, number][] = [];
  let from = 0;
  for (const to of sizes) {
    await fill(server, {
      from,
      to,
      withDeadlines: kind.withDeadlines,
      reportEvery: to / samplesPerSize,
      onReport: (keys) => {
        if (keys >= sampledFromKeys) samples.push([keys, (memoryOf(pid).residentBytes - emptyBytes) / keys]);
      },
    });
    bytesPerKey.set(to, ((await restingBytes(pid)) - emptyBytes) / to);
    from = to;
  }
  return { bytesPerKey, samples };
}

/**
 * Returns the bytes per key after one connection has overwritten every key, and again after 50 connections
 * have overwritten as many random keys.
 */
async function overwrite(start: Start): Promise<number[]> {
  await using server = await start();
  const pid = server.pids[0]!;
  const keys = overwrittenKeys;
  const emptyBytes = memoryOf(pid).residentBytes;
  const bytesPerKey = async (): Promise<number> => ((await restingBytes(pid)) - emptyBytes) / keys;
  await fill(server, { from: 0, to: keys });
  await fill(server, { from: 0, to: keys });
  const inTurn = await bytesPerKey();
  await redisBenchmark(server, {
    command: "set",
    connections: 50,
    pipeline: 16,
    keys,
    valueBytes,
    requests: keys,
  });
  return [inTurn, await bytesPerKey()];
}

/**
 * Returns the resident memory once it has settled. Servers do background cleanup for a moment after a fill.
 */
async function restingBytes(pid: number): Promise<number> {
  const tries = 20;
  let before = memoryOf(pid).residentBytes;
  for (let i = 0; i < tries; i++) {
    await pause(500);
    const now = memoryOf(pid).residentBytes;
    if (Math.abs(now - before) < before / 1_000) return now;
    before = now;
  }
  return before;
}

function linesOf({ ours, peer }: Pairs<Growth>, { label, withDeadlines }: Kind, peerName: string): Line[] {
  const line = (side: Line["side"], name: string, growth: Growth): Line => {
    return { side, label: `${name}${label}`, isDashed: withDeadlines, points: growth.samples };
  };
  return [line("ours", "kvorum", ours[0]!), line("peer", peerName, peer[0]!)];
}
