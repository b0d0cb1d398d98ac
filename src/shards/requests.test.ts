import assert from "node:assert/strict";
import { test } from "node:test";
import { mockedClock } from "../../test/support/mocked-clock.ts";
import { KvorumError } from "../base/errors.ts";
import type { OwnShard } from "./own-shard.ts";
import { ShardRequests } from "./requests.ts";

function localRequests(): ShardRequests {
  return new ShardRequests(
    { leads: true } as OwnShard,
    { ask: () => assert.fail("nothing is sent") },
    mockedClock,
  );
}

test("an unknown action and a failed one are rejected with their reasons", async () => {
  const requests = localRequests();
  await assert.rejects(requests.askOwn("ping", {}), { code: "ERR", message: "unknown action 'ping'" });
  requests.onAction("ping", () => Promise.reject(new KvorumError("ERR", "failed")));
  await assert.rejects(requests.askOwn("ping", {}), { code: "ERR", message: "failed" });
});

test("an action that fails after its member has lost the leadership is repeated at the new leader", async () => {
  const own = { leads: true, leaderPeer: "127.0.0.1:7001" };
  const result = { machines: ["a"] };
  const network = { ask: async () => ({ answer: { result } }) };
  const requests = new ShardRequests(own as OwnShard, network as never, mockedClock);
  requests.onLeaderAction("operation", () => {
    own.leads = false;
    throw new KvorumError("ERR", "no machine was started with --shards");
  });
  assert.deepEqual(await requests.askOwn("operation", {}), result);
});

test("senders and handlers that contradict the table of actions do not compile", async () => {
  const requests = localRequests();
  // @ts-expect-error: the name is misspelled
  requests.onAction("relase", () => ({}));
  // @ts-expect-error: the action needs the leader
  requests.onAction("transfer", () => ({}));
  // @ts-expect-error: the reply lacks a field
  requests.onAction("release", () => ({}));
  // @ts-expect-error: the field is misspelled
  await requests.askOwn("release", { tiket: 1 });
  // @ts-expect-error: the reply has no such field
  assert.equal((await requests.askOwn("release", { ticket: 1 })).released, undefined);
});
