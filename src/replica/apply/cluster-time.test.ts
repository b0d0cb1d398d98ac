import { strict as assert } from "node:assert";
import { test } from "node:test";
import type { Clock } from "../../platform/clock.ts";
import { SteadyTime } from "../../platform/steady-time.ts";
import { ClusterTime } from "./cluster-time.ts";

/** A machine's two fake clocks. */
class Clocks implements Clock {
  wall = 1_000_000;
  monotonic = 0;
  wallMs = (): number => this.wall;
  monotonicMs = (): number => this.monotonic;

  pass(ms: number): void {
    this.wall += ms;
    this.monotonic += ms;
  }

  after = never;
  every = never;
  nextTurn = never;
}

function never(): never {
  throw new Error("time is only read");
}

const first = { version: 1, wallAheadMs: 0 };

test("in the first engine version a leader converges on its wall clock 10% faster or slower, and never goes back", () => {
  const clocks = new Clocks();
  const time = new ClusterTime(clocks, first, true);
  assert.equal(time.estimate(), 1_000_000);
  clocks.wall += 86_400_000;
  clocks.pass(1000);
  assert.equal(time.estimate(), 1_001_100);
  clocks.wall -= 2 * 86_400_000;
  clocks.pass(1000);
  assert.equal(time.estimate(), 1_002_000);
});

test("a leader's time shows the same millisecond as its wall clock, which has no finer resolution", () => {
  const clocks = new Clocks();
  clocks.wallMs = () => Math.floor(clocks.wall);
  clocks.pass(0.9);
  const time = new ClusterTime(clocks, { version: 2, wallAheadMs: 0 }, true);
  // The leader started at an unknown point within a millisecond.
  for (let i = 0; i < 50; i++) {
    clocks.pass(0.7);
    time.estimate();
  }
  for (let i = 0; i < 5_000; i++) {
    clocks.pass(0.7);
    assert.equal(time.estimate(), Math.floor(clocks.wall));
  }
});

test("a follower adopts the leader's time, regardless of its own clocks", () => {
  const clocks = new Clocks();
  const time = new ClusterTime(clocks, first, false);
  time.adoptLeaderTime(500_000);
  clocks.wall += 86_400_000;
  assert.equal(time.estimate(), 500_000);
  clocks.pass(1100);
  assert.equal(time.estimate(), 501_100);
  // This node's monotonic clock is 10% too fast. The leader's time corrects the estimate each time.
  time.adoptLeaderTime(501_000);
  assert.equal(time.estimate(), 501_000);
  // Late and duplicate messages carry no new information.
  clocks.pass(100);
  time.adoptLeaderTime(500_500);
  assert.equal(time.estimate(), 501_100);
  time.adoptLeaderTime(400_000, 2);
  assert.equal(time.estimate(), 400_000, "the leader of a new term may have restarted");
});

test("a new leader continues from the highest estimate it knows", () => {
  const clocks = new Clocks();
  const time = new ClusterTime(clocks, first, false);
  time.adoptLeaderTime(500_000);
  clocks.pass(300);
  time.leads = true;
  time.downtimeLogged();
  assert.equal(time.estimate(), 500_300);
  clocks.pass(1000);
  assert.equal(time.estimate(), 501_400);
  time.adoptLeaderTime(900_000);
  assert.equal(time.estimate(), 501_400, "a leader ignores the time that others report");
  time.notBefore(502_000);
  assert.equal(time.estimate(), 502_000, "but what was applied has been seen");
});

/** A leader at the second engine version, whose requested entries are applied immediately. */
class Leader {
  readonly clocks = new Clocks();
  readonly engine = { version: 2, wallAheadMs: 0 };
  readonly time = new ClusterTime(this.clocks, this.engine, true);
  readonly corrections: number[] = [];
  /** How far the other voters' wall clocks are ahead of the true time, or undefined if not reported. */
  readonly others: (number | undefined)[] = [];
  #rightMs = this.clocks.wall;

  /** Advances time, with a check at each tick. */
  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) {
      this.clocks.pass(10);
      this.#rightMs += 10;
      for (const [i, aheadMs] of this.others.entries())
        if (aheadMs !== undefined) this.time.recordWallTime(`n${i}`, this.#rightMs + aheadMs);
      const wallAheadMs = this.time.correctedWallAheadMs(this.others.map((_, i) => `n${i}`));
      if (wallAheadMs === undefined) continue;
      this.engine.wallAheadMs = wallAheadMs;
      this.corrections.push(wallAheadMs);
    }
  }
}

