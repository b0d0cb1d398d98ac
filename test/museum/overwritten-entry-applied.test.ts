import assert from "node:assert/strict";
import { test } from "node:test";
import { engineVersionMax } from "../../src/engine/version.ts";
import { sleep } from "../../src/platform/clock.ts";
import { dump } from "../support/engine/dump.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { poll, until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/**
 * A member that read a committed entry from disk also kept the uncommitted ones after it. If a new leader overwrote
 * those, and the new entries had left the log's cache too, the member applied the old ones and diverged.
 */
test("a member does not apply an overwritten entry that it has read ahead", async () => {
  using _limits = lowerLimits({ logCacheBytesMax: 0 });
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const oldId = await cluster.leader();
  const old = cluster.nodes.get(oldId)!;
  await until(() => old.engine.version === engineVersionMax);
  await old.client().call("SET", "key", "first");

  cluster.delays = ({ to }) => [to === oldId ? 100 : 0];
  const committed = old.client().call("SET", "key", "committed");
  await sleep(cluster.time, 20);
  cluster.loses = ({ from, to }) => from === oldId || to === oldId;
  const overwritten = old.client().call("APPEND", "key", ", resent");
  await committed;

  const others = [...cluster.nodes.values()].filter((node) => node !== old);
  const successor = await poll(() => others.find(({ durable }) => durable.member.leads));
  await successor.client().call("SET", "key", "new");
  cluster.loses = () => false;
  await overwritten;
  await cluster.settled();
  assert.deepEqual(dump(old.engine), dump(successor.engine));
});
