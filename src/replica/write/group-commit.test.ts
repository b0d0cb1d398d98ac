import { strict as assert } from "node:assert";
import { test } from "node:test";
import { GroupCommit } from "./group-commit.ts";

function isOver(groupCommit: GroupCommit, writes: number): boolean {
  return groupCommit.delayMs(writes, 0) === undefined;
}

/** Returns a `GroupCommit` that has seen a single client's writes take `commitMs` each, until time 0. */
function afterCommitsOf(commitMs: number): GroupCommit {
  const groupCommit = new GroupCommit();
  for (let entriesLeft = 100; entriesLeft > 0; entriesLeft--) {
    const nowMs = -entriesLeft * commitMs;
    assert.equal(groupCommit.delayMs(1, nowMs), undefined, "a single client never waits");
    groupCommit.proposed(1, nowMs);
    groupCommit.answered(1, 0, nowMs + commitMs);
  }
  groupCommit.proposed(10, 0);
  return groupCommit;
}

/**
 * Runs event loop iterations until an entry with the given number of writes is sent. Returns the number of
 * iterations.
 */
function turnsUntilOver(groupCommit: GroupCommit, writes: number): number {
  let turns = 0;
  while (!isOver(groupCommit, writes)) {
    groupCommit.passTurn();
    turns++;
  }
  groupCommit.proposed(writes, 0);
  return turns;
}

test("one client alone never waits", () => {
  const groupCommit = new GroupCommit();
  for (let i = 0; i < 100; i++) {
    assert.equal(turnsUntilOver(groupCommit, 1), 0);
    groupCommit.answered(1, 0, 0);
  }
});

test("queued writes wait for those of clients that just got replies, and are sent with them", () => {
  const groupCommit = new GroupCommit();
  groupCommit.answered(25, 25, 0);
  assert.ok(!isOver(groupCommit, 25));
  groupCommit.passTurn();
  assert.ok(!isOver(groupCommit, 49));
  groupCommit.passTurn();
  assert.ok(isOver(groupCommit, 50));
  groupCommit.proposed(50, 0);
  assert.ok(isOver(groupCommit, 1), "nobody was answered since");
});

test("the wait for writes that do not arrive is bounded, and becomes less and less frequent", () => {
  const groupCommit = new GroupCommit();
  const waits: number[] = [];
  for (let entry = 0; entry < 1000; entry++) {
    groupCommit.answered(10, 10, 0);
    if (turnsUntilOver(groupCommit, 10) > 0) waits.push(entry);
  }
  assert.ok(waits.length < 25, `${waits.length} of 1000 entries waited`);
  // The writes arrive again, so waiting pays off and the next entries wait as well.
  let isAtOnce = true;
  for (let entry = 0; isAtOnce && entry < 100; entry++) {
    groupCommit.answered(10, 10, 0);
    isAtOnce = isOver(groupCommit, 10);
    groupCommit.passTurn();
    groupCommit.proposed(20, 0);
  }
  groupCommit.answered(10, 10, 0);
  assert.ok(!isOver(groupCommit, 10));
});

test("with slow commits, an entry waits for half the commit time after the replies, and 5 ms at most", () => {
  for (const [commitMs, delayMs] of [
    [1, 0],
    [6, 3],
    [200, 5],
  ] as const) {
    const groupCommit = afterCommitsOf(commitMs);
    groupCommit.answered(10, 10, commitMs);
    assert.equal(groupCommit.delayMs(10, commitMs), delayMs);
    assert.equal(groupCommit.delayMs(20, commitMs), undefined, "all writes have arrived");
    if (delayMs > 0) assert.equal(groupCommit.delayMs(10, commitMs + delayMs), undefined);
  }
});

test("a single connection never waits for a timer, even if its pipelines become shorter", () => {
  const groupCommit = afterCommitsOf(8);
  groupCommit.answered(16, 0, 8, true);
  assert.equal(groupCommit.delayMs(1, 8), 0);
});

test("clients that write at a fixed rate are rarely delayed by a timer", () => {
  const groupCommit = afterCommitsOf(6);
  let delayed = 0;
  for (let entry = 0, nowMs = 6; entry < 1000; entry++, nowMs += 6) {
    // Two writes arrive per millisecond.
    groupCommit.answered(12, 12, nowMs);
    const delayMs = groupCommit.delayMs(12, nowMs) ?? 0;
    if (delayMs > 0) delayed++;
    nowMs += delayMs;
    groupCommit.proposed(12 + 2 * delayMs, nowMs);
  }
  assert.ok(delayed > 0 && delayed < 25, `${delayed} of 1000 entries waited`);
});

test("a busy event loop delays an entry for fewer iterations than an idle one", () => {
  const iterations = [0.005, 1].map((iterationMs) => {
    const groupCommit = new GroupCommit();
    groupCommit.answered(50, 0, 0);
    let count = 0;
    for (; groupCommit.delayMs(1, count * iterationMs) === 0; count++) groupCommit.passTurn();
    return count;
  });
  assert.deepEqual(iterations, [80, 12]);
});
