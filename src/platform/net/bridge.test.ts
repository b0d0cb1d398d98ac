import assert from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { limits } from "../../base/limits.ts";
import { Arrivals } from "./arrivals.ts";
import { Bridge, drainAll } from "./bridge.ts";
import type { Stream } from "./net.ts";

const get = "GET / HTTP/1.1\r\nhost: localhost\r\n\r\n";
const incomplete = "POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1\r\n\r\n";

/** Returns a bridge, and the calls that it has made on its stream. */
function open(arrivals?: Arrivals) {
  const calls: string[] = [];
  const record = (name: string) => () => calls.push(name) > 0;
  const stream = {
    write: () => true,
    resume: record("resume"),
    end: record("end"),
    destroy: record("destroy"),
  };
  const bridge = new Bridge(stream as unknown as Stream, arrivals);
  return { bridge, calls, receive: (text: string) => bridge.received(Buffer.from(text), text.length) };
}

/** Connects a bridge to an HTTP server, which collects the admitted requests without answering them. */
function serve() {
  const { bridge, calls, receive } = open();
  const responses: ServerResponse[] = [];
  const server = createServer((_, response) => bridge.admits(response) && responses.push(response));
  server.emit("connection", bridge.duplex);
  return {
    ...{ bridge, responses },
    send: (text: string) => nextTurn(receive(text)),
    answer: () => nextTurn(responses.at(-1)!.end()),
    /** Returns the calls that have closed the stream. */
    async drain(elapsedMs: number): Promise<string> {
      bridge.drain(elapsedMs);
      await nextTurn();
      return calls.filter((name) => name !== "resume").join();
    },
  };
}

test("a connection is unused, busy, and then between two requests", async () => {
  const { bridge, send, answer } = serve();
  assert.equal(bridge.idleness, "unused");
  await send(get);
  assert.equal(bridge.idleness, undefined);
  await answer();
  assert.equal(bridge.idleness, "keepAlive");
});

for (const [requests, limitMs] of [
  [0, limits.drainOpeningMs],
  [1, limits.drainIdleMs],
] as const)
  test(`after ${requests} requests, a draining connection ends when it has been idle for ${limitMs} ms`, async () => {
    const { send, answer, drain, responses } = serve();
    if (requests > 0) await send(get).then(answer);
    for (const ms of [10, 10 + limitMs - 1]) assert.equal(await drain(ms), "");
    for (const ms of [10 + limitMs, 20 + limitMs]) assert.equal(await drain(ms), "end");
    await send(get);
    assert.equal(responses.length, requests);
  });

test("a drain aborts a request whose body is late, but not one that is complete or whose response has begun", async () => {
  for (const [text, hasBegun, expected] of [
    [incomplete, false, "destroy"],
    [incomplete, true, ""],
    [get, false, ""],
  ] as const) {
    const { send, drain, responses } = serve();
    await send(text);
    if (hasBegun) responses[0]!.flushHeaders();
    assert.equal(await drain(limits.drainRequestMsMax - 1), "");
    assert.equal(await drain(limits.drainRequestMsMax), expected);
    assert.equal(responses[0]!.getHeader("connection"), hasBegun ? undefined : "close");
  }
});

test("a stream that has reported its close is not destroyed, so that it can linger", async () => {
  const { bridge, calls } = open();
  bridge.closed();
  assert.deepEqual([bridge.duplex.destroyed, calls], [true, []]);
});

test("while connections arrive, a bridge reads no further input, and afterwards only if it has room", async () => {
  const tasks: (() => void)[] = [];
  const arrivals = new Arrivals({ monotonicMs: () => 0, nextTurn: (task) => void tasks.push(task) });
  const { bridge, calls, receive } = open(arrivals);
  const endArrivals = (): string[] => {
    while (tasks.length > 0) tasks.shift()!();
    return calls.splice(0);
  };
  assert.equal(receive("a"), true);
  arrivals.accepted();
  assert.deepEqual([receive("b"), receive("c")], [false, false]);
  assert.equal(String(bridge.duplex.read(3)), "abc");
  assert.deepEqual([calls.splice(0), endArrivals()], [[], ["resume"]]);
  assert.equal(receive("d"), true);
  arrivals.accepted();
  receive("e".repeat(bridge.duplex.readableHighWaterMark - 1));
  assert.deepEqual([endArrivals(), receive("f")], [[], false]);
  bridge.duplex.read(bridge.duplex.readableLength);
  assert.deepEqual(calls, ["resume"]);
});

test("a drain continues until the timeout, and reads the pending input before a connection can count as idle", async () => {
  using time = new VirtualTime();
  const lateness = new Set<string>();
  const drain = (elapsedMs: number): void => {
    lateness.add(`${elapsedMs >= limits.drainIdleMs} ${time.monotonicMs() > elapsedMs}`);
  };
  await drainAll(time, 1_000, () => []);
  assert.equal(time.monotonicMs(), 0);
  await drainAll(time, 1_000, () => [{ drain }]);
  assert.deepEqual([...lateness], ["false false", "true true"]);
  assert.equal(Math.round(time.monotonicMs() / 100), 10);
});
