import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { LagHistory } from "./lag.ts";

/** A log that grows by a 100-byte entry every 10 ms, and is sampled at the same rate. */
function grown(entries: number): LagHistory {
  const history = new LagHistory();
  for (let i = 0; i <= entries; i++) history.sample(i * 10, i, i * 100);
  return history;
}

test("a member with the whole log does not lag", () => {
  assert.deepEqual(grown(50).lagAt(50, 50, 500), { entries: 0, bytes: 0, ms: 0 });
  assert.deepEqual(new LagHistory().lagAt(7, 7, 0), { entries: 0, bytes: 0, ms: 0 });
});

test("lag is counted in entries, bytes and ms, from the first entry that is missing", () => {
  // Entry 41 came between 400 and 410 ms.
  assert.deepEqual(grown(50).lagAt(40, 50, 500), { entries: 10, bytes: 1000, ms: 100 });
});

test("a lag is not older than the missing entries, though the log has not grown since", () => {
  const history = grown(50);
  for (let ms = 510; ms < 90_000; ms += 10) history.sample(ms, 50, 5000);
  history.sample(90_000, 51, 5100);
  assert.deepEqual(history.lagAt(50, 51, 90_020), { entries: 1, bytes: 100, ms: 30 });
});

test("entries added since the last sample count no bytes yet, and are no older than that sample", () => {
  assert.deepEqual(grown(50).lagAt(50, 53, 504), { entries: 3, bytes: 0, ms: 4 });
});

test("entries between two samples all count equally", () => {
  const history = new LagHistory();
  history.sample(0, 0, 0);
  history.sample(10, 10, 2000);
  assert.deepEqual(history.lagAt(5, 10, 15), { entries: 5, bytes: 1000, ms: 15 });
});

test("a long history is kept in a bounded number of marks, less precise with age but never too low", () => {
  const count = limits.lagMarks * 40;
  const history = grown(count);
  const nowMs = count * 10;
  for (let index = 0; index < count; index += 7) {
    const { ms, bytes } = history.lagAt(index, count, nowMs);
    const exactMs = nowMs - index * 10;
    assert.ok(ms >= exactMs && ms <= exactMs * 1.07 + 10, `${ms} for ${exactMs}`);
    assert.equal(bytes, (count - index) * 100);
  }
});

test("truncated entries are forgotten", () => {
  const history = grown(50);
  history.sample(510, 45, 5000);
  history.sample(520, 46, 5100);
  assert.deepEqual(history.lagAt(45, 46, 530), { entries: 1, bytes: 600, ms: 20 });
  const recreated = grown(50);
  recreated.sample(510, 0, 5000);
  assert.deepEqual(recreated.lagAt(0, 0, 520), { entries: 0, bytes: 0, ms: 0 });
});
