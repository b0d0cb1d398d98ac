import { strict as assert } from "node:assert";
import { test } from "node:test";
import { Gathering } from "./gathering.ts";

function isOver(gathering: Gathering, writes: number): boolean {
  return gathering.delayMs(writes, 0) === undefined;
}

/** Returns a `Gathering` that has seen a single client's writes take `commitMs` each, until time 0. */
function afterCommitsOf(commitMs: number): Gathering {
  const gathering = new Gathering();
  for (let entriesLeft = 100; entriesLeft > 0; entriesLeft--) {
    const nowMs = -entriesLeft * commitMs;
    assert.equal(gathering.delayMs(1, nowMs), undefined, "a single client never waits");
    gathering.proposed(1, nowMs);
    gathering.answered(1, 0, nowMs + commitMs);
  }
  gathering.proposed(10, 0);
  return gathering;
}

/**
 * Runs event loop iterations until an entry with the given number of writes is sent. Returns the number of
 * iterations.
 */
function turnsUntilOver(gathering: Gathering, writes: number): number {
  let turns = 0;
  while (!isOver(gathering, writes)) {
    gathering.passTurn();
    turns++;
  }
  gathering.proposed(writes, 0);
  return turns;
}

test("one client alone never waits", () => {
  const gathering = new Gathering();
  for (let i = 0; i < 100; i++) {
    assert.equal(turnsUntilOver(gathering, 1), 0);
    gathering.answered(1, 0, 0);
  }
});

test("queued writes wait for those of clients that just got replies, and are sent with them", () => {
  const gathering = new Gathering();
  gathering.answered(25, 25, 0);
  assert.ok(!isOver(gathering, 25));
  gathering.passTurn();
  assert.ok(!isOver(gathering, 49));
  gathering.passTurn();
  assert.ok(isOver(gathering, 50));
  gathering.proposed(50, 0);
  assert.ok(isOver(gathering, 1), "nobody was answered since");
});

test("the wait for writes that do not arrive is bounded, and becomes less and less frequent", () => {
  const gathering = new Gathering();
  const waits: number[] = [];
  for (let entry = 0; entry < 1000; entry++) {
    gathering.answered(10, 10, 0);
    if (turnsUntilOver(gathering, 10) > 0) waits.push(entry);
  }
  assert.ok(waits.length < 25, `${waits.length} of 1000 entries waited`);
  // The writes arrive again, so waiting pays off and the next entries wait as well.
  let isAtOnce = true;
  for (let entry = 0; isAtOnce && entry < 100; entry++) {
    gathering.answered(10, 10, 0);
    isAtOnce = isOver(gathering, 10);
    gathering.passTurn();
    gathering.proposed(20, 0);
  }
  gathering.answered(10, 10, 0);
  assert.ok(!isOver(gathering, 10));
});

test("with slow commits, an entry waits for half the commit time after the replies, and 5 ms at most", () => {
  for (const [commitMs, delayMs] of [
    [1, 0],
    [6, 3],
    [200, 5],
  ] as const) {
    const gathering = afterCommitsOf(commitMs);
    gathering.answered(10, 10, commitMs);
    assert.equal(gathering.delayMs(10, commitMs), delayMs);
    assert.equal(gathering.delayMs(20, commitMs), undefined, "all writes have arrived");
    if (delayMs > 0) assert.equal(gathering.delayMs(10, commitMs + delayMs), undefined);
  }
});

test("a single connection never waits for a timer, even if its pipelines become shorter", () => {
  const gathering = afterCommitsOf(8);
  gathering.answered(16, 0, 8, true);
  assert.equal(gathering.delayMs(1, 8), 0);
});

test("clients that write at a fixed rate are rarely delayed by a timer", () => {
  const gathering = afterCommitsOf(6);
  let delayed = 0;
  for (let entry = 0, nowMs = 6; entry < 1000; entry++, nowMs += 6) {
    // Two writes arrive per millisecond.
    gathering.answered(12, 12, nowMs);
    const delayMs = gathering.delayMs(12, nowMs) ?? 0;
    if (delayMs > 0) delayed++;
    nowMs += delayMs;
    gathering.proposed(12 + 2 * delayMs, nowMs);
  }
  assert.ok(delayed > 0 && delayed < 25, `${delayed} of 1000 entries waited`);
});

test("a busy event loop delays an entry for fewer iterations than an idle one", () => {
  const iterations = [0.005, 1].map((iterationMs) => {
    const gathering = new Gathering();
    gathering.answered(50, 0, 0);
    let count = 0;
    for (; gathering.delayMs(1, count * iterationMs) === 0; count++) gathering.passTurn();
    return count;
  });
  assert.deepEqual(iterations, [80, 12]);
});
