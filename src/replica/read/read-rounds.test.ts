import assert from "node:assert/strict";
import { test } from "node:test";
import { Batch, Slab } from "../write/batch.ts";
import { ReadGroup } from "./read-group.ts";
import { ReadRounds } from "./read-rounds.ts";

function sealed(): ReadGroup {
  const group = new ReadGroup(
    { mode: "linearizable", quorum: 0, isCurrent: false },
    0,
    new Batch(new Slab()),
  );
  group.pending = 1;
  group.seal(0);
  return group;
}

test("a group of reads gets its read index from the response to its own request", () => {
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
  const group = sealed();
  rounds.begin(group);
  rounds.failed(1);
  assert.deepEqual(asked, [1]);
  rounds.repeat();
  rounds.repeat();
  assert.deepEqual(asked, [1, 2]);
  rounds.confirmed(1, 3);
  assert.equal(group.readIndex, Number.POSITIVE_INFINITY);
  rounds.confirmed(2, 5);
  assert.equal(group.readIndex, 5);
});

test("a failed request is not retried for a group that was answered meanwhile", () => {
  const asked: number[] = [];
  const rounds = new ReadRounds((token) => asked.push(token));
  const group = sealed();
  rounds.begin(group);
  rounds.failed(1);
  group.error = "CLUSTERDOWN";
  rounds.repeat();
  assert.deepEqual(asked, [1]);
});

test("a request that fails while it is being sent waits for its retry like any other", () => {
  const asked: number[] = [];
  const rounds = new ReadRounds((token) => {
    asked.push(token);
    if (token < 3) rounds.failed(token);
  });
  const group = sealed();
  rounds.begin(group);
  rounds.repeat();
  assert.deepEqual(asked, [1, 2]);
  rounds.repeat();
  rounds.confirmed(3, 4);
  assert.equal(group.readIndex, 4);
});
