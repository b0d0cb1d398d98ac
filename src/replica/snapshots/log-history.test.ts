import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { HandClock } from "../../../test/support/log/harness.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { reserveFor } from "../../log/retention/budget.ts";
import type { Retention } from "../../log/retention/retention.ts";
import { LogHistory, type LogHistoryParts } from "./log-history.ts";

/** Returns the history of a member whose entries have 10 bytes each, and whose archive ends at entry 20. */
function start(retention: Partial<Retention>, residentBytes: number = 0) {
  const clock = new HandClock();
  const history = new LogHistory({
    ...{ clock, engine: { residentBytes }, member: {} },
    directory: { identity: {}, retention, snapshots: { newest() {}, intact: [] } },
    log: { bytesFreedBy: (index: number) => 10 * index },
  } as unknown as LogHistoryParts);
  history.archivedIndex = 20;
  return { clock, history };
}

test("compaction waits for the archive while the backlog is small and the disk has its reserve", async () => {
  using _limits = lowerLimits({ archiveBacklogBytes: 100 });
  for (const [dataBytes, spareBytes, index, expected] of [
    [10, 0, 19, 19],
    [10, 0, 30, 20],
    [10, 0, 31, 31],
    [100, 0, 40, 20],
    [100, 0, 41, 41],
    [10, -1, 30, 30],
  ] as const) {
    const { history } = start({ availableBytes: async () => reserveFor(dataBytes) + spareBytes }, dataBytes);
    assert.equal(await history.compactableIndex(index), expected);
  }
});

test("retained files are pruned every second, or before another program could fill the free space", async () => {
  for (const [secondsToFill, needsPruning, expected] of [
    [5, true, [1000, 2000]],
    [0.75, true, [750, 1500]],
    [0.75, false, []],
  ] as const) {
    const prunedMs: number[] = [];
    const freeBytes = secondsToFill * limits.retentionFillBytesPerSecond;
    let nowMs = 0;
    const { clock, history } = start({
      freeBytes,
      needsPruning,
      prune: async () => void prunedMs.push(nowMs),
    });
    for (; nowMs <= 2000; nowMs += 250) {
      history.tick();
      await setImmediate();
      clock.move(250);
    }
    assert.deepEqual(prunedMs, [0, ...expected]);
  }
});
