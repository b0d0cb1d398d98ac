import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { entriesOf } from "../../../test/support/log/shapes.ts";
import { DurableRun } from "../../../test/support/replica/durable-run.ts";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { encodeEntry } from "../../engine/executor/batch.ts";
import { introducedIn } from "../../engine/version.ts";
import { encodeCall } from "../caller.ts";
import { loadLoggedAccesses } from "./logged-accesses.ts";

test("writes in the log count as accesses, also those with a session sequence number", async () => {
  using time = new VirtualTime();
  const c = new EngineClient();
  c.engine.version = introducedIn.savedAccesses - 1;
  c.engine.eviction.setPolicy("allkeys-lfu");
  c.engine.accesses.logFactor = 0;
  c.run("MSET", "plain", 1, "numbered", 1, "unused", 1);
  const writes = ["INCR plain", "SESSION ID 1 1 1 INCR numbered"].flatMap((line) => [line, line, line]);
  const entries = entriesOf(writes.map((line) => encodeEntry(c.now, encodeCall(line.split(" ")))));
  const log = { firstIndex: 1, read: () => Promise.resolve(entries) };
  await loadLoggedAccesses(c.engine, log, entries.length, time, () => {});
  assert.deepEqual(
    ["plain", "numbered", "unused"].map((key) => c.run("OBJECT", "FREQ", key)),
    ["7", "7", "5"],
  );
});

test("a member that stops saves the accesses that are not in its log yet", async () => {
  using _ = new VirtualTime();
  const disk = new SimDisk();
  const first = await DurableRun.start(disk);
  first.engine.eviction.setPolicy("allkeys-lfu");
  await first.client().call("SET", "key", "v");
  await first.close(true);
  const second = await DurableRun.start(disk);
  await second.durable.replica.persistence!.save(true);
  await second.client().call("GET", "key");
  await second.close(true);
  const third = await DurableRun.start(disk);
  assert.equal(await third.client().call("OBJECT", "FREQ", "key"), ":6\r\n");
  await third.close();
});
