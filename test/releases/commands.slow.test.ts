import assert from "node:assert/strict";
import { test } from "node:test";
import { generate } from "../differential/generator.ts";
import { readScript } from "../differential/script.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { Comparison } from "./comparison.ts";
import { conversationProgram, modes } from "./conversations.ts";
import { commandCorrections } from "./corrections.ts";
import { releases, requireServers, startServers } from "./servers.ts";

/** The seeds are fixed, because others may reach corrections that are not listed yet. */
const seeds = 15;
/** A conversation has about 450 results. Far fewer are compared if a release drops out of most conversations early. */
const resultsPerConversationMin = 300;

test("generated commands keep the results of each release", requireServers(redis8), async (t) => {
  await using servers = await startServers(() => startRedis8("--enable-debug-command", "yes"), {
    ids: ["n1", "n2", "n3"],
  });
  const comparison = new Comparison(commandCorrections);
  for (const { title, example } of commandCorrections)
    await t.test(title, () =>
      comparison.run(servers, conversationProgram(readScript(example), modes.directly)),
    );
  await t.test("each correction is needed", () => comparison.assertAllCorrectionsUsed());

  for (const [name, mode] of Object.entries(modes))
    for (let seed = 1; seed <= seeds; seed++)
      await t.test(`seed ${seed}, ${name}`, () =>
        comparison.run(servers, conversationProgram(generate(seed), mode)),
      );
  for (const release of releases) {
    const count = comparison.confirmed.get(release) ?? 0;
    t.diagnostic(`${count} results of ${release} are confirmed`);
    assert.ok(
      count >= Object.keys(modes).length * seeds * resultsPerConversationMin,
      `${release}: ${count} results`,
    );
  }
});
