import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { createClient } from "redis";
import { requirePythonModule } from "../support/programs.ts";
import { LiveServer } from "../support/server/live-server.ts";

for (const RESP of [2, 3] as const)
  test(`every method of node-redis' .json works with RESP${RESP}`, async (t) => {
    await using node = await LiveServer.start();
    const client = createClient({ url: `redis://127.0.0.1:${node.port}`, RESP }).on("error", () => {});
    await client.connect();
    t.after(() => client.destroy());
    const { json } = client;
    assert.equal(
      await json.set("k", "$", { name: "Zoë", on: false, n: 2, list: [1], pool: { max: 8 } }),
      "OK",
    );
    assert.equal(await json.set("k", "$.n", 3, { condition: "NX" }), null);
    assert.deepEqual(await json.numIncrBy("k", "$.n", 1), [3]);
    assert.deepEqual(await json.numMultBy("k", "$.n", 1.5), [4.5]);
    assert.deepEqual(await json.toggle("k", "$.on"), [1]);
    assert.deepEqual(await json.strAppend("k", "!", { path: "$.name" }), [5]);
    assert.deepEqual(await json.strLen("k", { path: "$['name','n']" }), [5, null]);
    assert.deepEqual(await json.arrAppend("k", "$.list", "b", { c: 1 }), [3]);
    assert.deepEqual(await json.arrInsert("k", "$.list", 0, null), [4]);
    assert.deepEqual(await json.arrIndex("k", "$.list", "b"), [2]);
    assert.deepEqual(await json.arrPop("k", { path: "$.list" }), [{ c: 1 }]);
    assert.deepEqual(await json.arrTrim("k", "$.list", 1, 2), [2]);
    assert.deepEqual(await json.arrLen("k", { path: "$.list" }), [2]);
    assert.equal(await json.merge("k", "$.pool", { max: null, idle: 30 }), "OK");
    assert.deepEqual(await json.objKeys("k", { path: "$.pool" }), [["idle"]]);
    assert.equal(await json.objLen("k"), 5);
    assert.deepEqual(await json.type("k", { path: "$.n" }), ["number"]);
    assert.ok(Number(await json.debugMemory("k")) > 0);
    assert.equal(await json.clear("k", { path: "$.pool" }), 1);
    assert.deepEqual(await json.get("k"), { name: "Zoë!", on: true, n: 4.5, list: [1, "b"], pool: {} });
    assert.deepEqual(await json.get("k", { path: ["$.n", "$.absent"] }), { "$.n": [4.5], "$.absent": [] });
    assert.equal(await json.mSet([{ key: "other", path: "$", value: { n: 0 } }]), "OK");
    assert.deepEqual(await json.mGet(["k", "absent", "other"], "$.n"), [[4.5], null, [0]]);
    assert.deepEqual(await client.multi().json.del("k", { path: "$.pool" }).json.objLen("k").exec(), [1, 4]);
    assert.equal(await json.forget("k"), 1);
    assert.equal(await json.get("k"), null);
  });

const python = requirePythonModule("redis");

const program = `
import json, sys
from redis import Redis
client = Redis("127.0.0.1", int(sys.argv[1]), decode_responses=True)
documents = client.json()
print(json.dumps([
    client.info("modules")["modules"][0]["name"],
    documents.set("k", "$", {"id": 2**63 - 1, "n": 1, "on": False, "tags": ["a"]}),
    documents.get("k", ".id") == 2**63 - 1,
    documents.numincrby("k", "$.n", 0.5),
    documents.toggle("k", ".on"),
    documents.arrappend("k", "$.tags", "b"),
    documents.arrpop("k", ".tags", 0),
    documents.objkeys("k"),
    documents.mget(["k", "absent"], ".tags"),
    documents.pipeline().delete("k", "$.id").get("k").execute(),
]))
`;

test("redis-py finds the module, and uses documents through .json()", { skip: python.skip }, async () => {
  await using node = await LiveServer.start();
  const { stdout } = await promisify(execFile)(python.path, ["-c", program, String(node.port)]);
  assert.deepEqual(JSON.parse(stdout), [
    "ReJSON",
    true,
    true,
    [1.5],
    true,
    [2],
    "a",
    ["id", "n", "on", "tags"],
    [["b"], null],
    [1, { n: 1.5, on: true, tags: ["b"] }],
  ]);
});
