import assert from "node:assert/strict";
import { test } from "node:test";
import { Pauses } from "./pauses.ts";

function setUp() {
  let nowMs = 0;
  const pauses = new Pauses({
    clock: { monotonicMs: () => nowMs },
    toleranceMs: 50,
    commandMsMax: () => 30_000,
  });
  const block = (ms: number): void => {
    nowMs += ms;
  };
  const run = (ms: number): void => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) {
      block(10);
      pauses.awakeMs();
    }
  };
  return { pauses, block, run };
}

test("a blocked event loop counts as the tolerance, however long it was blocked", () => {
  const { pauses, block, run } = setUp();
  run(1_000);
  assert.equal(pauses.awakeMs(), 1_000);
  block(60_000);
  assert.equal(pauses.awakeMs(), 1_050);
});

test("a timeout is extended by the pauses within it, and by no earlier one", () => {
  const { pauses, block, run } = setUp();
  block(2_050);
  pauses.awakeMs();
  run(1_000);
  block(7_050);
  assert.equal(pauses.extend(500), 7_500);
  assert.equal(pauses.extend(5_000), 14_000);
  run(5_010);
  assert.equal(pauses.extend(5_000), 5_000);
});

test("overlapping pauses count once, and waiting does not stop Raft's clock", () => {
  const { pauses, block, run } = setUp();
  for (let i = 0; i < 10; i++) {
    run(50);
    pauses.waited(100);
  }
  assert.equal(pauses.awakeMs(), 500);
  assert.equal(pauses.extend(100), 650);
  block(1_050);
  pauses.waited(2_000);
  assert.equal(pauses.extend(100), 2_100);
});

test("only long pauses are counted and compensated, each part once", () => {
  const { pauses, block, run } = setUp();
  block(200);
  run(100);
  assert.deepEqual([pauses.longCount, pauses.uncompensatedMs()], [0, 0]);
  block(1_050);
  assert.equal(pauses.uncompensatedMs(), 1_000);
  pauses.compensated(1_000);
  run(300);
  pauses.waited(400);
  assert.deepEqual([pauses.longCount, pauses.longMs, pauses.uncompensatedMs()], [1, 1_300, 300]);
});

test("no series of pauses suspends a timeout forever", () => {
  const { pauses, block } = setUp();
  block(3_600_000);
  assert.equal(pauses.extend(5_000), 125_000);
});

test("a series of short blocks, as during a catch-up, extends a timeout by only four of them", () => {
  const { pauses, block } = setUp();
  for (let i = 0; i < 200; i++) {
    block(450);
    pauses.awakeMs();
  }
  assert.equal(pauses.extend(5_000), 6_600);
});

test("an announced sleep is no pause, but a block that follows it or cuts it short is", () => {
  const { pauses, block } = setUp();
  pauses.sleep(100);
  block(120);
  assert.equal(pauses.awakeMs(), 120);
  pauses.sleep(100);
  block(100 + 1_050);
  assert.equal(pauses.recentMs, 1_000);
  pauses.sleep(100);
  block(30);
  pauses.sleep(0);
  block(550);
  assert.equal(pauses.recentMs, 1_500);
});
