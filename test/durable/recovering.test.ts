import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Prng } from "../../sim/prng.ts";
import { Engine } from "../../src/engine/engine.ts";
import { DataDirectory } from "../../src/log/directory/data-directory.ts";
import { silentLogger as logger } from "../../src/platform/logger.ts";
import { DurableMember } from "../../src/replica/durable-member.ts";
import { MortalClock, TestClient } from "../support/replica/durable-run.ts";

async function unstarted(): Promise<DurableMember> {
  const clock = new MortalClock();
  const disk = new SimDisk();
  const directory = await DataDirectory.open({
    disk,
    directory: "/data",
    nodeId: "n1",
    clock,
    random: new Prng(1),
    logger,
  });
  const engine = new Engine(directory.identity.hashKey);
  return new DurableMember(engine, directory, clock, logger, { fsync: "always", snapshotLogBytes: 0 });
}

test("the replica rejects commands during recovery, and the same object serves them afterwards", async (t) => {
  const durable = await unstarted();
  t.after(() => durable.close(false));
  const { replica } = durable;
  const client = new TestClient({ member: replica });
  assert.match(await client.call("SET", "key", "value"), /^-LOADING /);
  assert.deepEqual([replica.status, replica.leads, durable.stateCheck.alarm], [undefined, false, "none"]);
  await assert.rejects(replica.administration.transferLeadership(), /this node is loading/);
  await assert.rejects(durable.save(true), { code: "LOADING" });
  await durable.start();
  assert.equal(await client.call("SET", "key", "value"), "+OK\r\n");
  assert.equal(replica.leads, true);
});
