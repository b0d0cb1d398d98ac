import { once } from "node:events";
import type net from "node:net";
import { parseArgs } from "node:util";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { connect } from "../connect.ts";
import { Stopwatch, warmUpFraction } from "../stopwatch.ts";

/**
 * One client publishes batches of messages. Each batch begins when all subscribers have received the previous one.
 *
 *     node dist/bench/load/programs/publish-load.js --port 6379 --subscribers 100 --batches 1000
 *
 * Prints the messages published per second and the latency of a batch, as JSON.
 */
const { values: options } = parseArgs({
  options: { port: { type: "string" }, subscribers: { type: "string" }, batches: { type: "string" } },
});
const port = Number(options.port);
const subscribers = Number(options.subscribers);
const batches = Number(options.batches);
const batch = 16;
const channel = "news";
const message = "x".repeat(64);

const pushBytes = encodeRequest(["message", channel, message]).length;
let receivedBytes = 0;
let isThere = (): void => {};

const sockets = await Promise.all(Array.from({ length: subscribers }, subscribe));
const publisher = await connect(port);
// Discard the replies, which only contain the known number of subscribers.
publisher.resume();
const request = Buffer.concat(
  Array.from({ length: batch }, () => encodeRequest(["PUBLISH", channel, message])),
);

await publish(Math.ceil(batches * warmUpFraction));
const stopwatch = new Stopwatch();
await publish(batches, (ms) => stopwatch.record(ms));
stopwatch.print(batches * batch);
for (const socket of [publisher, ...sockets]) socket.destroy();

async function publish(count: number, onDone?: (ms: number) => void): Promise<void> {
  for (let i = 0; i < count; i++) {
    const sentMs = performance.now();
    receivedBytes = 0;
    const all = new Promise<void>((resolve) => {
      isThere = resolve;
    });
    publisher.write(request);
    await all;
    onDone?.(performance.now() - sentMs);
  }
}

async function subscribe(): Promise<net.Socket> {
  const socket = await connect(port);
  socket.write(encodeRequest(["SUBSCRIBE", channel]));
  await once(socket, "data");
  socket.on("data", ({ length }) => {
    receivedBytes += length;
    if (receivedBytes === batch * subscribers * pushBytes) isThere();
  });
  return socket;
}
