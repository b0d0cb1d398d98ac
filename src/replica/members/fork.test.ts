import assert from "node:assert/strict";
import { test } from "node:test";
import type { Engine } from "../../engine/engine.ts";
import type { Identity } from "../../log/directory/identity.ts";
import { encodeMemberMetadata } from "../../peers/member-metadata.ts";
import { type Fork, isAboutToFork, takeFork } from "./fork.ts";

const [ticket, incarnation] = [7, "0123456789abcdef"];
const addresses = { peer: "127.0.0.1:1", client: "127.0.0.1:2" };
const members = [
  { id: "n1", isVoter: true, about: "" },
  { id: "n2", isVoter: false, about: encodeMemberMetadata({ ...addresses, incarnation, split: ticket }) },
];

test("only a founder with the same data directory forks, and only once", () => {
  const split = { ticket, shard: 1, founders: members };
  const forkOf = (identity: Partial<Identity>): Fork | undefined =>
    takeFork(
      { shard: { takeFrozen: () => split } } as unknown as Engine,
      { nodeId: "n2", incarnation, ...identity } as Identity,
    );
  assert.deepEqual(forkOf({}), split);
  for (const other of [
    { nodeId: "n1" },
    { nodeId: "n3" },
    { incarnation: "f".repeat(16) },
    { group: ticket },
  ])
    assert.equal(forkOf(other), undefined);
});

test("only the learners of the prepared split are about to fork", () => {
  const forking = (split?: { ticket: number }): string[] =>
    ["n1", "n2", "n3"].filter((id) =>
      isAboutToFork({ shard: { ownership: { split } } } as Engine, { members }, id),
    );
  assert.deepEqual([forking({ ticket }), forking({ ticket: ticket + 1 }), forking()], [["n2"], [], []]);
});
