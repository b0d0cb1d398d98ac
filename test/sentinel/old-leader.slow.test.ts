import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { ids, sentinelOf, startSentinels } from "../support/clients/sentinels.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const question = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"];

test("a leader that was paused names its successor, and no leader when all others are gone", async () => {
  await using cluster = await startSentinels();
  const leader = await cluster.leader("n1");
  const others = ids.filter((id) => id !== leader);
  const { host, port } = sentinelOf(cluster, leader);
  using client = await RawClient.connect(port, host);
  assert.deepEqual(await client.call(...question), [cluster.hostOf(leader), "6379"]);

  cluster.pause(leader);
  const successor = await cluster.leader(others[0]!, leader);
  // It finds these requests when it resumes, while it still believes that it is the leader.
  for (let i = 0; i < 2; i++) client.send(encodeRequest(question));
  cluster.resume(leader);
  for (const answer of await client.replies(2))
    assert.ok(answer === null || String(answer) === `${cluster.hostOf(successor)},6379`, String(answer));

  for (const id of others) await cluster.kill(id);
  await until(async () => (await client.call(...question)) === null, 0);
  const state = (await client.call("SENTINEL", "MASTER", "mymaster")) as string[];
  assert.equal(state[state.indexOf("flags") + 1], "master,s_down,o_down,disconnected");
  assert.equal(state[state.indexOf("ip") + 1], "");
});
