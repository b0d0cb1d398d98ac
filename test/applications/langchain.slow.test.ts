import assert from "node:assert/strict";
import { test } from "node:test";
import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } from "@langchain/redis";
import { createClient } from "redis-4";
import { letterEmbeddings } from "./letter-embeddings.ts";
import { threeMembers, urlOf } from "./stores.ts";

const { where, options, lend } = threeMembers;

const documents = [
  {
    pageContent: "green tea",
    metadata: { kind: "hot-drink", price: 3, origin: "far southern China", shop: [13.4, 52.5] },
  },
  {
    pageContent: "black coffee",
    metadata: { kind: "hot-drink", price: 4, origin: "Kenya", shop: [2.35, 48.85] },
  },
  {
    pageContent: "iced coffee",
    metadata: { kind: "cold", price: 5, origin: "northern Peru", shop: [13.41, 52.51] },
  },
];

function textsOf(found: readonly { readonly pageContent: string }[]): string[] {
  return found.map(({ pageContent }) => pageContent);
}

test(`the vector stores of @langchain/redis find similar documents ${where}`, options, () =>
  lend(async ({ address, loseLeader }) => {
    const client = await createClient({ url: urlOf(address) }).connect();
    // The library has its own copy of the client's types.
    const redisClient = client as never;
    const plain = new RedisVectorStore(letterEmbeddings, { redisClient, indexName: "plain" });
    const fluent = new FluentRedisVectorStore(letterEmbeddings, {
      ...{ redisClient, indexName: "fluent" },
      customSchema: [
        { name: "kind", type: "tag" },
        { name: "price", type: "numeric" },
        { name: "origin", type: "text" },
        { name: "shop", type: "geo" },
      ],
    });
    try {
      await plain.addDocuments(documents.slice(0, 2));
      await Promise.all([loseLeader(), fluent.addDocuments(documents)]);
      // The new key is numbered by `num_docs`. A stale count would overwrite a document.
      await plain.addDocuments(documents.slice(2));

      const all = await plain.similaritySearchWithScore("iced coffee", 5);
      assert.deepEqual(textsOf(all.map(([found]) => found)), ["iced coffee", "black coffee", "green tea"]);
      assert.deepEqual(all[0]![0].metadata, documents[2]!.metadata);
      assert.ok(Math.abs(all[0]![1]) < 1e-6 && all[1]![1] > 0.1);
      // The library escapes the quotes of its metadata, which joins them to the first and last word of a value.
      assert.deepEqual(textsOf(await plain.similaritySearch("coffee", 1, ["southern"])), ["green tea"]);

      for (const [filter, expected] of [
        [Tag("kind").eq("hot-drink"), ["black coffee", "green tea"]],
        [Tag("kind").ne("hot-drink"), ["iced coffee"]],
        [Tag("kind").eq("hot-drink").and(Num("price").gt(3)), ["black coffee"]],
        [Num("price").lt(4).or(Text("origin").eq("northern Peru")), ["iced coffee", "green tea"]],
        [Text("origin").wildcard("*thern"), ["iced coffee", "green tea"]],
        [Text("origin").fuzzy("kenia"), ["black coffee"]],
        [Geo("shop").outside(13.4, 52.5, 10, "km"), ["black coffee"]],
      ] as const)
        assert.deepEqual(
          textsOf(await fluent.similaritySearch("iced coffee", 5, filter)),
          expected,
          `${filter}`,
        );

      await plain.delete({ ids: ["2"] });
      assert.deepEqual(textsOf(await plain.similaritySearch("iced coffee", 1)), ["black coffee"]);
      await plain.delete({ deleteAll: true });
      assert.deepEqual([await plain.checkIndexExists(), await client.dbSize()], [false, documents.length]);
    } finally {
      await client.disconnect();
    }
  }),
);
