import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "../../src/node/index.ts";
import { call } from "./call.ts";
import { checkAdvance, hourMs, hoursAhead } from "./check-advance.ts";

for (const memory of [true, false])
  test(`advanceTime ends TTLs, leases and timeouts ${memory ? "without" : "with"} a log`, async () => {
    await using node = await startNode({ memory, etcdListen: 0 });
    await checkAdvance(node.advanceTime, node, [node]);
  });

test("advanceTime rejects invalid durations and a stopped node", async () => {
  await using node = await startNode({ memory: true });
  for (const ms of [-1, Number.NaN, Number.POSITIVE_INFINITY, "5", undefined])
    await assert.rejects(node.advanceTime(ms as number), /expects a number of milliseconds/);
  await assert.rejects(node.advanceTime(undefined as never), /, got undefined$/);
  await assert.rejects(node.advanceTime(1e18), /200 years/);
  await node.advanceTime(4e12);
  await assert.rejects(node.advanceTime(4e12), /at most \d+ ms in total/);
  await node.stop();
  await assert.rejects(node.advanceTime(1), /has been stopped/);
});

test("clients cannot advance the time", async () => {
  await using node = await startNode({ memory: true });
  const session = Number(await call(node, "SESSION", "OPEN", 60_000));
  for (const prefix of [
    [],
    ["SESSION", "ID", session, 1, 1],
    ["EVAL", "return redis.call(unpack(ARGV))", 0],
  ]) {
    assert.match(String(await call(node, ...prefix, "KVORUM", "ADVANCE", hourMs)), /^-ERR /);
    assert.equal(await hoursAhead(node), 0);
  }
});
