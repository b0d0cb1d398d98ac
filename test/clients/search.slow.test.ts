import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient } from "redis";
import { threeMembers, urlOf } from "../applications/stores.ts";

const { where, options, lend } = threeMembers;

function vector(...numbers: number[]): Buffer {
  return Buffer.from(Float32Array.from(numbers).buffer);
}

for (const RESP of [2, 3] as const)
  test(`node-redis' .ft works with RESP${RESP} ${where}`, options, () =>
    lend(async ({ address, loseLeader }) => {
      // An election on a busy machine can take longer than the default timeout.
      const client = await createClient({
        url: urlOf(address),
        RESP,
        commandOptions: { timeout: 60_000 },
      }).connect();
      const { ft } = client;
      const search = async (...args: Parameters<typeof ft.search>): Promise<unknown> => {
        const { total, documents } = await ft.search(...args);
        return [total, ...documents.map(({ id, value }) => [id, { ...value }])];
      };
      try {
        const embedding = {
          type: "VECTOR",
          ALGORITHM: "HNSW",
          TYPE: "FLOAT32",
          DIM: 2,
          DISTANCE_METRIC: "L2",
        } as const;
        await ft.create(
          "items",
          { name: "TEXT", price: { type: "NUMERIC", SORTABLE: true }, embedding },
          { PREFIX: "item:" },
        );
        await ft.create(
          "users",
          { "$.roles[*]": { type: "TAG", AS: "role" } },
          { ON: "JSON", PREFIX: "user:" },
        );
        await client.hSet("item:1", { name: "desk lamps", price: 30, embedding: vector(0, 1) });
        await client.hSet("item:2", { name: "lamp", price: 20, embedding: vector(3, 0) });
        await client.hSet("item:3", { name: "lamp", price: "unknown" });
        await Promise.all([loseLeader(), client.json.set("user:1", "$", { roles: ["admin"], age: 40 })]);

        assert.deepEqual([...(await ft._list())].sort(), ["items", "users"]);
        await assert.rejects(ft.create("users", { a: "TAG" }), { message: "Index already exists" });
        assert.deepEqual(await search("users", "@role:{$role}", { PARAMS: { role: "admin" } }), [
          1,
          ["user:1", { roles: ["admin"], age: 40 }],
        ]);
        const page = { SORTBY: { BY: "price", DIRECTION: "DESC" }, LIMIT: { from: 1, size: 1 } } as const;
        assert.deepEqual(await search("items", "lamp", { ...page, RETURN: "price" }), [
          2,
          ["item:2", { price: "20" }],
        ]);
        assert.deepEqual(
          await search("items", "*=>[KNN 1 @embedding $v AS distance]", {
            PARAMS: { v: vector(1, 0) },
            RETURN: "distance",
          }),
          [1, ["item:1", { distance: "2" }]],
        );
        assert.deepEqual((await ft.searchNoContent("items", "lamp", { VERBATIM: true })).documents, [
          "item:2",
        ]);
        const [best, next] = (await ft.search("items", "desk | lamp", { WITHSCORES: true })).documents;
        assert.ok(best!.id === "item:1" && best!.score! > next!.score! && next!.score! > 0);

        const { num_docs, hash_indexing_failures, percent_indexed, attributes } = await ft.info("items");
        assert.deepEqual(
          [num_docs, hash_indexing_failures, percent_indexed, attributes.length],
          [2, 1, 1, 3],
        );
        await ft.dropIndex("users", { DD: true });
        await ft.dropIndex("items");
        assert.deepEqual((await client.keys("*")).sort(), ["item:1", "item:2", "item:3"]);
      } finally {
        client.destroy();
      }
    }),
  );
