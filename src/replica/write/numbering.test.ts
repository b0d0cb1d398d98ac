import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../platform/clock.ts";
import type { Batch } from "./batch.ts";
import { Numbering } from "./numbering.ts";

const session = 7;

/** Returns a numbering with two batches in flight, of which the first is interrupted. */
function interrupted(leads: boolean) {
  let nowMs = 1;
  const numbering = new Numbering("n1", 60_000, { monotonicMs: () => nowMs } as Clock);
  const batchOf = (sequence: number) => ({ sequence, setAttempt() {} }) as unknown as Batch;
  const [first, second] = [batchOf(1), batchOf(2)];
  numbering.opened(session, "n1");
  numbering.begin(first);
  numbering.begin(second);
  Object.assign(first, { entry: "interrupted" });
  numbering.interrupted(first, 1);
  numbering.repeatInterrupted(leads);
  const nextAfter = (ms: number): Batch | undefined => {
    nowMs += ms;
    numbering.repeatInterrupted(false);
    return numbering.next;
  };
  return { numbering, first, second, nextAfter };
}

test("a batch is sent again if only a copy that an interruption skipped was acknowledged", () => {
  const { numbering, first, second, nextAfter } = interrupted(false);
  for (const sequence of [1, 2]) numbering.acknowledged(session, sequence);
  numbering.rejected(second);
  numbering.settled(first);
  assert.equal(nextAfter(100), undefined);
  assert.equal(nextAfter(2_000), second);
});

test("a former leader repeats its interrupted batch if only an earlier copy was acknowledged", () => {
  const { numbering, first, nextAfter } = interrupted(true);
  numbering.beginTerm(2);
  assert.equal(nextAfter(0), first);
  for (const sequence of [1, 2]) numbering.acknowledged(session, sequence);
  assert.equal(nextAfter(2_000), first);
});
