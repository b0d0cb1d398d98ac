import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { DurableRun } from "../../../test/support/replica/durable-run.ts";
import { until } from "../../../test/support/until.ts";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { EvictionQueue } from "./eviction-queue.ts";

test("an eviction or compaction is submitted again only after its reply", async () => {
  using _ = new VirtualTime();
  const run = await DurableRun.start(new SimDisk());
  const { eviction } = run.engine;
  let replies = 0;
  const queue = new EvictionQueue(run.durable.replica, () => replies++);
  eviction.setPolicy("allkeys-lru");
  for (const round of [1, 2]) {
    await run.client().call("MSET", "a", "1", "b", "1");
    const chosen: string[] = [];
    for (let i = 0; i < 5; i++) {
      for (const victims of eviction.choose(1, 1, queue.goingKeys)) {
        chosen.push(String(victims.keys));
        queue.evict(victims);
      }
      queue.compact({ db: 0, revision: 0 });
    }
    assert.deepEqual(chosen.sort(), ["a", "b"]);
    assert.equal(eviction.isExhausted, false);
    await until(() => !queue.isWaiting);
    assert.equal(replies, 3 * round);
  }
  await run.close();
});
