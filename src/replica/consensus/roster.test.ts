import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../../test/support/raft/cluster.ts";
import type { Peers } from "../../peers/contract.ts";
import type { Config } from "../../raft/config.ts";
import { Roster } from "./roster.ts";

test("the silence of a replaced leader is not a stall, but its later silence as a follower is", () => {
  const cluster = new Cluster({ voters: 3 });
  const node = cluster.node("n2");
  const roster = new Roster(node, { id: "n2" } as Config, {} as Peers, 0);
  const stallOf = (id: string, atMs: number): number => {
    roster.nowMs = atMs;
    return roster.recordContact(id);
  };
  cluster.elect("n1");
  cluster.run(4);
  roster.statusChanged({ ...node.status(), divergedAt: undefined });
  assert.deepEqual([stallOf("n1", 0), stallOf("n1", 300)], [0, 300]);

  cluster.isolate("n1");
  cluster.act("n3", (follower) => follower.reportRefused("n1"));
  cluster.elect("n2");
  roster.nowMs = 1_000;
  roster.statusChanged({ ...node.status(), divergedAt: undefined });
  assert.deepEqual([stallOf("n3", 1_400), stallOf("n1", 1_800), stallOf("n1", 2_300)], [400, 0, 500]);
});
