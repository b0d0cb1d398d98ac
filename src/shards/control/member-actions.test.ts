import assert from "node:assert/strict";
import { test } from "node:test";
import type { MoveProgress, MoveRequest } from "../../peers/actions/operations.ts";
import type { ShardParts } from "../parts.ts";
import { addMemberActions } from "./member-actions.ts";

/** Rolls back the move of a voter from "old" to "new". Resolves with the leader's changes, and then the phase. */
async function undo(
  isVoterById: Record<string, boolean>,
  request: Partial<MoveRequest> = {},
  epochAtCommit = 0,
): Promise<string[]> {
  const changes: string[] = [];
  const actions = new Map<string, (request: MoveRequest) => Promise<MoveProgress>>();
  const own = {
    epoch: 0,
    info: { members: Object.entries(isVoterById).map(([id, isVoter]) => ({ id, isVoter })) },
    change() {
      changes.push("commit");
      own.epoch = epochAtCommit;
    },
  };
  const changeMembers = (change: object): number => changes.push(Object.values(change).join(" "));
  addMemberActions({
    own,
    requests: { onAction() {}, onLeaderAction: actions.set.bind(actions) },
    server: { replica: { administration: { changeMembers } } },
  } as unknown as ShardParts);
  const { phase } = await actions.get("move-member")!({ add: "new", remove: "old", undo: true, ...request });
  return [...changes, phase];
}

test("the rollback of a move removes only its learner, and is reported once it is committed", async () => {
  assert.deepEqual(await undo({ old: true }), ["commit", "undone"]);
  assert.deepEqual(await undo({ old: true, new: false }), ["remove new", "undone"]);
  assert.deepEqual(await undo({ old: true, new: false }, { keepsLearner: true }), ["commit", "undone"]);
  assert.deepEqual(await undo({ old: true, new: true }), ["commit", "undone"]);
  assert.deepEqual(await undo({ new: true }), ["commit", "moved"]);
  await assert.rejects(undo({ old: true }, {}, 1), { code: "CLUSTERDOWN" });
});
