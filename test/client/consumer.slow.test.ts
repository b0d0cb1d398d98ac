import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConsumeOptions, KvClient } from "../../src/client/index.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";

/** The claims of a `consume` loop on its entries: their expiry, and their return when the loop stops. */
let node: SpawnedNode;
let client: KvClient;

before(async () => {
  node = await SpawnedNode.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

async function fill(key: string, count: number): Promise<void> {
  for (let number = 0; number < count; number++) await client.stream(key).add({ number });
}

/** Acknowledges `count` entries, and resolves with their numbers. It gives up long before its default `takeOver`. */
async function take(key: string, count: number, options: ConsumeOptions = {}, by = client): Promise<string> {
  let numbers = "";
  const defaults = { takeOver: 3_600_000, signal: AbortSignal.timeout(60_000) };
  for await (const task of by.consume(key, "g", { ...defaults, ...options })) {
    await task.done();
    numbers += task.fields.number;
    if (numbers.length === count) break;
  }
  return numbers;
}

function untilBlocked(count: number): Promise<void> {
  return until(async () => String(await client.call("INFO", "clients")).includes(`blocked_clients:${count}`));
}

for (const way of ["abort", "return", "throw", "close"] as const)
  test(`a consumer that stops by ${way} returns its prefetched entries to an idle one`, async () => {
    await fill(way, 5);
    await client.call("SCRIPT", "FLUSH");
    await using own = new KvClient(`127.0.0.1:${node.port}`);
    const stop = new AbortController();
    const tasks = own.consume(way, "g", { signal: stop.signal });
    await tasks.next();
    const taking = take(way, 4);
    await untilBlocked(1);
    if (way === "abort") stop.abort();
    if (way === "return") await tasks.return();
    if (way === "throw") await assert.rejects(tasks.throw(new Error("failed")), /failed/);
    if (way === "close") await own.close();
    // Entry 0 has reached the application, which may still be working on it.
    assert.equal(await taking, "1234");
  });

test("no entry is stranded by an abort during a blocked read", async () => {
  let numbers = "";
  for (let number = 0; number < 10; number++) {
    const stop = new AbortController();
    const next = client.consume("racing", "g", { signal: stop.signal }).next();
    await untilBlocked(1);
    const adding = client.stream("racing").add({ number });
    if (number % 2 === 0) await new Promise(setImmediate);
    stop.abort();
    const [{ value }] = await Promise.all([next, adding]);
    numbers += value?.fields.number ?? (await take("racing", 1));
  }
  assert.equal(numbers, "0123456789");
});

test("entries whose reply was lost are delivered without waiting for takeOver", async () => {
  await using proxy = await FaultProxy.before(node.port);
  await using own = new KvClient(proxy.address);
  const taking = take("unseen", 1, {}, own);
  await untilBlocked(1);
  proxy.begin("hold");
  await fill("unseen", 1);
  await untilBlocked(0);
  proxy.begin("kill");
  proxy.begin("none");
  assert.equal(await taking, "0");
});

test("the entries of a loop that hangs go to another consumer after takeOver", async () => {
  await fill("hung", 3);
  const tasks = client.consume("hung", "g", { takeOver: 600 });
  await tasks.next();
  assert.equal(await take("hung", 3, { takeOver: 600 }), "012");
  await tasks.return();
});

test("a returned entry keeps its idle time, so XAUTOCLAIM finds it no later", async () => {
  await fill("idle", 2);
  const tasks = client.consume("idle", "g");
  await tasks.next();
  await sleep(500);
  await tasks.return();
  const [, ids] = (await client.call("XAUTOCLAIM", "idle", "g", "other", 450, 0, "JUSTID")) as string[][];
  assert.equal(ids!.length, 2);
});

test("a user who may not execute scripts can consume", async () => {
  await client.call("ACL", "SETUSER", "plain", "on", ">secret", "~plain", "+@all", "-@scripting");
  await using own = new KvClient(`127.0.0.1:${node.port}`, { username: "plain", password: "secret" });
  await fill("plain", 3);
  assert.equal(await take("plain", 1, { takeOver: 200 }, own), "0");
  assert.equal(await take("plain", 2, { takeOver: 200 }, own), "12");
});
