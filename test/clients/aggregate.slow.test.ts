import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient } from "redis";
import { KvClient } from "../../src/client/index.ts";
import { startCluster } from "../../src/node/index.ts";

/** FT.AGGREGATE and its cursors, as libraries use them. */

const vector = (...numbers: number[]): Buffer => Buffer.from(Float32Array.from(numbers).buffer);

async function startShop() {
  const cluster = await startCluster({ restListen: 0 });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  await using client = new KvClient(follower.address);
  const schema =
    "PREFIX 1 item: SCHEMA name TEXT kind TAG price NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";
  await client.call("FT.CREATE", "items", ...schema.split(" "));
  for (let i = 0; i < 6; i++)
    await client.call(
      "HSET",
      `item:${i}`,
      "name",
      i < 2 ? "red" : "blue",
      "kind",
      "ab"[i % 2]!,
      "price",
      i,
      "v",
      vector(i, 0),
    );
  return { follower, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

for (const RESP of [2, 3] as const)
  test(`node-redis aggregates and reads cursors at a follower with RESP${RESP}`, async () => {
    await using shop = await startShop();
    const client = await createClient({ url: `redis://${shop.follower.address}`, RESP }).connect();
    using _ = { [Symbol.dispose]: () => client.destroy() };
    const { ft } = client;
    const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value));
    const grouped = await ft.aggregate("items", "*", {
      STEPS: [
        {
          type: "GROUPBY",
          properties: "@kind",
          REDUCE: [
            { type: "AVG", property: "@price", AS: "mean" },
            { type: "TOLIST", property: "@name", AS: "names" },
          ],
        },
        { type: "SORTBY", BY: { BY: "@mean", DIRECTION: "DESC" }, MAX: 1 },
      ],
    });
    assert.deepEqual(plain(grouped), {
      warnings: [],
      total: 2,
      results: [{ kind: "b", mean: "3", names: ["blue", "red"] }],
    });

    let page = await ft.aggregateWithCursor("items", "*", { LOAD: "@price", COUNT: 2, MAXIDLE: 60_000 });
    const rows = [...page.results];
    while (page.cursor !== 0) {
      page = await ft.cursorRead("items", page.cursor, { COUNT: 3 });
      rows.push(...page.results);
    }
    assert.deepEqual(
      plain(rows),
      [..."012345"].map((price) => ({ price })),
    );
    assert.equal(
      await ft.cursorDel("items", (await ft.aggregateWithCursor("items", "*", { COUNT: 1 })).cursor),
      "OK",
    );
  });

test("the pipelines of redis-py, RedisVL and Spring AI have their results", async () => {
  await using shop = await startShop();
  await using client = new KvClient(shop.follower.address);
  const rowsOf = async (query: string, pipeline: string): Promise<string> => {
    const words = [query, ...pipeline.split(" "), "PARAMS", 2, "vector", vector(1, 0)];
    return JSON.stringify(await client.call("FT.AGGREGATE", "items", ...words), (_, value) =>
      value instanceof Map ? Object.fromEntries(value) : value,
    );
  };
  assert.match(
    await rowsOf("*", "SCORER TFIDF GROUPBY 1 @kind REDUCE COUNT 0 LIMIT 0 1000 DIALECT 2"),
    /"b","__generated_aliascount":"3"/,
  );
  const router =
    "GROUPBY 1 @kind REDUCE AVG 1 distance AS mean FILTER (@kind=='a'&&@mean<9)||(@kind=='b'&&@mean<0) SORTBY 1 @mean MAX 1 DIALECT 2";
  assert.match(
    await rowsOf("@v:[VECTOR_RANGE 4 $vector]=>{$YIELD_DISTANCE_AS: distance}", router),
    /"kind":"a","mean":"1"/,
  );
  const hybrid =
    "SCORER BM25STD ADDSCORES LOAD 1 price DIALECT 2 APPLY @__score+(2-@distance)/2 AS hybrid SORTBY 2 @hybrid DESC MAX 1";
  assert.match(
    await rowsOf("(~@name:(red))=>[KNN 3 @v $vector AS distance]", hybrid),
    /"distance":"0","price":"1","hybrid":"2\./,
  );
});

test("KvClient and REST continue a cursor at the member that has it", async () => {
  await using shop = await startShop();
  await using client = new KvClient({ addresses: shop.follower.address, readFrom: "round-robin" });
  const rest = async (...words: (string | number)[]): Promise<unknown> => {
    const response = await fetch(shop.follower.rest.url, { method: "POST", body: JSON.stringify(words) });
    return ((await response.json()) as { result: unknown }).result;
  };
  // The first cursor opens at the seed, before the client knows the leader.
  for (const call of [client.call.bind(client), client.call.bind(client), rest]) {
    let [, id] = (await call("FT.AGGREGATE", "items", "*", "WITHCURSOR", "COUNT", 1)) as [unknown, number];
    let pages = 1;
    for (; id !== 0; pages++) [, id] = (await call("FT.CURSOR", "READ", "items", id)) as [unknown, number];
    assert.equal(pages, 6);
  }
  await assert.rejects(client.call("FT.CURSOR", "READ", "items", 1), { message: /Cursor not found/ });
});
