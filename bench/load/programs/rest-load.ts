import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { connect } from "../connect.ts";
import { Stopwatch } from "../stopwatch.ts";

/**
 * Sends GET as Upstash's client does, one request at a time on each connection. It uses sockets, because an HTTP client
 * would be slower than the server.
 *
 *     node dist/bench/load/programs/rest-load.js --port 8079 --token secret --reply TEXT --connections 50 --requests 100000
 *
 * Prints the requests per second and their latency, as JSON. Each response must have the body `reply`.
 */
const text = { type: "string" } as const;
const { values: options } = parseArgs({
  options: { port: text, token: text, reply: text, connections: text, requests: text },
});
const body = '["get","key"]';
const request = Buffer.from(
  [
    "POST / HTTP/1.1",
    `host: 127.0.0.1:${options.port}`,
    "content-type: application/json",
    `authorization: Bearer ${options.token}`,
    "upstash-encoding: base64",
    `content-length: ${body.length}`,
    "",
    body,
  ].join("\r\n"),
);
const reply = Buffer.from(options.reply!);
const requests = Number(options.requests);
const sockets = await Promise.all(
  Array.from({ length: Number(options.connections) }, () => connect(Number(options.port))),
);

const stopwatch = new Stopwatch();
let [sent, answered] = [0, 0];
for (const socket of sockets) {
  let sentMs = 0;
  const send = (): void => {
    if (++sent > requests) return void socket.end();
    sentMs = performance.now();
    socket.write(request);
  };
  socket.on("data", (response: Buffer) => {
    if (response.at(-1) !== reply.at(-1)) return;
    assert.ok(response.subarray(-reply.length).equals(reply), "unexpected response");
    stopwatch.record(performance.now() - sentMs);
    if (++answered === requests) console.log(JSON.stringify(stopwatch.result(requests)));
    send();
  });
  send();
}
