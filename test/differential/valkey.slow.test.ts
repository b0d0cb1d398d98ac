import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { requireRight } from "../support/programs.ts";
import { startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { converse, testBesideRedis } from "../support/server-harness.ts";

/** Compares the commands that Valkey has and Redis lacks. */
const path = process.env.KVORUM_TESTS_VALKEY_9 ?? "";
const valkey = requireRight(
  existsSync(path),
  "compare with Valkey 9 unless KVORUM_TESTS_VALKEY_9 is the path of its valkey-server",
  "unit tests cover these commands",
);

testBesideRedis(
  {
    "COMMANDLOG and CLIENT CAPA": [
      ...["commandlog", "commandlog get 1", "commandlog get -2 x", "commandlog get 1 x", "commandlog len x"],
      ...["commandlog reset x", "client capa", "client capa redirect unknown"],
      "config set commandlog-execution-slower-than -1 commandlog-large-request-max-len 2",
      "config get slowlog-log-slower-than",
      ...["commandlog reset slow", "commandlog len SLOW"],
      "config set commandlog-request-larger-than 40 commandlog-reply-larger-than 30",
      ...["commandlog reset large-request", "commandlog reset large-reply"],
      ...["a", "b", "c"].map((key) => `set ${key} ${"v".repeat(200)}`),
      ...["get a", "get nothing"],
      "commandlog get 5 large-reply",
      "commandlog get -1 large-request",
      "config set commandlog-request-larger-than -1 commandlog-reply-larger-than -1",
      ...["commandlog reset large-request", "commandlog len large-request"],
    ],
  },
  { path, ...valkey },
);

test("CLIENT INFO shows the capabilities that a client has declared", valkey, async () => {
  await using theirs = await startRedisFrom(path);
  await using ours = await LiveServer.start();
  const lines = ["client capa unknown", "client info", "client capa unknown REDIRECT", "client info"];
  for (const { port } of [theirs, ours])
    assert.deepEqual((await converse(port, lines)).match(/capa=\w+/g), ["capa=r"]);
});
