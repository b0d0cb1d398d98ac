import assert from "node:assert/strict";
import { test } from "node:test";
import { generate } from "../differential/generator.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { testSize } from "../support/test-size.ts";
import { Comparison } from "./comparison.ts";
import { conversationProgram, modes } from "./conversations.ts";
import { requireServers, startServers } from "./servers.ts";

const seeds = testSize(2, 15);
/** A conversation has about 450 results. Far fewer are compared if most conversations end early. */
const resultsPerConversationMin = 300;

test("generated commands keep the results of the previous release", requireServers(redis8), async (t) => {
  await using servers = await startServers(() => startRedis8("--enable-debug-command", "yes"), {
    ids: ["n1", "n2", "n3"],
  });
  const comparison = new Comparison();
  for (const [name, mode] of Object.entries(modes))
    for (let seed = 1; seed <= seeds; seed++)
      await t.test(`seed ${seed}, ${name}`, () =>
        comparison.run(servers, conversationProgram(generate(seed), mode)),
      );
  const resultsMin = Object.keys(modes).length * seeds * resultsPerConversationMin;
  assert.ok(comparison.confirmed >= resultsMin, `${comparison.confirmed} results`);
});
