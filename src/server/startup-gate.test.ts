import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryReplica } from "../../test/support/server/virtual-node.ts";
import { VirtualTime } from "../../test/support/virtual-time.ts";
import { limits } from "../base/limits.ts";
import { sleep } from "../platform/clock.ts";
import type { Unavailability } from "../replica/contract.ts";
import { diskFull, loading } from "../replica/errors.ts";
import type { Settings } from "../settings/settings.ts";
import { StartupGate } from "./startup-gate.ts";

interface Member {
  unavailability?: Unavailability | undefined;
  leaderlessMs?: number | undefined;
  isCaughtUp?: boolean;
}

/** A gate at a member whose state `isOpenAfter` changes. Tasks time out after 100 ms. */
function start(clock: VirtualTime, initial: Member) {
  const barrier = (_: unknown, done: (error: string) => void): void =>
    done(member.isCaughtUp ? "" : "CLUSTERDOWN");
  const replica = Object.assign(memoryReplica(clock), { persistence: {}, barrier }, initial);
  const member: Member = replica;
  const gate = new StartupGate({
    access: { early: { lacksUsers: false } },
    replica,
    clock,
    settings: { writeTimeoutMs: 100 } as Settings,
  });
  clock.every(10, () => gate.poll());
  const isOpenAfter = async (changes: Member): Promise<boolean> => {
    Object.assign(member, changes);
    gate.closeForLateLeader();
    await sleep(clock, 30);
    return gate.isOpen;
  };
  return { gate, member, isOpenAfter };
}

test("the gate opens without a leader after a wait, and closes until the member has caught up with a late one", async () => {
  using time = new VirtualTime();
  const { gate, isOpenAfter } = start(time, {
    unavailability: loading,
    leaderlessMs: limits.startLeaderWaitMs,
  });
  assert.equal(await isOpenAfter({}), false);
  assert.equal(
    await isOpenAfter({ unavailability: undefined, leaderlessMs: limits.startLeaderWaitMs - 1 }),
    false,
  );
  assert.equal(await isOpenAfter({ leaderlessMs: limits.startLeaderWaitMs }), true);
  gate.closeForLateLeader();
  assert.equal(gate.isOpen, true);
  assert.equal(await isOpenAfter({ leaderlessMs: undefined }), false);
  assert.equal(await isOpenAfter({ isCaughtUp: true }), true);
  assert.equal(await isOpenAfter({ isCaughtUp: false }), true);
  assert.equal(await isOpenAfter({ unavailability: loading }), false);
});

test("the gate opens at a member whose disk is full, and at a node without a log", async () => {
  using clock = new VirtualTime();
  const { isOpenAfter } = start(clock, {});
  assert.deepEqual([await isOpenAfter({}), await isOpenAfter({ unavailability: diskFull })], [false, true]);
  const gate = new StartupGate({
    access: { early: { lacksUsers: false } },
    replica: memoryReplica(clock),
    clock,
    settings: {} as Settings,
  });
  gate.closeForLateLeader();
  assert.equal(gate.isOpen, true);
});

for (const [reason, endMs, changes] of [
  ["the time for catching up has passed since the load", 1_200, {}],
  ["the gate opens", 1_050, { isCaughtUp: true }],
  ["the client has left", 1_100, undefined],
] as const)
  test(`a request outlasts a long load, and then waits until ${reason}`, async () => {
    using time = new VirtualTime();
    const { gate, member } = start(time, { unavailability: loading });
    let isWanted = true;
    time.after(1_015, () => Object.assign(member, { unavailability: undefined }));
    time.after(1_045, () => {
      Object.assign(member, changes);
      isWanted = changes !== undefined;
    });
    await gate.outlastLoading(200, () => isWanted);
    assert.equal(time.monotonicMs(), endMs);
  });
