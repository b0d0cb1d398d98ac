import assert from "node:assert/strict";
import { test } from "node:test";
import { crashKinds } from "../../sim/disk/crash.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { allEntries, entry, TestLog } from "../support/log/harness.ts";

/**
 * Compaction removes a segment and syncs the directory before it removes the next one, so that no crash
 * leaves a gap. If that sync failed, the next compaction repeated both steps: there was nothing left to
 * remove, and the second sync succeeded without covering the first removal. More segments were removed, and a
 * crash brought the first one back, followed by a gap, so the node could not start. Found by the simulator
 * once every disk call could be slow (seed 35 at the time).
 */
test("no segment is removed after one whose removal could not be synced", async () => {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 3072 });
  for (let index = 1; index <= 30; index++) log.append(entry(index, 1, "x".repeat(300)));
  await log.settled();
  disk.inject({ call: "syncDirectory", path: "wal", code: "EIO" });
  await log.wal.compact(12).catch(() => {});
  for (let index = 31; index <= 60; index++) log.append(entry(index, 1, "x".repeat(300)));
  await log.settled();
  await log.wal.compact(50).catch(() => {});
  const { stableIndex } = log.wal;
  for (const kind of crashKinds) {
    // A removed segment, which may have reappeared, is covered by a snapshot either way.
    const again = await TestLog.open(disk.afterCrash(kind), { base: { term: 1, index: 12 } });
    const entries = await allEntries(again.wal);
    assert.ok(entries.at(-1)!.index >= stableIndex, kind);
  }
  assert.equal(log.failures.length, 1);
});
