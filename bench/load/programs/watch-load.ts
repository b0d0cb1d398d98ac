import { createHistogram } from "node:perf_hooks";
import { parseArgs } from "node:util";
import { type ClientKind, connectClient } from "../clients.ts";
import { connect } from "../connect.ts";
import { messageOf } from "../etcd-requests.ts";
import { GrpcChannel, GrpcRequest } from "../grpc-channel.ts";
import { valueBytes } from "../set-batch.ts";
import { warmUpFraction } from "../stopwatch.ts";

/**
 * Repeatedly changes a key through the etcd API, or through the library named by `--client`. Each change
 * starts when all watches have delivered the previous one.
 *
 *     node dist/bench/load/programs/watch-load.js --ports 2379 --watchers 100 --changes 1000
 *
 * Changes are sent to the first port. Prints the events delivered per second and their latency, as JSON.
 */
const { values: options } = parseArgs({
  options: {
    ports: { type: "string", default: "" },
    watchers: { type: "string" },
    changes: { type: "string" },
    client: { type: "string" },
  },
});
const ports = options.ports.split(",").map(Number);
const watchers = Number(options.watchers);
const changes = Number(options.changes);
const watchesOfConnectionMax = 100;
const key = Buffer.from("flag");
const value = Buffer.alloc(valueBytes, "x");

let latency = createHistogram();
let sentMs = performance.now();
let expected = 0;
let isThere = (): void => {};

const fail = (error: string | undefined): void => {
  throw new Error(`a watch has ended: ${error}`);
};
const onEvent = (): void => {
  latency.record(Math.max(1, Math.round((performance.now() - sentMs) * 1_000)));
  if (--expected === 0) isThere();
};

const count = Math.max(Math.min(watchers, ports.length), Math.ceil(watchers / watchesOfConnectionMax));
const put = await (options.client === undefined ? watchByGrpc() : watchBy(options.client as ClientKind));

await change(Math.ceil(changes * warmUpFraction));
latency = createHistogram();
const startMs = performance.now();
await change(changes);
const seconds = (performance.now() - startMs) / 1_000;
const ms = (percent: number): number => latency.percentile(percent) / 1_000;
const result = {
  opsPerSecond: (changes * watchers) / seconds,
  operations: changes * watchers * (1 + warmUpFraction),
  latencyMs: { p50: ms(50), p95: ms(95), p99: ms(99), max: latency.max / 1_000 },
};
process.stdout.write(JSON.stringify(result), () => process.exit());

/** Creates the watches and returns a function that changes the key. */
async function watchByGrpc(): Promise<() => Promise<unknown>> {
  const channels: GrpcChannel[] = [];
  for (let i = 0; i < count; i++)
    channels.push(new GrpcChannel(await connect(ports[i % ports.length]!), fail, onEvent));
  const watch = new GrpcRequest(
    "/etcdserverpb.Watch/Watch",
    messageOf("WatchRequest", { create_request: { key } }),
    true,
  );
  // Each watch first responds that it was created.
  await toAll(() => {
    for (let i = 0; i < watchers; i++) channels[i % count]!.call(watch);
  });
  let isAnswered = (): void => {};
  const writer = new GrpcChannel(await connect(ports[0]!), (error) => {
    if (error !== undefined) throw new Error(error);
    isAnswered();
  });
  const request = new GrpcRequest("/etcdserverpb.KV/Put", messageOf("PutRequest", { key, value }));
  return () =>
    new Promise<void>((resolve) => {
      isAnswered = resolve;
      writer.call(request);
    });
}

async function watchBy(kind: ClientKind): Promise<() => Promise<unknown>> {
  for (let i = 0; i < count; i++) {
    const client = await connectClient(kind, [ports[i % ports.length]!], 1);
    for (let watch = i; watch < watchers; watch += count) await client.watch!(String(key), onEvent);
  }
  const writer = await connectClient(kind, ports.slice(0, 1), 1);
  return () => writer.set(String(key), String(value));
}

async function change(times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    let answered: Promise<unknown> | undefined;
    await toAll(() => {
      answered = put();
    });
    await answered;
  }
}

/** Calls `act` and waits until every watch has delivered one message. */
async function toAll(act: () => void): Promise<void> {
  expected = watchers;
  const all = new Promise<void>((resolve) => {
    isThere = resolve;
  });
  sentMs = performance.now();
  act();
  await all;
}
