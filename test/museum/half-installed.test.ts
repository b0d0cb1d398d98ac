import assert from "node:assert/strict";
import { test } from "node:test";
import { diskFailed, unknownOutcome } from "../../src/replica/errors.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

/**
 * The disk of a member failed while the leader's snapshot took the place of its state. Until that was loaded it answered stale
 * reads from the half of it, and from then on every write with an error of no words at all, which told nobody that it was
 * refused. Found by the simulator when its clients stayed with their nodes (seed 501656 of that day).
 */
test("a member whose disk fails while the leader's state is loaded says so, and answers nothing", async () => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { segmentBytes: 64 * 1024 });
  const { late } = await cluster.leaveBehind();
  // No piece of the snapshot arrives before the test looks.
  const { loses } = cluster;
  cluster.loses = ({ type }) => type === "snapshotPiece";
  const back = await cluster.startNode(late);
  const { durable } = back;
  const { member } = durable;
  const [install, installed] = [member.install.bind(member), member.installed.bind(member)];
  let [meanwhile, isLoaded]: [string | undefined, boolean] = [undefined, false];
  member.install = () => {
    install();
    member.fail(diskFailed("EIO"), unknownOutcome("EIO"));
    meanwhile = member.trouble?.everything;
  };
  member.installed = (state) => {
    installed(state);
    isLoaded = true;
  };
  cluster.loses = loses;
  await until(() => isLoaded);
  for (const said of [
    meanwhile,
    durable.member.trouble?.everything,
    await back.client().call("SET", "a", "1"),
  ])
    assert.match(said ?? "nothing", /^-?MISCONF the disk failed while/);
  await cluster.close();
});
