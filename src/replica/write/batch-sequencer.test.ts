import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../platform/clock.ts";
import type { Batch } from "./batch.ts";
import { BatchSequencer } from "./batch-sequencer.ts";

const session = 7;

/** Returns a numbering with two batches in flight, of which the first is interrupted. */
function interrupted(leads: boolean) {
  let nowMs = 1;
  const sequencer = new BatchSequencer("n1", 60_000, { monotonicMs: () => nowMs } as Clock);
  const batchOf = (sequence: number) => ({ sequence, number() {}, setAttempt() {} }) as unknown as Batch;
  const [first, second] = [batchOf(1), batchOf(2)];
  sequencer.opened(session, "n1");
  sequencer.begin(first);
  sequencer.begin(second);
  Object.assign(first, { entry: "interrupted" });
  sequencer.interrupted(first, 1);
  sequencer.repeatInterrupted(leads);
  const nextAfter = (ms: number): Batch | undefined => {
    nowMs += ms;
    sequencer.repeatInterrupted(false);
    return sequencer.next;
  };
  return { sequencer, first, second, nextAfter };
}

test("a batch is sent again if only a copy that an interruption skipped was acknowledged", () => {
  const { sequencer, first, second, nextAfter } = interrupted(false);
  for (const sequence of [1, 2]) sequencer.acknowledged(session, sequence);
  sequencer.rejected(second);
  sequencer.settled(first);
  assert.equal(nextAfter(100), undefined);
  assert.equal(nextAfter(2_000), second);
});

test("a former leader repeats its interrupted batch if only an earlier copy was acknowledged", () => {
  const { sequencer, first, nextAfter } = interrupted(true);
  sequencer.beginTerm(2);
  assert.equal(nextAfter(0), first);
  for (const sequence of [1, 2]) sequencer.acknowledged(session, sequence);
  assert.equal(nextAfter(2_000), first);
});
