import assert from "node:assert/strict";
import { test } from "node:test";
import { Wal } from "../../src/log/wal/wal.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";

/**
 * A member discarded its log for the leader's snapshot, but continued to apply entries until that was synced. If it
 * had a backlog, it crashed at the next entry. Found by the simulator (seed 7200888 of 4 s at the time).
 */
test("a member stops applying entries before it discards its log", async (context) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { segmentBytes: 64 * 1024 });
  context.after(() => cluster.close());
  const { late } = await cluster.leaveBehind();
  cluster.loses = ({ type }) => type === "snapshotPiece";
  const { member } = (await cluster.startNode(late)).durable;
  const reset = context.mock.method(Wal.prototype, "reset");
  const install = member.install.bind(member);
  let resetsBefore: number | undefined;
  member.install = () => {
    resetsBefore ??= reset.mock.callCount();
    install();
  };
  cluster.loses = () => false;
  await cluster.settled();
  assert.deepEqual([resetsBefore, reset.mock.callCount()], [0, 1]);
});
