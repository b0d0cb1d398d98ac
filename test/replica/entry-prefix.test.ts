import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { Batch, Slab } from "../../src/replica/write/batch.ts";
import { WriteQueue } from "../../src/replica/write/write-queue.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { lowerLimits } from "../support/with-limits.ts";

for (const [kind, argument] of [
  ["a script", "x"],
  ["a script that is logged in parts", "x".repeat(2_000)],
] as const)
  test(`${kind} shares an entry with its memory limits, even if they fill the batch`, async (t) => {
    const run = await DurableRun.start(new SimDisk());
    t.after(() => run.close());
    using _ = lowerLimits({ wholeArgumentBytesMax: 1_024, itemBytesMax: 1_024 });
    const added = t.mock.method(WriteQueue.prototype, "addWrite");
    const allowance = (): number[] => {
      assert.ok(added.mock.callCount() < 20, "the limits are logged in a loop");
      Object.assign(limits, { batchBytesMax: new Batch(new Slab()).bytes });
      return [50_000, Number.POSITIVE_INFINITY];
    };
    const client = Object.assign(run.client(), { scriptMemory: { isLimited: true, allowance } });
    assert.match(await client.call("EVAL", "return redis.call('SET', 'k', ARGV[1])", "0", argument), /^\+OK/);
  });

test("a write shares an entry with the disconnects of blocked clients, even if they fill the batch", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  const client = run.client();
  assert.equal(await client.call("SET", "k", "v"), "+OK\r\n");
  const { member } = run.durable;
  const { lastIndex } = member.status;
  using _ = lowerLimits({ batchBytesMax: new Batch(new Slab()).bytes });
  member.waiting.departures.doubt();
  assert.equal(await client.call("SET", "k", "w"), "+OK\r\n");
  assert.equal(member.status.lastIndex, lastIndex + 1);
});
