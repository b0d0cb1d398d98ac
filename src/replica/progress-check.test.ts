import assert from "node:assert/strict";
import { test } from "node:test";
import { newWriteQueue } from "../../test/support/replica/write-queue.ts";
import { ProgressCheck, type ProgressCheckParts } from "./progress-check.ts";

test("a leader that commits nothing is stalled, even if its last write completed after its last commit", () => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs } as ProgressCheckParts["clock"];
  const queue = newWriteQueue(clock);
  const log = { stableIndex: 2, lastIndex: 2, probeDisk: async () => true };
  const check = new ProgressCheck({
    clock,
    queue,
    log,
    reads: { oldestMs: Number.POSITIVE_INFINITY },
    condition: {},
    consensus: { term: 1, leads: true, leaderId: "n1", commitIndex: 1, otherVoters: [], status: () => log },
    progress: { applied: { index: 1 } },
    quorums: { wanted: () => 0, beyondMajority: () => 0 },
    sequencer: { isIdle: true },
  } as unknown as ProgressCheckParts);
  const isStalled = (): boolean => check.stall !== undefined;
  for (; nowMs < 10_000; nowMs += 100) {
    if (nowMs <= 500) queue.writtenMs = nowMs;
    check.tick();
  }
  assert.equal(isStalled(), true);
  queue.writtenMs = nowMs;
  assert.equal(isStalled(), false);
});
