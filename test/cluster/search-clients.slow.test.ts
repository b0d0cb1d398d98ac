import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { KvClient } from "../../src/client/index.ts";
import { startCluster } from "../../src/node/index.ts";
import { call as callRest } from "../rest/calls.ts";
import { runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** The search commands through every kind of client. */

const create = "FT.CREATE i PREFIX 1 d: SCHEMA t TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";
const vectorOf = (...numbers: number[]): Buffer => Buffer.from(Float32Array.from(numbers).buffer);
const textOf = (reply: unknown): string => (typeof reply === "string" ? reply : inspect(reply, { depth: 9 }));
const nearest = ["FT.SEARCH", "i", "*=>[KNN 1 @v $q]", "NOCONTENT", "DIALECT", "2", "PARAMS", "2", "q"];

test("every client can use search at a follower", async () => {
  await using cluster = await startCluster({ restListen: 0, httpListen: 0 });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const { url } = follower.rest;
  await using client = new KvClient(follower.address);
  const senders: Record<string, (words: string[]) => Promise<unknown>> = {
    KvClient: ([name, ...words]) => client.call(name!, ...words).catch((error: Error) => error.message),
    REST: async (words) => {
      const response = await fetch(url, { method: "POST", body: JSON.stringify(words) });
      const { result, error } = (await response.json()) as Record<string, unknown>;
      assert.equal(response.status, error === undefined ? 200 : 400);
      return error ?? result;
    },
    CLI: async (words) => {
      const { code, stdout, stderr } = await runKvorum(["cli", "-c", follower.address, ...words]);
      assert.equal(code, stderr === "" ? 0 : 1, stderr);
      return stdout + stderr;
    },
    inline: async (words) => {
      using raw = await RawClient.connect(follower.port, follower.host);
      raw.send(`${words.join(" ")}\nQUIT\n`);
      return (await raw.rest()).text;
    },
  };
  for (const [name, send] of Object.entries(senders)) {
    await client.call("HSET", "d:1", "t", "x");
    for (const [line, reply] of [
      [create, /OK/],
      [create, /Index already exists/],
      ["FT.SEARCH i @t:{x}", /d:1/],
      ["FT.SEARCH i @t:{", /Syntax error/],
      ["FT.INFO i", /num_docs\W+1/],
      ["FT._LIST", /\bi\b/],
      ["FT.DROPINDEX i DD", /OK/],
      ["FT.SEARCH i *", /i: no such index/],
    ] as const)
      assert.match(`${name}: ${textOf(await send(line.split(" ")))}`, reply);
    assert.equal(await client.call("EXISTS", "d:1"), 0);
  }
  await assert.rejects(client.call("FT.DROPINDEX", "i"), { code: "ERR", message: /Unknown Index name/ });

  // A JSON string is UTF-8, so other bytes are sent as the body or percent-encoded.
  await client.call("FT.CREATE", ...create.split(" ").slice(1));
  const percentEncoded = (word: string | Buffer): string =>
    Buffer.from(word).toString("hex").replace(/../g, "%$&");
  const post = async (words: readonly (string | Buffer)[], body?: Buffer): Promise<unknown> =>
    (
      await fetch(`${url}/${words.map(percentEncoded).join("/")}`, { method: "POST", ...(body && { body }) })
    ).json();
  await post(["HSET", "d:near", "v"], vectorOf(-1.5, 0.1));
  await post(["HSET", "d:far", "v", vectorOf(9, 9)]);
  assert.deepEqual(await post(nearest, vectorOf(-1, 0)), { result: [1, "d:near"] });
  assert.deepEqual(await post([...nearest, vectorOf(8.1, 8)]), { result: [1, "d:far"] });
  assert.match(textOf(await client.call("FT.SEARCH", ...nearest.slice(1), vectorOf(-1, 0))), /d:near/);

  await client.call("HSET", "d:invalid", "v", "short");
  await post(nearest, vectorOf(0, 0));
  const info = String(await callRest(url, "INFO", "search"));
  const metrics = await (await fetch(`${follower.dashboardUrl}/metrics`)).text();
  const bytes = /^search_used_memory_indexes:([1-9]\d*)/m.exec(info)![1];
  for (const line of [
    "number_of_indexes:1",
    "number_of_active_indexes_indexing:0",
    "errors_indexing_failures:1",
  ])
    assert.ok(info.includes(`search_${line}\r`), line);
  for (const line of [`memory_search_bytes ${bytes}`, 'search_indexes{state="ready"} 1'])
    assert.ok(metrics.includes(`kvorum_${line}\n`), line);
  assert.doesNotMatch(String(await callRest(url, "INFO", "errorstats")), /errorstat_i_/);
});

test("DD invalidates cached documents at another member, and queries are never cached", async () => {
  await using cluster = await startCluster();
  const [first, second] = cluster.members;
  using tracking = await RawClient.connect(first!.port, first!.host);
  using writer = await RawClient.connect(second!.port, second!.host);
  await using client = new KvClient({ addresses: first!.address, cache: true });
  const document = client.hash("d:1");
  const count = async (): Promise<string> => textOf(await client.call("FT.SEARCH", "i", "*", "NOCONTENT"));
  await writer.pipeline([create.split(" "), ["HSET", "d:1", "t", "x"]]);
  await tracking.pipeline([
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON"],
    ["HGET", "d:1", "t"],
    ["FT.SEARCH", "i", "*"],
  ]);
  await writer.call("SET", "i", "the name of an index is not a key");
  assert.equal(await document.get("t"), "x");
  assert.match(await count(), /d:1/);
  await writer.call("FT.DROPINDEX", "i", "DD");
  assert.deepEqual(await tracking.reply(), ["invalidate", ["d:1"]]);
  await until(async () => (await document.get("t")) === null);

  await writer.pipeline([create.split(" "), ["HSET", "d:1", "t", "x"]]);
  await until(async () => (await document.get("t")) === "x");
  await writer.call("HSET", "d:2", "t", "x");
  assert.match(await count(), /d:2/);
  await client.call("FT.DROPINDEX", "i", "DD");
  assert.equal(await document.get("t"), null);
});
