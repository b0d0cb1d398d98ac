import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/log/harness.ts";
import { busyScoreMin, CommitNotices, noticeDelayMs } from "./commit-notices.ts";

/** A leader that appends and commits one entry at a time. */
class Leader {
  readonly clock = new HandClock();
  readonly notices = new CommitNotices(this.clock, () => this.dueCalls++);
  dueCalls = 0;
  index = 0;

  /** Appends and commits an entry after `gapMs`. Returns whether the notice to n2 is deferred. */
  write(gapMs: number, hasSeveralClients = true): boolean {
    this.clock.move(gapMs);
    this.notices.sealed(hasSeveralClients);
    this.notices.appended();
    this.index++;
    return this.defers("n2");
  }

  defers(id: string): boolean {
    return this.notices.defers(id, this.index - 1, this.index);
  }

  static busy(): Leader {
    const leader = new Leader();
    for (let i = 0; i < 2 * busyScoreMin; i++) leader.write(1);
    return leader;
  }
}

test("occasional writes, a lone client's writes and short bursts are announced immediately", () => {
  const leader = new Leader();
  for (let i = 0; i < 100; i++) assert.equal(leader.write(noticeDelayMs + 1), false);
  for (let i = 0; i < 100; i++) assert.equal(leader.write(1, false), false);
  for (let i = 1; i < busyScoreMin; i++) assert.equal(leader.write(1), false);
  assert.equal(leader.write(1), true);
});

test("a lone client's steady writes are announced later only to members without observers", () => {
  const leader = new Leader();
  leader.notices.setObservers("n2", false);
  for (let i = 0; i < 100; i++) assert.equal(leader.write(noticeDelayMs + 1, false), false);
  for (let i = 1; i < busyScoreMin; i++) assert.equal(leader.write(1, false), false);
  assert.deepEqual([leader.write(1, false), leader.defers("n3")], [true, false]);
  leader.notices.setObservers("n2", true);
  assert.equal(leader.defers("n2"), false);
  leader.notices.setObservers("n2", false);
  assert.deepEqual([leader.write(1, false), leader.write(1_000, false)], [true, false]);
});

test("a deferred notice becomes due if no entry follows", () => {
  const leader = Leader.busy();
  leader.clock.move(noticeDelayMs - 1);
  assert.deepEqual([leader.dueCalls, leader.defers("n2")], [0, true]);
  leader.clock.move(1);
  assert.deepEqual([leader.dueCalls, leader.defers("n2"), leader.defers("n3")], [1, false, false]);
});

test("a leader that stops sends its deferred notices once", () => {
  const leader = Leader.busy();
  leader.notices.flush();
  leader.notices.flush();
  leader.clock.move(noticeDelayMs);
  assert.deepEqual([leader.dueCalls, leader.defers("n2")], [1, false]);
});

test("a short stall does not end the deferral, but a quiet period or a new term does", () => {
  assert.equal(Leader.busy().write(2 * noticeDelayMs), true);
  assert.equal(Leader.busy().write(1_000), false);
  const leader = Leader.busy();
  leader.notices.reset();
  assert.equal(leader.write(1), false);
});

test("a member is told immediately of the commits that it waits for, and of no others", () => {
  const leader = Leader.busy();
  leader.notices.awaits("n2", leader.index + 2);
  leader.notices.awaits("n2", leader.index + 3);
  assert.deepEqual([leader.write(1), leader.write(1), leader.defers("n3")], [true, false, true]);
  assert.deepEqual([leader.write(1), leader.write(1)], [false, true]);
});
