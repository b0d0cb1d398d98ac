import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

test("a member that stops applying entries completes the reply that it has begun", async (context) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const { applyMsPerTurn } = limits;
  Object.assign(limits, { applyMsPerTurn: 0 });
  context.after(() => {
    Object.assign(limits, { applyMsPerTurn });
    return cluster.close();
  });
  const node = cluster.nodes.get(await cluster.leader())!;
  await until(() => node.engine.version === engineVersionMax);
  const reader = node.client();
  reader.out.continuesInSlices = (_command, _args, slice) => {
    setImmediate(() => node.durable.member.install());
    return slice;
  };
  const count = 2 * limits.elementsAtOnce;
  // The list does not exist yet when the read joins the batch, so it is not known to be long.
  void reader.call("RPUSH", "list", ...Array.from({ length: count }, () => "x"));
  const reply = await reader.call("LRANGE", "list", "0", "-1");
  assert.ok(reply === `*${count}\r\n${"$1\r\nx\r\n".repeat(count)}`, reply.slice(-150));
});
