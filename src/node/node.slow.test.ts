import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryNet } from "../../test/support/server/memory-net.ts";
import { Machine } from "../../test/support/server/virtual-machine.ts";
import { until } from "../../test/support/until.ts";
import { VirtualTime } from "../../test/support/virtual-time.ts";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { sleep } from "../platform/clock.ts";
import { call } from "../replica/caller.ts";
import type { RunningNode } from "./node.ts";

test("the REST port is closed while a node loads, unless it has no other member", async () => {
  using time = new VirtualTime();
  const net = new MemoryNet(time);
  const [first, second] = [1, 2].map((number) => new Machine(time, net, number)) as [Machine, Machine];
  const started = async (machine: Machine, expected: string, flags = {}): Promise<RunningNode> => {
    machine.events.length = 0;
    const node = await machine.start(flags);
    await node.ready;
    assert.equal(machine.events.join(), expected);
    return node;
  };
  await (await started(first, "open")).stop();
  const founder = await started(first, "open");
  const joiner = await started(second, "open,close,open", { join: "127.0.0.1:7001" });
  await until(() => founder.replica.status!.configuration.members.every(({ isVoter }) => isVoter));
  await founder.stop();
  const restarted = await started(first, "open,close,open");
  await Promise.all([restarted.stop(), joiner.stop()]);
});

test("a node that cannot open a port closes the others, and one that cannot reopen the REST port stops", async () => {
  using time = new VirtualTime();
  const machine = new Machine(time);
  const flags = { cluster: "n1=127.0.0.1:7001" };
  machine.isPortTaken = (port) => port === 17_001;
  await assert.rejects(machine.start(flags), /17001 is in use/);
  assert.deepEqual(machine.events.splice(0), ["open", "close"]);
  machine.isPortTaken = (port) => port === 8_001 && machine.events.length > 0;
  const node = await machine.start(flags);
  assert.deepEqual(await node.stopped, { reason: "8001 is in use", startsAgain: false });
});

for (const [diskMs, stopWorkMsMax] of [
  [1, 1_000],
  [100, 50],
  [100, 350],
] as const)
  test(`a stop with a deadline of ${stopWorkMsMax} ms ${diskMs === 1 ? "saves" : "abandons"} its snapshot, and keeps the data`, async () => {
    using _ = lowerLimits({ stopWorkMsMax });
    using time = new VirtualTime();
    const machine = new Machine(time);
    const node = await machine.start();
    await node.ready;
    await call(node.server.replica, ["SET", "k", "v"]);
    machine.diskMs = diskMs;
    await node.stop();
    await sleep(time, stopWorkMsMax);
    const isLate = diskMs > 1;
    assert.equal(
      machine.errors.filter((line) => line.includes("the shutdown is taking too long")).length,
      Number(isLate),
    );
    machine.diskMs = 1;
    const next = await machine.start();
    await next.ready;
    assert.equal((await machine.disk.list("/data/snapshots")).length > 0, !isLate);
    assert.equal(String(await call(next.server.replica, ["GET", "k"])), "v");
    await next.abort();
  });
