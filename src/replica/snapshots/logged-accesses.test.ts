import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { entriesOf } from "../../../test/support/log/shapes.ts";
import { DurableRun } from "../../../test/support/replica/durable-run.ts";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { KvorumError } from "../../base/errors.ts";
import { encodeEntry } from "../../engine/executor/batch.ts";
import { encodeTransaction } from "../../engine/executor/transaction.ts";
import { introducedIn } from "../../engine/version.ts";
import { systemClock } from "../../platform/clock.ts";
import { DiskError } from "../../platform/disk/disk.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { encodeCall } from "../caller.ts";
import { loadLoggedAccesses } from "./logged-accesses.ts";

/** An engine as loaded from a snapshot without statistics. Each access increments its LFU counters, which start at 5. */
function start(policy = "allkeys-lfu", version: number = introducedIn.savedAccesses - 1) {
  const c = new EngineClient();
  c.engine.version = version;
  c.engine.eviction.setPolicy(policy as "allkeys-lfu");
  c.engine.accesses.logFactor = 0;
  c.run("MSET", "a", 1, "b", 1, "c", 1);
  const logged = (command: string | Arguments, timeMs = c.now): Buffer =>
    encodeEntry(timeMs, typeof command === "string" ? encodeCall(command.split(" ")) : command);
  /** Loads the first `count` entries of a log that is read in pairs. Resolves with the reported progress. */
  const load = async (payloads: Buffer[], count = payloads.length, error?: Error): Promise<number[]> => {
    const firstIndex = 11;
    const entries = entriesOf(payloads, firstIndex);
    const read = async (from: number) => {
      if (error !== undefined && from > firstIndex) throw error;
      return entries.slice(from - firstIndex).slice(0, 2);
    };
    const progress: number[] = [];
    const onProgress = (fraction: number): void => void progress.push(fraction);
    await loadLoggedAccesses(c.engine, { firstIndex, read }, firstIndex + count - 1, systemClock, onProgress);
    return progress;
  };
  const ofKeys = (field: string): string =>
    ["a", "b", "c"].map((key) => c.run("OBJECT", field, key)).join(" ");
  return { c, logged, load, ofKeys };
}

test("each key of a logged command counts as accessed, in a session or transaction too", async () => {
  const queued = (db: number, line: string) => ({ db, bytes: encodeCall(line.split(" ")).bytes });
  const transaction = [queued(0, "INCR a"), queued(1, "INCR c"), queued(99, "INCR c"), queued(0, "INCR b")];
  for (const [command, expected] of [
    ["MSET a c b c", "7 7 5"],
    ["SESSION ID 1 1 1 INCR b", "5 7 5"],
    ["EVAL return 1 b c", "5 7 5"],
    ["EVAL return many a", "5 5 5"],
    [encodeTransaction([], transaction), "7 7 5"],
  ] as const) {
    const { c, logged, load, ofKeys } = start();
    c.run("GET", "c");
    await load(Array(3).fill(logged(command)));
    assert.equal(ofKeys("FREQ"), expected);
  }
});

test("an access report in the log restores the counters of keys that were only read", async () => {
  const { c, logged, load, ofKeys } = start();
  c.engine.accesses.isShared = true;
  for (const key of ["b", "b", "c"]) c.run("GET", key);
  const report = encodeCall(["KVORUM", "USED", c.engine.accesses.takeNews()]);
  c.run("GET", "a");
  await load([logged(report)]);
  assert.equal(ofKeys("FREQ"), "5 7 6");
});

test("keys that the log does not name are as old as its first entry", async () => {
  const { c, logged, load, ofKeys } = start("allkeys-lru");
  await load([
    logged("SET x 1", c.now - 32_000),
    logged("INCR a", c.now - 16_000),
    logged("INCR b", c.now - 8_000),
  ]);
  assert.equal(ofKeys("IDLETIME"), "16 8 32");
});

test("the log counts up to the snapshot's index, and progress is reported after each read", async () => {
  for (const [count, expected, progress] of [
    [4, "7 5 5", [0.5, 1]],
    [5, "8 5 5", [0.4, 0.8, 1]],
    [10, "9 5 5", [0.2, 0.4, 0.6]],
  ] as const) {
    const { logged, load, ofKeys } = start();
    const write = logged("INCR a");
    assert.deepEqual(await load([write, Buffer.alloc(0), write, write, write, write], count), progress);
    assert.equal(ofKeys("FREQ"), expected);
  }
});

test("the log is not read without an LRU or LFU policy, or if the snapshot has the statistics", async () => {
  for (const { logged, load } of [start("noeviction"), start("allkeys-lfu", introducedIn.savedAccesses)])
    assert.deepEqual(await load([logged("INCR a")]), []);
});

test("an unreadable log ends the loading of accesses, and any other error is thrown", async () => {
  const { logged, load, ofKeys } = start();
  const writes = Array(4).fill(logged("INCR a"));
  for (const error of [new DiskError("EIO", "read", "/data"), new KvorumError("ERR", "damaged")]) {
    await load(writes, 4, error);
    assert.equal(ofKeys("FREQ"), "6 5 5");
  }
  await assert.rejects(load(writes, 4, new TypeError()), TypeError);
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
