import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { redis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { compare } from "./compare.ts";
import { generate } from "./generator.ts";
import { corruptedSketches } from "./hyperloglog-commands.ts";
import { type OpenPair, openPair } from "./pair.ts";
import { regressions } from "./regressions.ts";
import { runSeeds } from "./run.ts";
import { readScript } from "./script.ts";
import { showConversation, showDifference } from "./show.ts";

describe("kvorum and Redis reply with the same bytes", redis8, () => {
  let live: LiveServer;
  let pair: OpenPair;
  before(async () => {
    live = await LiveServer.start();
    pair = await openPair({ subject: [{ host: "127.0.0.1", port: live.port }] });
  });
  after(async () => {
    await pair[Symbol.asyncDispose]();
    await live[Symbol.asyncDispose]();
  });

  for (const { about, says } of regressions) {
    test(about, async () => {
      const conversation = readScript(says);
      const difference = await compare(pair, conversation);
      assert.ok(
        difference === undefined,
        difference && `${showDifference(difference)}\n${showConversation(conversation)}`,
      );
    });
  }

  test("about corrupted HyperLogLogs", async () => {
    const difference = await compare(pair, corruptedSketches(1));
    assert.ok(difference === undefined, difference && showDifference(difference));
  });

  // differential.slow.test.ts runs many more, also with durable nodes and clusters.
  test("in a few random conversations", () => runSeeds(pair, 1, 5));
});

test("a seed reproduces its conversation", () => {
  assert.deepEqual(generate(7), generate(7));
  assert.notDeepEqual(generate(7), generate(8));
});
