import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";

let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});
after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

const contenders = (name: string): Promise<number> => client.range(`${name}/`).count();
const notCalled = (): never => assert.fail("the callback was called without the lock");
const lost = { code: "NOLEASE", applied: "maybe" };

test("callbacks run one at a time, with increasing tokens, and return their results", async () => {
  const tokens: number[] = [];
  const increment = (): Promise<number> =>
    client.withLock("counter-lock", async ({ token }) => {
      tokens.push(token);
      const next = Number(await client.get("counter")) + 1;
      await client.set("counter", next);
      return next;
    });
  const results = await Promise.all(Array.from({ length: 9 }, increment));
  assert.deepEqual(results.sort(), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
  assert.ok(tokens.every((token, i) => token > (tokens[i - 1] ?? 0)));
  assert.equal(await contenders("counter-lock"), 0);
});

test("the lock is released when the callback throws or rejects, and its error is rethrown", async () => {
  const error = new Error("failed");
  const throws = (): never => {
    throw error;
  };
  for (const callback of [throws, async () => throws()]) {
    await assert.rejects(client.withLock("failing", callback), (thrown) => thrown === error);
    assert.equal(await contenders("failing"), 0);
  }
});

test("a wait that times out or is aborted does not call the callback, and leaves the queue", async () => {
  await using _held = await client.lock("busy");
  await assert.rejects(client.withLock("busy", notCalled, { wait: 10 }), { code: "TIMEOUT", applied: "no" });
  const stop = new AbortController();
  const waiting = client.withLock("busy", notCalled, { signal: stop.signal });
  await until(async () => (await contenders("busy")) === 2);
  stop.abort();
  await assert.rejects(waiting, { code: "ABORTED" });
  await assert.rejects(client.withLock("busy", {} as never), /withLock\(name, callback, options\)/);
  assert.equal(await contenders("busy"), 1);
});

test("a lock that is lost just before the callback returns is not a success", async () => {
  await assert.rejects(
    client.withLock("deleted", ({ key }) => client.delete(key)),
    lost,
  );
});

test("a lock that expires while the event loop is blocked is not a success", async () => {
  const block = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 800);
  await assert.rejects(client.withLock("blocked", block, { ttl: 500 }), lost);
});

test("the callback's signal reports a lost lock, and the callback's error becomes the cause", async () => {
  const cause = new Error("stopped");
  const work = client.withLock(
    "signalled",
    async ({ key, signal }) => {
      await Promise.all([once(signal, "abort"), client.delete(key)]);
      throw cause;
    },
    { ttl: 900 },
  );
  await assert.rejects(work, { ...lost, cause });
});

test("a lock that cannot be confirmed is not a success, even for a client without a timeout", async () => {
  await using proxy = await FaultProxy.before(node.port);
  const cutOff = new KvClient(proxy.address, { timeout: 0, translateAddress: () => proxy.address });
  await assert.rejects(
    cutOff.withLock("cut", () => proxy.begin("cut"), { ttl: 500 }),
    lost,
  );
  cutOff.destroy();
  await until(async () => (await contenders("cut")) === 0);
});

test("closing the client in the callback is not a success", async () => {
  const closing = new KvClient(`127.0.0.1:${node.port}`);
  await assert.rejects(
    closing.withLock("closed", () => closing.close()),
    lost,
  );
});
