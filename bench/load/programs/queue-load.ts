import { once } from "node:events";
import type net from "node:net";
import { parseArgs } from "node:util";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { connect } from "../connect.ts";
import { Stopwatch, warmUpFraction } from "../stopwatch.ts";

/**
 * One producer adds batches with one element per blocked worker, using LPUSH and BRPOP, or XADD and
 * XREADGROUP with XACK. Each batch starts when the previous one has been consumed and all workers are blocked
 * again.
 *
 *     node dist/bench/load/programs/queue-load.js --kind list --port 6379 --workers 50 --batches 1000
 *
 * Prints the elements consumed per second and the latency of a batch, as JSON.
 */
const { values: options } = parseArgs({
  options: {
    kind: { type: "string" },
    port: { type: "string" },
    workers: { type: "string" },
    batches: { type: "string" },
  },
});
const port = Number(options.port);
const workers = Number(options.workers);
const batches = Number(options.batches);
const message = "x".repeat(64);

interface Queue {
  readonly before: readonly (readonly string[])[];
  readonly add: readonly string[];
  readonly take: (worker: number) => readonly string[];
  /** Builds the command that acknowledges the element in `reply`, if this kind of queue needs one. */
  readonly done?: (reply: Buffer) => readonly string[];
}

const queues: { readonly [kind: string]: Queue } = {
  list: {
    before: [["DEL", "jobs"]],
    add: ["LPUSH", "jobs", message],
    take: () => ["BRPOP", "jobs", "0"],
  },
  stream: {
    before: [
      ["DEL", "jobs"],
      ["XGROUP", "CREATE", "jobs", "workers", "$", "MKSTREAM"],
    ],
    // Streams retain consumed entries, so trim the oldest to keep the size constant during the measurement.
    add: ["XADD", "jobs", "MAXLEN", "~", "1000", "*", "job", message],
    take: (worker) => `XREADGROUP GROUP workers ${worker} COUNT 1 BLOCK 0 STREAMS jobs >`.split(" "),
    done: (reply) => ["XACK", "jobs", "workers", /\d+-\d+/.exec(reply.toString("latin1"))![0]],
  },
};
const queue = queues[options.kind!]!;
/** The suffix that identifies a reply that contains an element. */
const lastBytes = Buffer.from(`${message}\r\n`);

const producer = await connect(port);
for (const command of queue.before) {
  producer.write(encodeRequest(command));
  await once(producer, "data");
}
// Discard the replies, which only contain the queue length or the new entry's ID.
producer.resume();
const request = Buffer.concat(Array.from({ length: workers }, () => encodeRequest(queue.add)));
let taken = 0;
let allTaken = (): void => {};
const sockets = await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));

await run(Math.ceil(batches * warmUpFraction));
const stopwatch = new Stopwatch();
await run(batches, (ms) => stopwatch.record(ms));
stopwatch.print(batches * workers);
for (const socket of [producer, ...sockets]) socket.destroy();

async function run(count: number, onDone?: (ms: number) => void): Promise<void> {
  for (let i = 0; i < count; i++) {
    const sentMs = performance.now();
    taken = 0;
    const all = new Promise<void>((resolve) => {
      allTaken = resolve;
    });
    producer.write(request);
    await all;
    onDone?.(performance.now() - sentMs);
  }
}

async function work(worker: number): Promise<net.Socket> {
  const socket = await connect(port);
  const take = encodeRequest(queue.take(worker));
  socket.write(take);
  socket.on("data", (reply: Buffer) => {
    if (!reply.subarray(-lastBytes.length).equals(lastBytes)) return;
    socket.write(queue.done === undefined ? take : Buffer.concat([encodeRequest(queue.done(reply)), take]));
    if (++taken === workers) allTaken();
  });
  return socket;
}
