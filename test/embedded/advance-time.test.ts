import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "../../src/node/index.ts";
import { checkAdvance } from "./check-advance.ts";

for (const memory of [true, false])
  test(`advanceTime ends TTLs, leases and timeouts ${memory ? "without" : "with"} a log`, async () => {
    await using node = await startNode({ memory, etcdListen: 0 });
    await checkAdvance(node.advanceTime, node, [node]);
  });

test("advanceTime rejects invalid durations and a stopped node", async () => {
  await using node = await startNode({ memory: true });
  for (const ms of [-1, Number.NaN, Number.POSITIVE_INFINITY, "5", undefined])
    await assert.rejects(node.advanceTime(ms as number), /expects a number of milliseconds/);
  await assert.rejects(node.advanceTime(1e15), /at most \d+ ms in total/);
  await node.stop();
  await assert.rejects(node.advanceTime(1), /has been stopped/);
});
