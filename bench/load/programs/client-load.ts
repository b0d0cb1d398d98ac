import { createHistogram } from "node:perf_hooks";
import { parseArgs } from "node:util";
import { type ClientKind, connectClient } from "../clients.ts";
import { MixLatency } from "../mix-latency.ts";
import { keyOf, valueBytes } from "../set-batch.ts";
import { warmUpFraction } from "../stopwatch.ts";

/**
 * Runs concurrent callers on one Node.js client in this process. Each waits for its reply before sending the
 * next request.
 *
 *     node --expose-gc --max-semi-space-size=128 dist/bench/load/programs/client-load.js --client ioredis --ports 6379 --command set --callers 10 --keys 10000 --requests 20000
 *
 * Prints the throughput, the latencies, this process's CPU time and the bytes allocated per operation, as
 * JSON.
 */
const { values: options } = parseArgs({
  options: {
    client: { type: "string" },
    ports: { type: "string", default: "" },
    command: { type: "string" },
    callers: { type: "string" },
    keys: { type: "string" },
    requests: { type: "string" },
  },
});
const callers = Number(options.callers);
const keys = Number(options.keys);
const requests = Number(options.requests);
const value = "x".repeat(valueBytes);
/**
 * The number of requests for measuring allocation, small enough that no young-generation collection occurs.
 */
const weighedMax = 4_000;
/** One in this many requests of a mix is a SET. */
const writeEvery = 10;

await using client = await connectClient(
  options.client as ClientKind,
  options.ports.split(",").map(Number),
  callers,
);
const calls: Readonly<Record<string, (key: string) => Promise<unknown>>> = {
  set: (key) => client.set(key, value),
  get: (key) => client.get(key),
  // Without its last digit, a key is a prefix that matches ten keys.
  range: async (key) => ((await client.range!(key.slice(0, -1))).length === 10 ? true : null),
  transaction: async (key) => (await client.transaction!(key, value)) || null,
};
const isMix = options.command === "mix";
const call = calls[isMix ? "get" : options.command!]!;
await make(Math.ceil(requests * warmUpFraction));
const allocatedBytesPerOp = await weigh(Math.min(weighedMax, requests));
const latency = createHistogram();
const mixLatency = new MixLatency();
const before = process.cpuUsage();
const startMs = performance.now();
await make(requests, (micros, isWrite) => {
  latency.record(micros);
  if (isMix) mixLatency.record(isWrite, micros);
});
const seconds = (performance.now() - startMs) / 1_000;
const { user, system } = process.cpuUsage(before);
const ms = (percent: number): number => latency.percentile(percent) / 1_000;
console.log(
  JSON.stringify({
    opsPerSecond: requests / seconds,
    operations: requests * (1 + warmUpFraction) + Math.min(weighedMax, requests),
    cpuMicrosPerOp: (user + system) / requests,
    latencyMs: { p50: ms(50), p95: ms(95), p99: ms(99), max: latency.max / 1_000 },
    mixMs: mixLatency.ms,
    allocatedBytesPerOp,
  }),
);

async function make(count: number, onDone?: (micros: number, isWrite: boolean) => void): Promise<void> {
  let left = count;
  const caller = async (): Promise<void> => {
    while (left-- > 0) {
      const key = keyOf(Math.floor(Math.random() * keys));
      const isWrite = isMix && left % writeEvery === 0;
      const sentMs = performance.now();
      const answer = await (isWrite ? client.set(key, value) : call(key));
      if (answer === null) throw new Error(`${key} does not exist`);
      onDone?.(Math.max(1, Math.round((performance.now() - sentMs) * 1_000)), isWrite);
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
}

async function weigh(count: number): Promise<number> {
  globalThis.gc!();
  const usedBytes = process.memoryUsage().heapUsed;
  await make(count);
  return (process.memoryUsage().heapUsed - usedBytes) / count;
}
