import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { systemNet } from "../../src/platform/net/net-system.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { makeServer } from "../support/server/make-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

test("commands that wait for a hung disk fail, and work again when it recovers", {
  timeout: 20_000,
}, async (t) => {
  using _ = lowerLimits({ progressCheckMs: 100 });
  let hung: (() => void)[] | undefined;
  const nextTurn = (task: () => void): void => void (hung?.push(task) ?? setImmediate(task));
  const recover = (): void => {
    for (const task of hung ?? []) setImmediate(task);
    hung = undefined;
  };
  const run = await DurableRun.start(
    new SimDisk({ turns: { nextTurn, after: (_ms, task) => nextTurn(task) } }),
  );
  const server = makeServer({ replica: run.durable.replica, clock: run.clock, net: systemNet }, {});
  t.after(recover);
  t.after(() => server.close().then(() => run.die()));
  await server.listen("127.0.0.1", 0);
  using client = await RawClient.connect(server.port);
  await client.call("BACKUP", "BEGIN");
  assert.equal(await client.call("SET", "key", "value"), "OK");
  // On a busy machine, the commands above could exceed this limit with a healthy disk.
  using _stall = lowerLimits({ stallMs: 400 });
  hung = [];
  void run.client().call("SET", "key", "pending");
  for (const line of ["SAVE", "BACKUP READ 1 0 100", "BACKUP BEGIN STALE"])
    assert.match(String(await client.call(...line.split(" "))), /^-ERR the disk does not complete/);
  recover();
  await until(async () => (await client.call("SAVE")) === "OK");
});
