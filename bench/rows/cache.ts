import { format } from "../format.ts";
import { fill } from "../load/fill.ts";
import { Pipeline } from "../load/pipeline.ts";
import { keyBytes, keyOf, valueBytes } from "../load/set-batch.ts";
import { zipf } from "../load/zipf.ts";
import { pick } from "../pairs.ts";
import { ask, fieldOf, infoNumber } from "../peers/ask.ts";
import type { Server } from "../peers/server.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row, Start } from "../row.ts";

const full = { zipfKeys: 500_000, requests: 1_000_000, cacheBytes: 500_000_000, newKeys: 500_000 };
const quick = { zipfKeys: 200_000, requests: 400_000, cacheBytes: 50_000_000, newKeys: 200_000 };
type Sizes = typeof full;

const exponent = 0.99;
/**
 * Values are long enough that both sides fit about the same number of keys, so the eviction policy decides
 * the hit rate.
 */
const zipfValue = "x".repeat(500);
const requestsPerCall = 200;
const writesPerCall = 16;
const fillStepKeys = 1_000_000;
const callsPerLook = 100;

export const cache: Row = {
  name: "cache",
  work: `GET, and SET after a miss, with a Zipf distribution (${exponent}) and capacity for a tenth of the values; then a full cache of 500 MB under a stream of new keys`,
  peer: "Redis without persistence",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const sizes = bench.isQuick ? quick : full;
  const onBoth = <T>(what: string, run: (start: Start) => Promise<T>) =>
    bench.inPairs(
      what,
      () => run(bench.startKvorum),
      () => run(bench.startPeer),
      1,
    );
  const figures: Figure[] = [];
  for (const policy of ["allkeys-lru", "allkeys-lfu"]) {
    const rates = await onBoth(policy, (start) => hitRate(start, policy, sizes));
    figures.push({
      name: `hit rate, ${policy}`,
      unit: "%",
      better: "higher",
      ...rates,
    });
  }
  const streams = await onBoth("new keys", (start) => stream(start, sizes));
  const lower = (name: string, unit: Figure["unit"], field: keyof Stream): Figure => {
    return {
      name,
      unit,
      better: "lower",
      ...pick(streams, (run) => run[field]),
    };
  };
  figures.push(
    lower("most memory, of the limit", "%", "mostPercent"),
    lower("p99.9 wait while evicting", "ms", "p999Ms"),
    lower("longest wait while evicting", "ms", "longestMs"),
  );
  const remarks = [
    `The hit rate is that of the second half of ${format.count(sizes.requests)} requests for ${format.count(sizes.zipfKeys)} keys. Redis records access times in whole seconds, which costs its LRU some hits in such a short run.`,
    `New keys have ${keyBytes} B and values of ${valueBytes} B. A wait is the round trip of ${writesPerCall} writes, including any pause of the generator. Memory is used_memory of INFO.`,
  ];
  return { figures, charts: [], remarks };
}

/** Limits an empty server to `bytes` bytes of data and returns the resulting maxmemory. */
async function limit({ port }: Server, bytes: number, policy: string): Promise<number> {
  const limitBytes = (await infoNumber(port, "used_memory"))! + bytes;
  await ask(port, "CONFIG", "SET", "maxmemory", String(limitBytes), "maxmemory-policy", policy);
  return limitBytes;
}

async function hitRate(start: Start, policy: string, { zipfKeys, requests }: Sizes): Promise<number> {
  await using server = await start();
  using pipeline = await Pipeline.open(server.port);
  await limit(server, (zipfKeys * zipfValue.length) / 10, policy);
  const draw = zipf(zipfKeys, exponent);
  let hits = 0;
  for (let sent = 0; sent < requests; sent += requestsPerCall) {
    const keys = Array.from({ length: requestsPerCall }, () => keyOf(draw()));
    const values = await pipeline.call(keys.map((key) => ["GET", key]));
    const missed = keys.filter((_, i) => values[i] === null);
    await pipeline.call(missed.map((key) => ["SET", key, zipfValue]));
    if (sent >= requests / 2) hits += keys.length - missed.length;
  }
  return (100 * hits) / (requests / 2);
}

interface Stream {
  readonly mostPercent: number;
  readonly p999Ms: number;
  readonly longestMs: number;
}

async function stream(start: Start, { cacheBytes, newKeys }: Sizes): Promise<Stream> {
  await using server = await start();
  using pipeline = await Pipeline.open(server.port);
  const limitBytes = await limit(server, cacheBytes, "allkeys-lru");
  let next = 0;
  for (; (await infoNumber(server.port, "evicted_keys")) === 0; next += fillStepKeys)
    await fill(server, { from: next, to: next + fillStepKeys });
  const value = "x".repeat(valueBytes);
  const waitsMs = new Float64Array(newKeys / writesPerCall);
  let mostBytes = 0;
  for (let call = 0; call < waitsMs.length; call++) {
    const writes = Array.from({ length: writesPerCall }, () => ["SET", keyOf(next++), value]);
    const startMs = performance.now();
    await pipeline.call(writes);
    waitsMs[call] = performance.now() - startMs;
    if (call % callsPerLook === 0)
      mostBytes = Math.max(
        mostBytes,
        fieldOf(String(await pipeline.call([["INFO", "memory"]])), "used_memory")!,
      );
  }
  waitsMs.sort();
  const p999Ms = waitsMs[Math.floor(waitsMs.length * 0.999)]!;
  return { mostPercent: (100 * mostBytes) / limitBytes, p999Ms, longestMs: waitsMs.at(-1)! };
}
