import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** Conditional transactions, against a real node. */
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

test("one of two branches is executed, and its results are typed", async () => {
  const shop = client.prefix("shop:");
  await shop.set("stock", 1);
  const sell = () =>
    shop
      .transaction()
      .if("stock", "value", ">", 0)
      .and("closed", "absent")
      .do((tx) => tx.increment("stock", -1).get("stock", { as: "bytes" }))
      .else((tx) => tx.getWithRevision("stock").has("closed").increment("missed"))
      .commit();
  assert.deepEqual(await sell(), { held: true, results: [0, Buffer.from("0")] });
  const { held, results } = await sell();
  assert.equal(held, false);
  assert.equal((results[0] as { value: string }).value, "0");
  assert.deepEqual(results.slice(1), [false, 1]);
  assert.equal(await client.get("shop:missed"), "1");
});

test("every property of a key can be compared, and a failed condition without else does nothing", async () => {
  await client.set("a", "text");
  const { revision } = (await client.getWithRevision("a"))!;
  const transaction = () => client.transaction();
  const conditions = [
    transaction().if("a", "present"),
    transaction().if("a", "value", "=", "text"),
    transaction().if("a", "value", "=", Buffer.from("text")),
    transaction().if("a", "revision", "=", revision),
    transaction().if("a", "created", "<=", revision).and("a", "version", ">", 0).and("a", "lease", "=", 0),
  ];
  for (const condition of conditions)
    assert.deepEqual(await condition.do((tx) => tx.has("a")).commit(), { held: true, results: [true] });
  const never = transaction()
    .if("a", "value", "=", 1)
    .do((tx) => tx.delete("a"));
  assert.deepEqual(await never.commit(), { held: false, results: [] });
  assert.equal(await client.get("a"), "text");
});

test("invalid arguments from untyped code are rejected", async () => {
  // biome-ignore lint/suspicious/noExplicitAny: no compiler has seen it.
  const untyped = client.transaction() as any;
  assert.throws(() => untyped.if("a", "present").do((tx: typeof untyped) => void tx.set("b", 1)), {
    code: "ERR",
    message: /^do: expected a function/,
  });
  // biome-ignore lint/suspicious/noExplicitAny: no compiler has seen it.
  const begun = client.transaction().set("a", 1) as any;
  assert.throws(() => begun.if("a", "present"), { message: /^if: comes first/ });
  const commit = (...condition: readonly unknown[]) =>
    untyped
      .if(...condition)
      .do((tx: typeof untyped) => tx.set("b", 1))
      .commit();
  await assert.rejects(commit("a", "value", "==", "1"), { code: "ERR", message: /IF compares with/ });
  await assert.rejects(commit("a", "size", "=", 1), { code: "ERR", message: /IF compares VALUE/ });
  await assert.rejects(commit("a"), { code: "ERR" });
  assert.equal(await client.has("b"), false);
});
