import assert from "node:assert/strict";
import { test } from "node:test";
import { show } from "../../test/support/engine/harness.ts";
import { nextTurn } from "../../test/support/test-clock.ts";
import { VirtualTime } from "../../test/support/virtual-time.ts";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { Engine } from "../engine/engine.ts";
import { sleep, systemClock } from "../platform/clock.ts";
import { commandOf } from "../protocol/commands/table.ts";
import { call, encodeCall } from "./caller.ts";
import { MemoryReplica } from "./memory.ts";

test("no trial run starts between a long write and its first slice", async () => {
  const replica = new MemoryReplica(new Engine([1, 2]), systemClock);
  const args = encodeCall(["EVAL", "return redis.call('del', 's')", 0]);
  const trial = () => replica.store.finishesWithin(100, { command: commandOf(args), args, db: 0 });
  try {
    await call(replica, ["SADD", "s", ...Array.from({ length: 20_000 }, (_, i) => `m${i}`)]);
    const stored = call(replica, ["SORT", "s", "ALPHA", "STORE", "l"]);
    assert.equal(trial(), undefined);
    assert.equal(await stored, 20_000);
    assert.equal(trial(), true);
  } finally {
    await replica.close();
  }
});

test("engine-version-max refuses the writes of later engine versions, and nothing else", async (t) => {
  const replica = new MemoryReplica(new Engine([1, 2]), systemClock, 1);
  t.after(() => replica.close());
  assert.equal(replica.store.version, 1);
  assert.match(
    show(await call(replica, ["HSET", "h", "f", "v"])),
    /'hset' needs a newer release .* on this node/,
  );
  assert.equal(await call(replica, ["HLEN", "h"]), 0);
  assert.equal(await call(replica, ["INCR", "n"]), 1);
  assert.equal(replica.obstacleTo({ since: 1, what: "this" }), undefined);
  assert.match(replica.obstacleTo({ since: 2, what: "this" })!, /engine-version-max/);
});

const names = Array.from({ length: 400 }, (_, i) => `n${i}`);
const massExpiries: Readonly<Record<string, readonly (string | number)[][]>> = {
  keys: names.map((name) => ["SET", name, "v", "PX", 100]),
  "hash fields": [
    ["HSETEX", "h", "PX", 100, "FIELDS", names.length, ...names.flatMap((name) => [name, "v"])],
  ],
};

for (const [what, writes] of Object.entries(massExpiries)) {
  test(`each event loop iteration removes one batch of expired ${what}, although ticks continue`, async () => {
    using time = new VirtualTime();
    using _ = lowerLimits({ expiredPerTick: 2 });
    const replica = new MemoryReplica(new Engine([1, 2]), time);
    const removed = (): number => replica.store.expiredKeys + replica.store.expiredFields;
    await Promise.all(writes.map((write) => call(replica, write)));
    await sleep(time, 99);
    const batches = new Set<number>();
    while (removed() < names.length) {
      const before = removed();
      await nextTurn();
      if (before > 0) batches.add(removed() - before);
    }
    await replica.close();
    assert.deepEqual([...batches], [2]);
  });
}
