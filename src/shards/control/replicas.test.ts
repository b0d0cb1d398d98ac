import assert from "node:assert/strict";
import { test } from "node:test";
import type { MachineReport } from "../../peers/actions/machines.ts";
import { encodeMemberMetadata } from "../../peers/member-metadata.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";
import { partialReplicas, replicaMachines } from "./replicas.ts";
import type { ControlState } from "./state.ts";

/** Returns the replicas that are missing from two shards. The machines "n1" and "m" have supervisors. */
function missingWith(learners: string, state: object = {}): string {
  const ids = ["n1", "n1.1", ...learners.split(" ")];
  const map = [0, 1].map((shard) => ({
    shard,
    members: ids
      .filter((id) => id.endsWith(".1") === (shard === 1))
      .map((id) => ({ id, isVoter: id.startsWith("n1") })),
  })) as unknown as ShardInfo[];
  const about = encodeMemberMetadata({ peer: "a:1", client: "a:2", incarnation: "", wantsVote: true });
  const status = { configuration: { members: [{ id: "joiner", about }] } };
  const parts = { directory: { map }, server: { replica: { status } } } as unknown as ShardParts;
  const get = (id: string) => (["n1", "m"].includes(id) ? ({ id } as MachineReport) : undefined);
  return partialReplicas(map, replicaMachines(parts, { get }, state as ControlState))
    .flatMap(({ missing }) => missing.map(({ id }) => id))
    .join(" ");
}

test("each machine with a read replica needs one of every shard", () => {
  assert.equal(missingWith("s1 s1.1"), "");
  assert.equal(missingWith("s1 s1.1 s2"), "s2.1");
  assert.equal(missingWith("s1 s2.1"), "s1.1 s2");
  assert.equal(missingWith("m"), "m.1");
});

test("a learner that is joining, or that the controller has added, is not a read replica", () => {
  const move = { shard: 0, to: "m" };
  assert.equal(missingWith("joiner"), "");
  assert.equal(missingWith("m.1"), "");
  assert.equal(missingWith("m", { standbys: ["m"] }), "");
  assert.equal(missingWith("m", { undone: [move] }), "");
  assert.equal(missingWith("m", { operation: { kind: "rebalance", state: "running", move } }), "");
  assert.equal(missingWith("s1", { undone: [{ shard: 0, to: "s1" }] }), "s1.1");
});
