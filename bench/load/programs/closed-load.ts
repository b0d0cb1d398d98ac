import { once } from "node:events";
import net from "node:net";
import { createHistogram } from "node:perf_hooks";
import { parseArgs } from "node:util";
import { Arrivals, type Send } from "../arrivals.ts";
import { type EtcdCommand, etcdCalls } from "../etcd-requests.ts";
import { MixLatency } from "../mix-latency.ts";
import { readsOver } from "../reads-over.ts";
import { type Protocol, writesOver } from "../write-lane.ts";

/**
 * The equivalent of redis-benchmark for etcd, for mixes and for reads from several members. Each connection sends its
 * next request when the previous one has completed, or with `--rate`, when the next one arrives.
 *
 *     node dist/bench/load/programs/closed-load.js --protocol etcd --ports 2379 --command put --connections 50 --keys 100000 --requests 20000
 *
 * Prints the throughput and the latencies as JSON.
 */
const { values: options } = parseArgs({
  options: {
    protocol: { type: "string" },
    ports: { type: "string", default: "" },
    command: { type: "string" },
    connections: { type: "string" },
    keys: { type: "string" },
    requests: { type: "string" },
    seconds: { type: "string" },
    "write-every": { type: "string", default: "Infinity" },
    rate: { type: "string" },
    "ttl-ms": { type: "string" },
    "in-sequence": { type: "boolean", default: false },
  },
});
const ports = options.ports.split(",").map(Number);
const command = options.command as EtcdCommand;
const keys = Number(options.keys);
let requests = Number(options.requests);
const writeEvery = Number(options["write-every"]);
const isMix = Number.isFinite(writeEvery);
const ttlMs = options["ttl-ms"] === undefined ? undefined : Number(options["ttl-ms"]);
const isInSequence = options["in-sequence"];

const readBuffer = Buffer.alloc(65_536);
const latency = createHistogram();
const mixLatency = new MixLatency();
let sent = 0;
let answered = 0;

const starts: Send[] = [];
for (let i = 0; i < Number(options.connections); i++) starts.push(await connect(ports[i % ports.length]!));
const startMs = performance.now();
const arrivals = options.rate === undefined ? undefined : new Arrivals(Number(options.rate));
for (const start of starts) whenDue(start);
if (options.seconds !== undefined) setTimeout(sendOneMore, 1_000 * Number(options.seconds));

/** Makes the next request the last one. Its reply ends the load, even if no other is in flight. */
function sendOneMore(): void {
  requests = Math.min(requests, sent + 1);
}

function whenDue(send: Send): void {
  if (arrivals === undefined) send(performance.now());
  else arrivals.release(send);
}

/**
 * Connects and returns a function that sends the first request. Each reply then triggers the next request.
 */
async function connect(port: number): Promise<Send> {
  // A stream would allocate a buffer for each read, and this program shares its cores with the servers.
  const onread: net.OnReadOpts = {
    buffer: readBuffer,
    callback: (length) => socket.emit("data", readBuffer.subarray(0, length)),
  };
  const isGrpc = options.protocol === "etcd";
  const socket: net.Socket = net.connect({ port, host: "127.0.0.1", noDelay: true, onread });
  await once(socket, "connect");
  let sentMs = 0;
  let isWrite = false;
  const onAnswer = (error: string | undefined): void => {
    if (error !== undefined) throw new Error(error);
    const micros = Math.max(1, Math.round((performance.now() - sentMs) * 1_000));
    latency.record(micros);
    if (isMix) mixLatency.record(isWrite, micros);
    if (++answered === requests) finish();
    else whenDue(send);
  };
  const isStale = command === "stale-get";
  const call: (index: number, isWrite: boolean) => void = isGrpc
    ? etcdCalls(command, socket, onAnswer)
    : command === "put"
      ? writesOver(options.protocol as Protocol, socket, onAnswer)
      : await readsOver(socket, { isStale, ttlMs }, onAnswer);
  const send: Send = (sinceMs) => {
    if (sent === requests) return;
    const index = isInSequence ? sent % keys : Math.floor(Math.random() * keys);
    isWrite = ++sent % writeEvery === 0;
    sentMs = sinceMs;
    call(index, isWrite);
  };
  return send;
}

function finish(): void {
  const seconds = (performance.now() - startMs) / 1_000;
  const ms = (percent: number): number => latency.percentile(percent) / 1_000;
  const result = {
    opsPerSecond: requests / seconds,
    operations: requests,
    latencyMs: { p50: ms(50), p95: ms(95), p99: ms(99), max: latency.max / 1_000 },
    mixMs: mixLatency.ms,
  };
  process.stdout.write(JSON.stringify(result), () => process.exit());
}
