import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../engine/engine.ts";
import { systemClock } from "../platform/clock.ts";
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