test("a wall clock change is followed after a few seconds, and durations are unaffected", () => {
  for (const jumpMs of [3_600_000, -3_600_000]) {
    const leader = new Leader();
    leader.clocks.wall += jumpMs;
    leader.pass(2900);
    assert.deepEqual(leader.corrections, []);
    leader.pass(7100);
    assert.deepEqual(leader.corrections, [jumpMs]);
    assert.equal(leader.time.estimate(), 1_010_000);
  }
});

test("a wall clock that does not stay where it was set is not followed", () => {
  const leader = new Leader();
  for (let i = 0; i < 10; i++) {
    leader.clocks.wall += 86_400_000;
    leader.pass(2500);
    leader.clocks.wall -= 86_400_000;
    leader.pass(100);
    // The wall clock drifts away from the monotonic clock.
    for (let step = 0; step < 50; step++) {
      leader.clocks.wall += 200;
      leader.pass(100);
    }
    leader.clocks.wall -= 10_000;
    leader.pass(100);
  }
  leader.pass(10_000);
  assert.deepEqual(leader.corrections, []);
  assert.equal(leader.time.estimate(), leader.clocks.wall);
});

test("the time for which a leader was blocked does not show that a wall clock is steady", () => {
  const leader = new Leader();
  leader.clocks.wall += 60_000;
  leader.pass(100);
  leader.clocks.pass(3_300);
  leader.pass(2_500);
  assert.deepEqual(leader.corrections, []);
  leader.pass(500);
  assert.deepEqual(leader.corrections, [60_000]);
});

test("cluster time itself converges on a wall clock that is off by less than a second", () => {
  const leader = new Leader();
  leader.clocks.wall += 900;
  leader.pass(9000);
  assert.equal(leader.time.estimate(), leader.clocks.wall);
  assert.deepEqual(leader.corrections, []);
});

test("a leader whose own wall clock is wrong keeps the wall time of the majority of voters", () => {
  const hour = 3_600_000;
  for (const others of [[0, 0], [0], [0, undefined], [0, 0, hour], [0, 0, hour, undefined]]) {
    const leader = new Leader();
    leader.others.push(...others);
    leader.clocks.wall += hour;
    leader.pass(10_000);
    assert.deepEqual(leader.corrections, [], `${others}`);
    assert.equal(leader.time.estimate(), 1_010_000);
  }
});

test("wall time is corrected when most voters' clocks disagree with it, whether or not the leader's does", () => {
  const hour = 3_600_000;
  for (const [own, ...others] of [
    [hour, hour],
    [hour, hour, 0],
    [0, hour, hour],
    [-hour, hour, hour + 300],
    [hour, hour, hour, 0, 0],
  ]) {
    const leader = new Leader();
    leader.others.push(...others);
    leader.clocks.wall += own!;
    leader.pass(2_900);
    assert.deepEqual(leader.corrections, []);
    leader.pass(5_000);
    assert.equal(leader.corrections.length, 1, `${own}, ${others}`);
    assert.ok(Math.abs(leader.corrections[0]! - hour) <= 300);
  }
});

test("a leader with a wrong wall clock converges on the others' clocks, and does not overtake them", () => {
  const leader = new Leader();
  leader.others.push(200, 200);
  leader.clocks.wall += 3_600_000;
  leader.pass(10_000);
  assert.equal(leader.time.estimate(), 1_010_200);
});

test("a member's wall clock report may arrive late", () => {
  const leader = new Leader();
  leader.others.push(3_600_000, 3_600_000);
  for (let i = 0; i < 40; i++) {
    leader.others.fill(3_600_000 - (i % 2) * 400);
    leader.pass(100);
  }
  assert.deepEqual(leader.corrections, [3_600_000]);
});

/** A machine whose running clock stops while it sleeps, and the cluster time of a node on it. */
class Machine extends Clocks {
  running = 0;
  up = 500_000;
  readonly #steady = new SteadyTime({
    wallMs: () => this.wall,
    runningMs: () => this.running,
    upMs: () => this.up,
  });
  override monotonicMs = (): number => this.#steady.monotonicMs();

  override pass(ms: number): void {
    this.running += ms;
    this.sleep(ms);
  }

  sleep(ms: number): void {
    this.wall += ms;
    this.up += ms;
  }
}

