import { strict as assert } from "node:assert";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Change } from "../../src/engine/state/changes.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

test("listeners are notified once when the leader's snapshot replaces the data, and then of later changes", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"], { segmentBytes: 64 * 1024 });
  const { leader, late } = await cluster.leaveBehind();
  const installed = leader.engine.revision;
  cluster.loses = ({ to }) => to === late;
  const { engine } = await cluster.startNode(late);
  const calls: (readonly Change[])[] = [];
  engine.changes.listen((changes) => calls.push(changes));
  cluster.loses = () => false;
  await until(() => calls.length > 0);
  const [changes] = calls;
  assert.deepEqual(
    changes,
    Array.from({ length: limits.databases }, (_, db) => ({
      ...{ db, key: undefined, event: "replaced", isNew: false, revision: installed },
    })),
  );
  assert.equal(await leader.client().call("GET", "more"), "$1\r\n1\r\n");
  await leader.client().call("SET", "next", "v");
  await until(() => calls.length > 1);
  assert.deepEqual(
    calls.slice(1).map((each) => each.map(({ event, key }) => `${event} ${key}`)),
    [["set next"]],
  );
});
