import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { RestServer } from "../../src/http/rest/server.ts";
import { sleep } from "../../src/platform/clock.ts";
import { makeServer } from "../support/server/make-server.ts";
import { MemoryHttp } from "../support/server/memory-http.ts";
import { MemoryNet } from "../support/server/memory-net.ts";
import { memoryReplica } from "../support/server/virtual-node.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** The deadlines of a closing REST port, from both sides, on virtual time. */

/** Longer than the interval at which a closing port checks its connections. */
const marginMs = 50;

async function start() {
  const time = new VirtualTime();
  const net = new MemoryNet(time);
  const replica = memoryReplica(time);
  const server = makeServer({ replica, clock: time, net }, {});
  const rest = new RestServer(server, false);
  await server.listen("127.0.0.1", 1);
  await rest.listen({ host: "127.0.0.1", port: 2 });
  return {
    open: () => new MemoryHttp(net, 2),
    pass: (ms: number) => sleep(time, ms),
    exists: (key: string) => replica.store.revisionOf(0, Buffer.from(key)) > 0,
    /** Closes the port, and resolves with the time that this took. */
    async close(): Promise<number> {
      const startMs = time.monotonicMs();
      await rest.close();
      return time.monotonicMs() - startMs;
    },
    async [Symbol.asyncDispose]() {
      await server.close();
      time[Symbol.dispose]();
    },
  };
}

function sendPipeline(http: MemoryHttp, ...lines: readonly string[]): MemoryHttp {
  return http.send("POST /pipeline", {}, JSON.stringify(lines.map((line) => line.split(" "))));
}

const results = (...values: readonly unknown[]): string =>
  `200 ${JSON.stringify(values.map((result) => ({ result })))}`;

function assertEndsAt(elapsedMs: number, limitMs: number): void {
  assert.ok(
    elapsedMs >= limitMs - marginMs && elapsedMs < limitMs + marginMs,
    `${elapsedMs} ms instead of ${limitMs}`,
  );
}

for (const [kind, limitMs] of [
  ["idle", limits.drainIdleMs],
  ["new", limits.drainOpeningMs],
] as const)
  test(`${kind} connections may send one more request within ${limitMs} ms, and are then closed`, async () => {
    await using node = await start();
    const [punctual, silent] = [node.open(), node.open()];
    if (kind === "idle") for (const http of [punctual, silent]) await http.call("GET /ping");
    const closed = node.close();
    await node.pass(limitMs - marginMs);
    punctual.send("POST /incr/last").send("POST /incr/late");
    assert.equal(await punctual.response(), '200 {"result":1}');
    assert.match(punctual.head, /^connection: close/im);
    assert.deepEqual([await punctual.response(), await silent.response()], ["closed", "closed"]);
    assertEndsAt(await closed, limitMs);
    assert.equal(node.exists("late"), false);
  });

test("a request is executed if its body arrives in time, and otherwise gets no response", async () => {
  await using node = await start();
  const [punctual, slow] = ["punctual", "slow"].map((key) => {
    const body = JSON.stringify(["INCR", key]);
    return node.open().send("POST /", { "content-length": body.length }, body.slice(0, -1));
  }) as [MemoryHttp, MemoryHttp];
  const closed = node.close();
  await node.pass(limits.drainRequestMsMax - marginMs);
  punctual.stream.write(Buffer.from("]"));
  assert.deepEqual([await punctual.response(), await slow.response()], ['200 {"result":1}', "closed"]);
  assertEndsAt(await closed, limits.drainRequestMsMax);
  assert.equal(node.exists("slow"), false);
});

test("every blocking command of every accepted request times out, and only the last response closes its connection", async () => {
  await using node = await start();
  const keys = ["a", "b", "c"];
  const connections = keys.map((key) => {
    const http = node.open();
    for (let i = 0; i < 3; i++) sendPipeline(http, "BLPOP none 0", `INCR ${key}`, "WAIT 5 0", "BLPOP none 0");
    return http;
  });
  await node.pass(marginMs);
  const closed = node.close();
  for (const http of connections)
    for (const count of [1, 2, 3]) {
      assert.equal(await http.response(), results(null, count, 0, null));
      assert.equal(/^connection: close/im.test(http.head), count === 3);
    }
  assert.ok((await closed) < limits.drainRequestMsMax);
});

test("a connection whose response had begun before the stop may send one more request after it", async () => {
  await using node = await start();
  const pauseMs = 1_000;
  const http = node.open();
  await http.call("POST /setrange/big/1000000/x");
  await http.call(`POST /client/pause/${pauseMs}/write`);
  sendPipeline(http, "GET big", "INCR first");
  await node.pass(marginMs);
  const closed = node.close();
  await node.pass(pauseMs + limits.drainIdleMs - 2 * marginMs);
  http.send("POST /incr/last");
  await closed;
  assert.deepEqual(["first", "last"].map(node.exists), [true, true]);
});

test("a subscription ends at once", async () => {
  await using node = await start();
  const subscriber = node.open().send("POST /subscribe/news");
  await node.pass(marginMs);
  assert.ok((await node.close()) < limits.drainIdleMs + 2 * marginMs);
  assert.equal(subscriber.isClosed, true);
});

for (const isInTime of [true, false])
  test(`a slow pipeline ${isInTime ? "is completed until" : "ends with an error at"} the deadline`, async () => {
    await using node = await start();
    const pauseMs = limits.drainMsMax + (isInTime ? -500 : 500);
    await node.open().call(`POST /client/pause/${pauseMs}/write`, { connection: "close" });
    const connections = ["a", "b"].map((key) => sendPipeline(node.open(), `INCR ${key}`, `INCR ${key}`));
    await node.pass(1);
    const elapsedMs = await node.close();
    for (const http of connections)
      if (isInTime) assert.equal(await http.response(), results(1, 2));
      else assert.match(await http.response(), /^5\d\d .*error/);
    if (!isInTime) assertEndsAt(elapsedMs, limits.drainMsMax);
  });
