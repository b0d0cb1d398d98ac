import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import {
  Annotation,
  type BaseCheckpointSaver,
  Command,
  interrupt,
  START,
  StateGraph,
} from "@langchain/langgraph";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { ShallowRedisSaver } from "@langchain/langgraph-checkpoint-redis/shallow";
import { RedisStore } from "@langchain/langgraph-checkpoint-redis/store";
import { Running } from "../support/command-line.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { dimensions, letterEmbeddings } from "./letter-embeddings.ts";
import { threeMembers, urlOf } from "./stores.ts";

const { where, options, lend } = threeMembers;

test("RedisSaver passes LangGraph's validation suite", async () => {
  await using node = await SpawnedNode.startWith({ runMsMax: 0 }, "--memory");
  const vitest = join(import.meta.dirname, "../../../node_modules/vitest/vitest.mjs");
  const args = [vitest, "run", "--no-cache", "--globals", "--testTimeout=60000", "langgraph.spec.js"];
  const environment = { KVORUM_CONNECT: `127.0.0.1:${node.port}` };
  const running = new Running(process.execPath, args, {
    directory: import.meta.dirname,
    environment,
    runMsMax: 0,
  });
  const { code, stdout, stderr } = await running.ended;
  assert.deepEqual([code, stderr], [0, ""], stdout);
  assert.match(stdout, /Tests +(\d{3,}) passed \(\1\)/);
});

const State = Annotation.Root({
  steps: Annotation<string[]>({ reducer: (all, added) => all.concat(added), default: () => [] }),
});

/** Returns a graph that drafts an order, waits for an approval, and ships it. */
function orderGraph(checkpointer: BaseCheckpointSaver) {
  return new StateGraph(State)
    .addNode("draft", () => ({ steps: ["drafted"] }))
    .addNode("approve", () => ({ steps: [`approved by ${interrupt("who approves?")}`] }))
    .addNode("ship", () => ({ steps: ["shipped"] }))
    .addEdge(START, "draft")
    .addEdge("draft", "approve")
    .addEdge("approve", "ship")
    .compile({ checkpointer });
}

for (const [Saver, checkpoints] of [
  [RedisSaver, [3, 2, 1, 0, -1]],
  [ShallowRedisSaver, [3]],
] as const)
  test(`graphs with ${Saver.name} continue at another member ${where}`, options, (t) =>
    lend(async ({ addresses, loseLeader }) => {
      // The savers only log that they cannot create an index.
      const logged = t.mock.method(console, "error");
      const [first, second] = [
        await Saver.fromUrl(urlOf(addresses[0]!)),
        await Saver.fromUrl(urlOf(addresses[1]!)),
      ];
      const threads: string[] = [];
      let isKilled = false;
      const order = async (): Promise<void> => {
        const config = { configurable: { thread_id: `order-${threads.length}` } };
        threads.push(config.configurable.thread_id);
        await orderGraph(first).invoke({ steps: [] }, config);
        const { steps } = await orderGraph(second).invoke(new Command({ resume: "Ann" }), config);
        assert.deepEqual(steps, ["drafted", "approved by Ann", "shipped"]);
        const history = await Array.fromAsync(orderGraph(first).getStateHistory(config));
        assert.deepEqual(
          history.map(({ metadata }) => metadata?.step),
          checkpoints,
        );
      };
      const keepOrdering = async (): Promise<void> => {
        while (!isKilled) await order();
        await order();
      };
      try {
        await order();
        await Promise.all([keepOrdering(), keepOrdering(), loseLeader().then(() => (isKilled = true))]);
        await second.deleteThread("order-0");
        const finished = await Array.fromAsync(
          first.list({}, { filter: { step: 3 } as never, limit: 1_000 }),
        );
        const found = finished.map(({ config }) => config.configurable!.thread_id);
        assert.deepEqual(found.sort(), threads.slice(1).sort());
        assert.equal(logged.mock.callCount(), 0);
      } finally {
        await Promise.all([first.end(), second.end()]);
      }
    }),
  );

test(`RedisStore finds items by namespace, filter and meaning ${where}`, options, () =>
  lend(async ({ addresses, loseLeader }) => {
    const index = { dims: dimensions, embed: letterEmbeddings, fields: ["text"] };
    const open = (at: number): Promise<RedisStore> =>
      RedisStore.fromConnString(urlOf(addresses[at]!), { index });
    const [writer, reader] = [await open(0), await open(1)];
    const keysOf = (items: readonly { key: string }[]): string[] => items.map(({ key }) => key);
    try {
      // A query for a namespace also matches its children, so the store relies on the ranking.
      await writer.put(["users", "ann"], "drink", { text: "green tea", cups: 1 });
      await writer.put(["users", "ann", "work"], "drink", { text: "black coffee", cups: 4 });
      await writer.put(["users", "ann"], "drink", { text: "mint tea", cups: 2 });
      await writer.put(["teams", "ops"], "on-call@night", { text: "coffee machine" });
      await Promise.all([loseLeader(), writer.put(["users", "bob"], "food", { text: "pizza", cups: 0 })]);

      assert.equal((await reader.get(["users", "ann"], "drink"))?.value.text, "mint tea");
      assert.equal((await reader.get(["users", "ann", "work"], "drink"))?.value.text, "black coffee");
      assert.equal((await reader.get(["teams", "ops"], "on-call@night"))?.value.text, "coffee machine");
      assert.equal(await reader.get(["users", "bob"], "drink"), null);
      const filtered = await reader.search(["users"], { filter: { cups: { $lt: 3 } } });
      assert.deepEqual(keysOf(filtered), ["food", "drink"]);
      const [nearest, ...others] = await reader.search(["users"], { query: "coffee", limit: 2 });
      assert.deepEqual([nearest?.value.text, others.length], ["black coffee", 1]);

      await writer.delete(["users", "ann"], "drink");
      const namespaces = await reader.listNamespaces({ prefix: ["users"] });
      assert.deepEqual(namespaces.map(String), ["users,ann,work", "users,bob"]);
      const { totalDocuments, vectorDocuments, indexInfo } = await reader.getStatistics();
      assert.deepEqual([totalDocuments, vectorDocuments, Number(indexInfo?.numDocs)], [3, 3, 3]);
    } finally {
      await Promise.all([writer.close(), reader.close()]);
    }
  }),
);
