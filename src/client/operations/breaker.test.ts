import assert from "node:assert/strict";
import { test } from "node:test";
import { Breaker } from "./breaker.ts";

test("each failure doubles the backoff up to a limit; one probe goes first, and a success ends the backoff", () => {
  const breaker = new Breaker(() => 0.5);
  assert.ok(breaker.tryAcquire(0) && breaker.isClosed);
  let nowMs = 0;
  const rests: number[] = [];
  for (let failure = 0; failure < 10; failure++) {
    breaker.failed(nowMs);
    assert.ok(!breaker.isClosed && breaker.isBackingOff(nowMs) && !breaker.tryAcquire(nowMs));
    const sinceMs = nowMs;
    while (breaker.isBackingOff(nowMs)) nowMs++;
    rests.push(nowMs - sinceMs);
    assert.ok(breaker.tryAcquire(nowMs), "the first one tries");
    assert.ok(!breaker.tryAcquire(nowMs), "and nobody beside it");
  }
  assert.deepEqual(rests, [50, 100, 200, 400, 800, 1_600, 3_200, 4_000, 4_000, 4_000]);
  breaker.succeeded();
  assert.ok(breaker.isClosed && breaker.tryAcquire(nowMs) && breaker.tryAcquire(nowMs));
});

test("clients that lost a node at the same time do not retry at the same time", () => {
  const rests = [0, 0.25, 0.99].map((chance) => {
    const breaker = new Breaker(() => chance);
    breaker.failed(0);
    let nowMs = 0;
    while (breaker.isBackingOff(nowMs)) nowMs++;
    return nowMs;
  });
  assert.deepEqual(rests, [25, 38, 75]);
});
