import assert from "node:assert/strict";
import { test } from "node:test";
import { diskFailed, unknownOutcome } from "../../src/replica/errors.ts";
import { MemberRunner } from "../../src/replica/member-runner.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

/**
 * A member's disk failed while the leader's snapshot was replacing its state. Until the load finished, it
 * served stale reads from partial state. After that it answered every write with an empty error, which did
 * not say that the write was refused. Found by the simulator when its clients stayed with their nodes (seed
 * 501656 at the time).
 */
test("a member whose disk fails while loading the leader's snapshot reports that, and serves nothing", async (context) => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"], { segmentBytes: 64 * 1024 });
  const { late } = await cluster.leaveBehind();
  // No chunk of the snapshot arrives before the test checks.
  const { loses } = cluster;
  cluster.loses = ({ type }) => type === "snapshotPiece";
  const back = await cluster.startNode(late);
  const { durable } = back;
  const { member } = durable;
  const [{ install }, installed] = [MemberRunner.prototype, member.installed.bind(member)];
  let [meanwhile, isLoaded]: [string | undefined, boolean] = [undefined, false];
  context.mock.method(
    MemberRunner.prototype,
    "install",
    function (this: MemberRunner, ...args: Parameters<typeof install>) {
      const loaded = install.apply(this, args);
      member.fail(diskFailed("EIO"), unknownOutcome("EIO"));
      meanwhile = member.unavailability?.everything;
      return loaded;
    },
  );
  member.installed = (state) => {
    installed(state);
    isLoaded = true;
  };
  cluster.loses = loses;
  await until(() => isLoaded);
  for (const said of [
    meanwhile,
    durable.member.unavailability?.everything,
    await back.client().call("SET", "a", "1"),
  ])
    assert.match(said ?? "nothing", /^-?MISCONF the disk failed while/);
});
