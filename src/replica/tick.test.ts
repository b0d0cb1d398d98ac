import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../engine/engine.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import { call } from "./caller.ts";
import { MemoryReplica } from "./memory.ts";
import { needsTimeEntry, sleepMsMax, tickMs } from "./tick.ts";

/** A manual clock that counts how often its timers fire. */
class CountingClock implements Clock {
  wakeups = 0;
  #nowMs = 1_700_000_000_000;
  readonly #timers = new Set<{ dueMs: number; intervalMs: number | undefined; task: () => void }>();

  wallMs(): number {
    return this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, task: () => void): Timer {
    return this.#add(delayMs, undefined, task);
  }

  every(intervalMs: number, task: () => void): Timer {
    return this.#add(intervalMs, intervalMs, task);
  }

  nextTurn(task: () => void): void {
    this.after(1, task);
  }

  /** Advances the time, and returns the number of wakeups meanwhile. */
  run(ms: number): number {
    this.wakeups = 0;
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      this.#nowMs++;
      for (const timer of this.#timers) {
        if (timer.dueMs > this.#nowMs) continue;
        if (timer.intervalMs === undefined) this.#timers.delete(timer);
        else timer.dueMs += timer.intervalMs;
        this.wakeups++;
        timer.task();
      }
    }
    return this.wakeups;
  }

  #add(delayMs: number, intervalMs: number | undefined, task: () => void): Timer {
    const timer = { dueMs: this.#nowMs + delayMs, intervalMs, task };
    this.#timers.add(timer);
    return { cancel: () => this.#timers.delete(timer) };
  }
}

function startIdle() {
  const clock = new CountingClock();
  const engine = new Engine([1, 2]);
  const replica = new MemoryReplica(engine, clock);
  clock.run(1_000);
  return { clock, engine, replica };
}

test("an idle node wakes up rarely, does not take that for a pause, and has no timer once closed", async () => {
  const { clock, replica } = startIdle();
  assert.equal(clock.run(10_000), 10_000 / sleepMsMax);
  assert.equal(replica.pauses.recentMs, 0);
  await replica.close();
  assert.equal(clock.run(1_000), 0);
});

test("an idle node ticks on one periodic timer, which can share its wakeups with other timers", (t) => {
  const { clock } = startIdle();
  const timers = [t.mock.method(clock, "after"), t.mock.method(clock, "every")];
  clock.run(1_000);
  for (const { mock } of timers) assert.equal(mock.callCount(), 0);
});

for (const ttlMs of [15, 5_037]) {
  test(`an idle node removes a key with a TTL of ${ttlMs} ms within a tick`, async () => {
    const { clock, engine, replica } = startIdle();
    await call(replica, ["SET", "k", "v", "PX", ttlMs]);
    clock.run(ttlMs - 1);
    assert.equal(engine.expiry.keys, 0);
    clock.run(tickMs + 1);
    assert.equal(engine.expiry.keys, 1);
    clock.run(1_000);
    assert.equal(clock.run(1_000), 1_000 / sleepMsMax);
  });
}

test("a recent entry replaces a time entry, unless it has left expired keys", async () => {
  const clock = new CountingClock();
  const engine = new Engine([1, 2]);
  const replica = new MemoryReplica(engine, clock);
  const startMs = clock.wallMs();
  for (const key of ["a", "b"]) await call(replica, ["SET", key, "1", "PX", "100"]);
  assert.equal(needsTimeEntry(engine, startMs + 99), false);
  assert.equal(needsTimeEntry(engine, startMs + 101), true);
  engine.advance(startMs + 95, 1);
  assert.equal(needsTimeEntry(engine, startMs + 101), false);
  assert.equal(needsTimeEntry(engine, startMs + 95 + tickMs - 1), true);
  engine.advance(startMs + 101, 1);
  assert.equal(needsTimeEntry(engine, startMs + 102), true);
  await replica.close();
});
