import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MembershipManager, type MembershipParts } from "./membership.ts";

/** Whether the leaderless n2 stops when a node that was in its group at the handshake reports members without it. */
async function stopsAfterReplyOf(group: number | undefined): Promise<boolean> {
  const members = ["n2", "n1.1"].map((id) => ({ id, isVoter: true, about: "" }));
  const answer = { group, members: members.slice(1), membersIndex: 9 };
  let hasStopped = false;
  new MembershipManager({
    clock: { every: (_: number, check: () => void) => queueMicrotask(check) },
    directory: { identity: { nodeId: "n2" } },
    member: { status: { configuration: { members } }, placed: { index: 5, configuration: { members } } },
    network: { addressOf: () => "n1:17001", ask: async () => ({ from: {}, answer }) },
    removed() {
      hasStopped = true;
    },
  } as unknown as MembershipParts);
  await nextTurn();
  return hasStopped;
}

test("a node that founds a shard between handshake and reply does not report a removal", async () => {
  assert.equal(await stopsAfterReplyOf(undefined), true);
  assert.equal(await stopsAfterReplyOf(1), false);
});
