import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { routed } from "../../src/protocol/commands/table.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { TestClient } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

test("a read-only script in the log runs on its own member too, although its client has left", async (t) => {
  const cluster = new ClusterRun(["n1"]);
  t.after(() => cluster.close());
  const leader = await cluster.startNode("n1");
  await leader.durable.member.changeMembers({ type: "addLearner", id: "n2", about: "" });
  const replica = await cluster.startNode("n2", { members: [] });
  await until(() => replica.engine.version === engineVersionMax);
  await replica.client().call("SET", "key", "1");
  await cluster.settled();
  const { revision } = leader.engine;
  // The server routes EVAL_RO as a write while its script is not stored.
  const client = new TestClient({
    member: {
      submit: (request) =>
        replica.durable.member.submit({ ...request, command: routed(request.command, "write") }),
    },
  });
  cluster.loses = (message) => {
    if (message.type === "consensus" && message.message.type === "appendEntries")
      client.isGone ||= message.message.entries.some(({ payload }) => payload.includes("EVAL_RO"));
    return false;
  };
  // A script that uses random numbers advances the revision.
  void client.call("EVAL_RO", "return math.random(9)", "0");
  await until(() => client.isGone);
  await cluster.settled();
  ok(leader.engine.revision > revision);
  equal(replica.engine.revision, leader.engine.revision);
  equal(stateHash(replica.engine), stateHash(leader.engine));
});