test("the time that a leader's machine sleeps counts for durations, and causes no wall time correction", () => {
  const machine = new Machine();
  const time = new ClusterTime(machine, { version: 2, wallAheadMs: 0 }, true);
  machine.pass(1000);
  machine.sleep(3_600_000);
  for (let passed = 0; passed < 10_000; passed += 10) {
    machine.pass(10);
    assert.equal(time.correctedWallAheadMs([]), undefined);
  }
  assert.equal(time.estimate(), machine.wall);
});

test("a member that slept counts its sleep time until the leader reports the time", () => {
  const machine = new Machine();
  const time = new ClusterTime(machine, { version: 2, wallAheadMs: 0 }, false);
  time.adoptLeaderTime(2_000_000);
  machine.sleep(3_600_000);
  machine.pass(1);
  assert.equal(time.estimate(), 5_600_001);
  time.adoptLeaderTime(5_600_000);
  assert.equal(time.estimate(), 5_600_000);
});

test("a new leader checks its own wall clock again", () => {
  const leader = new Leader();
  leader.clocks.wall += 60_000;
  leader.pass(2500);
  leader.time.leads = false;
  leader.pass(5000);
  leader.time.leads = true;
  leader.pass(2500);
  assert.deepEqual(leader.corrections, []);
  leader.pass(1000);
  assert.deepEqual(leader.corrections, [60_000]);
});

test("a single voter measures its downtime by its wall clock", () => {
  const clocks = new Clocks();
  const time = new ClusterTime(clocks, { version: 2, wallAheadMs: 300_000 }, false);
  clocks.pass(50);
  time.resume(600_000);
  assert.equal(time.estimate(), 700_050);
  time.resume(800_000);
  assert.equal(time.estimate(), 800_000, "but never goes back");
});

for (const [movedMs, isCounted] of [
  [Number.NEGATIVE_INFINITY, true],
  [-60_000, false],
] as const)
  test(`the second leader after an outage ${isCounted ? "counts it" : "does not count it if its clock was set"}`, () => {
    const clocks = Object.assign(new Clocks(), { movedMs });
    const time = new ClusterTime(clocks, { version: 2, wallAheadMs: 0 }, false);
    time.continueFrom(clocks.wall - 100_000);
    time.adoptLeaderTime(clocks.wall - 99_500, 5);
    time.leads = true;
    time.recordWallTime("n2", clocks.wall);
    assert.equal(time.countDowntime(time.downtimeMs(["n2", "n3"])!), isCounted);
    assert.equal(time.estimate(), clocks.wall - (isCounted ? 0 : 99_500));
  });

test("a restarted leader does not slew before it has applied the engine version and the offset", () => {
  const clocks = new Clocks();
  const engine = { ...first };
  const time = new ClusterTime(clocks, engine, false);
  time.adoptLeaderTime(clocks.wall - 100);
  time.leads = true;
  clocks.pass(1000);
  time.estimate();
  Object.assign(engine, { version: 9, wallAheadMs: 100 });
  assert.equal(time.estimate() + engine.wallAheadMs, clocks.wall);
});

test("a leader's time jumps when it is advanced, and no voter's wall clock then seems wrong", () => {
  const clocks = new Clocks();
  const state = { version: 2, wallAheadMs: 0, settings: { advancedMs: 0 } };
  const time = new ClusterTime(clocks, state, true);
  for (const id of ["n2", "n3"]) time.recordWallTime(id, clocks.wall);
  for (const advancedMs of [60_000, 60_000, 90_000, ...Array(10).fill(90_000)]) {
    state.settings.advancedMs = advancedMs;
    clocks.pass(1_000);
    for (const id of ["n2", "n3"]) time.recordWallTime(id, clocks.wall);
    assert.equal(time.estimate(), clocks.wall + advancedMs);
    assert.deepEqual([time.clockOffsetMs, time.correctedWallAheadMs(["n2", "n3"])], [0, undefined]);
  }
  clocks.wall += 5_000;
  state.wallAheadMs = 2_000;
  assert.deepEqual([time.estimate(), time.clockOffsetMs], [clocks.wall + 85_000, 3_000]);
});
