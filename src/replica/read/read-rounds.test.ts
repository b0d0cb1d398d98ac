import assert from "node:assert/strict";
import { test } from "node:test";
import { newWriteQueue } from "../../../test/support/replica/write-queue.ts";
import { systemClock } from "../../platform/clock.ts";
import type { Batch } from "../write/batch.ts";
import { ReadRounds } from "./read-rounds.ts";

function sealed(): Batch {
  return newWriteQueue(systemClock).seal(0);
}

test("a batch of reads gets its read index from the response to its own request", () => {
  const asked: number[] = [];
  const rounds = new ReadRounds((token) => asked.push(token));
  const [first, second] = [sealed(), sealed()];
  rounds.begin(first);
  rounds.begin(second);
  assert.deepEqual(asked, [1, 2]);
  rounds.confirmed(2, 8);
  assert.deepEqual([first.readIndex, second.readIndex], [Number.POSITIVE_INFINITY, 8]);
  // A duplicate, for a request that has already been answered.
  rounds.confirmed(2, 9);
  rounds.confirmed(1, 7);
  assert.deepEqual([first.readIndex, second.readIndex], [7, 8]);
});

test("a failed request is retried with a new token, and a late response to the first one is ignored", () => {
  const asked: number[] = [];
  const rounds = new ReadRounds((token) => asked.push(token));
  const batch = sealed();
  rounds.begin(batch);
  rounds.failed(1);
  assert.deepEqual(asked, [1]);
  rounds.repeat();
  rounds.repeat();
  assert.deepEqual(asked, [1, 2]);
  rounds.confirmed(1, 3);
  assert.equal(batch.readIndex, Number.POSITIVE_INFINITY);
  rounds.confirmed(2, 5);
  assert.equal(batch.readIndex, 5);
});

test("a failed request is not retried for a batch that was answered meanwhile", () => {
  const asked: number[] = [];
  const rounds = new ReadRounds((token) => asked.push(token));
  const batch = sealed();
  rounds.begin(batch);
  rounds.failed(1);
  batch.error = "CLUSTERDOWN";
  rounds.repeat();
  assert.deepEqual(asked, [1]);
});

test("a request that fails while it is being sent waits for its retry like any other", () => {
  const asked: number[] = [];
  const rounds = new ReadRounds((token) => {
    asked.push(token);
    if (token < 3) rounds.failed(token);
  });
  const batch = sealed();
  rounds.begin(batch);
  rounds.repeat();
  assert.deepEqual(asked, [1, 2]);
  rounds.repeat();
  rounds.confirmed(3, 4);
  assert.equal(batch.readIndex, 4);
});
