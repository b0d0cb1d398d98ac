import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { z } from "zod";
import { KvClient } from "../../src/client/api/client.ts";
import { Script } from "../../src/client/api/script.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";

let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});
beforeEach(() => Promise.all([client.call("FLUSHALL"), client.call("SCRIPT", "FLUSH")]));
after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

const add = new Script<number, [string], [number]>("return redis.call('INCRBY', KEYS[1], ARGV[1]) -- größe");

test("the source is sent only when the server lacks it, which is not an error", async () => {
  const { errors } = client.stats;
  await client.call("CONFIG", "RESETSTAT");
  // The first call is a failed EVALSHA and an EVAL. The others are one EVALSHA each.
  for (const total of [2, 4, 6]) assert.equal(await client.eval(add, ["n"], [2]), total);
  assert.match(String(await client.call("INFO", "commandstats")), /session\|id:calls=4,.*failed_calls=1\b/);
  await client.call("SCRIPT", "FLUSH");
  await Promise.all(Array.from({ length: 200 }, () => client.eval(add, ["n"], [1])));
  assert.deepEqual([await client.get("n"), client.stats.errors], ["206", errors]);
  await assert.rejects(client.call("EVALSHA", "0".repeat(40), 0), { code: "NOSCRIPT", applied: "no" });
});

test("a script is executed once if a reply is lost, whether or not the server had it", async () => {
  await using proxy = await FaultProxy.before(node.port);
  await using flaky = new KvClient(proxy.address, { translateAddress: () => proxy.address });
  await flaky.set("n", 0);
  for (const total of [1, 2]) {
    const { retries } = flaky.stats;
    proxy.begin("halve");
    const result = flaky.eval(add, ["n"], [1]);
    await until(() => flaky.stats.retries > retries);
    proxy.begin("none");
    assert.deepEqual([await result, await client.get("n")], [total, String(total)]);
  }
});

test("a script that the server lacks works in a transaction under a prefix", async () => {
  const transaction = client.prefix("app:").transaction().set("n", 1);
  assert.deepEqual(await transaction.add((keys) => keys.eval(add, ["n"], [2])).commit(), [true, 3]);
  assert.equal(await client.get("app:n"), "3");
});

test("a read-only script reads bytes and cannot write", async () => {
  const bytes = Buffer.of(0, 255);
  await client.set(bytes, bytes);
  const get = new Script("return {redis.call('GET', KEYS[1]), ARGV[1]}", { readOnly: true, as: "bytes" });
  assert.deepEqual(await client.eval(get, [bytes], [bytes], { consistency: "stale" }), [bytes, bytes]);
  await assert.rejects(client.eval(new Script(add.source, { readOnly: true }), ["n"], [1]), {
    applied: "no",
  });
});

test("parse converts the reply, and its failure reports that the script was executed", async () => {
  const json = new Script("return cjson.encode({a = 1})", { parse: (reply) => JSON.parse(String(reply)) });
  assert.deepEqual(await client.eval(json), { a: 1 });
  const wrong = new Script(add.source, { parse: z.string().parse });
  await assert.rejects(client.eval(wrong, ["n"], [1]), { code: "ERR", applied: "yes", message: /parse/ });
});

test("a script that fails after a write may have been applied, and is not executed again", async () => {
  const endings = [
    "redis.call('HGET', KEYS[1], 'a')",
    "error({err = 'BUSY now'})",
    "return {err = 'SOLD out'}",
  ];
  for (const ending of endings) {
    const source = `redis.call('INCR', KEYS[1]) ${ending}`;
    await assert.rejects(client.eval(source, ["n"]), { applied: "maybe" });
    await assert.rejects(client.call("EVAL", source, 1, "n"), { applied: "maybe" });
  }
  const busy = "redis.call('INCR', KEYS[1]) return {err = 'BUSY now'}";
  await assert.rejects(client.eval(busy, ["n"], [], { timeout: 300 }), { applied: "maybe" });
  assert.equal(await client.get("n"), "7");
  await assert.rejects(client.eval("return return"), { message: /compiling/, applied: "no" });
});

test("a script's own writes invalidate the client-side cache", async () => {
  await using caching = new KvClient(`127.0.0.1:${node.port}`, { cache: true });
  for (let total = 1; total < 20; total++) {
    await caching.eval(add, ["n"], [1]);
    assert.equal(await caching.get("n"), String(total));
  }
});

test("the calling conventions of other clients and unknown options are explained", async () => {
  assert.throws(() => client.eval("return 1", 1 as never, "key" as never), /as arrays/);
  assert.throws(() => client.eval("return 1", { keys: [] } as never), /as arrays/);
  assert.throws(() => new Script("return 1", { readonly: true } as object), /did you mean readOnly/);
  assert.throws(() => new Script(Buffer.from("return 1") as never), /as a string/);
  await assert.rejects(client.eval("return 1", [], [{} as never]), /has an unsupported type/);
});
