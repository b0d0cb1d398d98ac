import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { encodeMemberMetadata } from "../peers/member-metadata.ts";
import { MembershipManager, type MembershipParts, type Removal } from "./membership.ts";

const other = { id: "n1.1", isVoter: true, about: "" };
const [own, replacement] = ["a", "b"].map((digit) => ({
  id: "n2",
  isVoter: true,
  about: encodeMemberMetadata({ peer: "n2:1", client: "n2:2", incarnation: digit.repeat(16) }),
}));

/** Returns how the leaderless n2, which has applied `members` at index 5, stops after a node of its group has answered. */
async function removalAfter(answer: object, members = [own, other]): Promise<Removal | undefined> {
  let result: Removal | undefined;
  new MembershipManager({
    clock: { every: (_: number, check: () => void) => queueMicrotask(check) },
    directory: { identity: { nodeId: "n2", incarnation: "a".repeat(16) } },
    member: { status: { configuration: { members } }, placed: { index: 5, configuration: { members } } },
    network: { addressOf: () => "n1:17001", ask: async () => ({ from: {}, answer }) },
    removed(_: string, removal: Removal) {
      result = removal;
    },
  } as unknown as MembershipParts);
  await nextTurn();
  return result;
}

test("a node that founds a shard between handshake and reply does not report a removal", async () => {
  assert.equal(await removalAfter({ members: [other], membersIndex: 9 }), "confirmed");
  assert.equal(await removalAfter({ members: [other], membersIndex: 9, group: 1 }), undefined);
});

test("only another member's current membership without the node's ID confirms a removal", async () => {
  assert.equal(await removalAfter({ members: [own, other], membersIndex: 9 }), undefined);
  assert.equal(await removalAfter({ members: [other], membersIndex: 5 }), undefined);
  assert.equal(await removalAfter({ members: [replacement, other], membersIndex: 9 }), "unconfirmed");
  assert.equal(await removalAfter({ members: [other], membersIndex: 4 }, [other]), "unconfirmed");
  assert.equal(await removalAfter({ members: [other], membersIndex: 5 }, [other]), "confirmed");
});
