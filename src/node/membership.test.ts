import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Hello } from "../peers/hello.ts";
import { decodeMemberMetadata, encodeMemberMetadata } from "../peers/member-metadata.ts";
import { systemClock } from "../platform/clock.ts";
import { silentLogger } from "../platform/logger.ts";
import type { Change } from "../raft/configuration.ts";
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
  assert.equal(await removalAfter({ members: [{ ...own, about: "" }, other], membersIndex: 9 }), undefined);
  assert.equal(await removalAfter({ members: [other], membersIndex: 5 }), undefined);
  assert.equal(await removalAfter({ members: [replacement, other], membersIndex: 9 }), "unconfirmed");
  assert.equal(await removalAfter({ members: [other], membersIndex: 4 }, [other]), "unconfirmed");
  assert.equal(await removalAfter({ members: [other], membersIndex: 5 }, [other]), "confirmed");
});

const leaderAbout = { peer: "n1:1", client: "n1:2", incarnation: "c".repeat(16), etcdId: "1".repeat(16) };
const joiner = { peer: "n2:1", client: "n2:2", incarnation: "b".repeat(16) };

/** Returns the manager of the leader n1, whose only other member is `n2`, and the changes that it has made. */
function lead(n2: { readonly isVoter: boolean; readonly about: string }, isCommitted = true, moved?: object) {
  const members = [
    { id: "n1", isVoter: true, about: encodeMemberMetadata(leaderAbout) },
    { ...n2, id: "n2" },
  ];
  const changes: unknown[] = [];
  const manager = new MembershipManager({
    clock: { ...systemClock, every: (_: number, check: () => void) => moved && queueMicrotask(check) },
    directory: { identity: { nodeId: "n1", incarnation: leaderAbout.incarnation } },
    logger: silentLogger,
    member: {
      ...{ engineVersion: 1, persistence: {}, placed: { index: 5, configuration: { members } } },
      status: { leaderId: "n1", configuration: { members } },
      async changeMembers({ type, id, about = "" }: Change & { about?: string }) {
        changes.push([type, id, decodeMemberMetadata(about)]);
        if (isCommitted) members[1]!.about = about;
      },
    },
    network: { self: { peer: "n1:1", client: "n1:2" }, isUp: () => false, movedTo: () => moved },
  } as unknown as MembershipParts);
  const join = (about: object) =>
    manager.answer({ type: "join", about }, { id: "n2", engineVersion: 1, ...joiner } as Hello);
  return { manager, changes, join };
}

test("a node joins only with its own description, and only once that is committed", async () => {
  const { manager, changes, join } = lead(own!, false);
  assert.equal(manager.ownPeer, "n1:1");
  for (const about of [{ incarnation: joiner.incarnation }, { ...joiner, incarnation: "a".repeat(16) }])
    await assert.rejects(join(about), /does not describe the node/);
  assert.deepEqual(changes, []);
  await assert.rejects(join(joiner), /has not confirmed the join of n2/);
});

test("a voter with a new data directory is demoted until it has caught up", async () => {
  const { changes, join } = lead(own!);
  assert.equal((await join(joiner)).joinedAt, 5);
  assert.deepEqual(changes, [["demote", "n2", { ...joiner, wantsVote: true }]]);
});

test("a registered node becomes a voter only if both it and its registration ask for that", async () => {
  for (const registered of [{}, { wantsVote: true as const }])
    for (const requested of [{}, { wantsVote: true }]) {
      const about = encodeMemberMetadata({ ...joiner, incarnation: "", ...registered });
      const { changes, join } = lead({ isVoter: false, about });
      await join({ ...joiner, ...requested });
      assert.deepEqual(changes, [["describe", "n2", { ...joiner, ...(registered.wantsVote && requested) }]]);
    }
});

test("the leader records the new addresses of a member, and forgets those that it no longer has", async () => {
  const moved = { peer: "new:1", client: "new:2" };
  const { changes } = lead(
    { isVoter: true, about: encodeMemberMetadata({ ...joiner, http: "n2:3" }) },
    true,
    moved,
  );
  await nextTurn();
  assert.deepEqual(changes, [["describe", "n2", { ...joiner, ...moved }]]);
});
