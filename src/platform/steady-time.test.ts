import { strict as assert } from "node:assert";
import { test } from "node:test";
import { systemClock } from "./clock.ts";
import { SteadyTime } from "./steady-time.ts";

/** A machine's fake clocks. The machine booted 100 s ago, and reports its uptime in whole seconds. */
class Machine {
  wall = 1_000_000_000;
  running = 5_000;
  up = 100_000;
  /** How many times the uptime was queried. */
  looks = 0;
  readonly time: SteadyTime = new SteadyTime({
    wallMs: () => this.wall,
    runningMs: () => this.running,
    upMs: () => {
      this.looks++;
      return Math.floor(this.up / 1000) * 1000;
    },
  });

  pass(ms: number): void {
    this.running += ms;
    this.sleep(ms);
  }

  sleep(ms: number): void {
    this.wall += ms;
    this.up += ms;
  }
}

test("monotonic time advances while the machine sleeps", () => {
  const machine = new Machine();
  machine.pass(1234);
  assert.equal(machine.time.monotonicMs(), 6234);
  machine.sleep(3_600_000);
  machine.pass(1);
  const afterMs = machine.time.monotonicMs();
  assert.ok(Math.abs(afterMs - 3_606_235) <= 1000, `${afterMs}`);
  machine.pass(10_000);
  assert.equal(machine.time.monotonicMs(), afterMs + 10_000);
  assert.equal(machine.time.movedMs(), afterMs);
});

test("setting the wall clock changes nothing, but is detected", () => {
  const machine = new Machine();
  for (const jumpMs of [86_400_000, -2 * 86_400_000, 150]) {
    machine.pass(700);
    assert.equal(machine.time.monotonicMs(), machine.running);
    machine.wall += jumpMs;
    assert.equal(machine.time.movedMs(), machine.running, "at once");
    assert.equal(machine.time.monotonicMs(), machine.running);
  }
});

test("a sleep is detected immediately even if the wall clock has not advanced", () => {
  const machine = new Machine();
  machine.up += 4_000;
  machine.running += 1;
  assert.equal(machine.time.monotonicMs(), 9_000);
});

test("the slow clock is queried only when the wall clock has moved", () => {
  const machine = new Machine();
  for (let i = 0; i < 1000; i++) {
    machine.pass(50);
    machine.time.monotonicMs();
  }
  assert.equal(machine.looks, 1);
  assert.equal(machine.time.movedMs(), Number.NEGATIVE_INFINITY);
});

test("a system that does not report its uptime is assumed not to have slept", () => {
  let wall = 0;
  const time = new SteadyTime({ wallMs: () => wall, runningMs: () => 7, upMs: () => Number.NaN });
  wall = 9_000;
  assert.equal(time.movedMs(), 7);
  assert.equal(time.monotonicMs(), 7);
});

test("the system's monotonic clock advances", () => {
  const first = systemClock.monotonicMs();
  assert.ok(systemClock.monotonicMs() >= first);
});
