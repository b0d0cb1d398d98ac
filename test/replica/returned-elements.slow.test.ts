import assert from "node:assert/strict";
import { test } from "node:test";
import { engineVersionMax, previousRelease } from "../../src/engine/version.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { leaveDuring, startAtVersion } from "../support/replica/leaving-workers.ts";

const ids = ["n1", "n2", "n3"];

const queues = [
  ["BLPOP q 0", "RPUSH q a b c", "LRANGE q 0 -1"],
  ["BRPOP other q 0", "RPUSH q a b c", "LRANGE q 0 -1"],
  ["BLMPOP 0 1 q RIGHT COUNT 2", "RPUSH q a b a c d", "LRANGE q 0 -1"],
  ["BZPOPMAX q 0", "ZADD q -inf a 0.1 b 3 c", "ZRANGE q 0 -1 WITHSCORES"],
  ["BZMPOP 0 1 q MIN COUNT 2", "ZADD q 1 a 2 b 3 c", "ZRANGE q 0 -1 WITHSCORES"],
] as const;

/** The members of the workers and of the pusher, where 0 is the leader. */
const placements = [
  { members: ["n1"], workers: [0, 0, 0], pusher: 0 },
  { members: ids, workers: [0, 0, 0], pusher: 0 },
  { members: ids, workers: [1, 1, 1], pusher: 1 },
  { members: ids, workers: [1, 0, 1], pusher: 1 },
  { members: ids, workers: [2, 0, 1], pusher: 1 },
  { members: ids, workers: [0, 2, 0, 1], pusher: 0 },
];

for (const { members, workers, pusher } of placements) {
  const where = `workers at ${workers} and a pusher at ${pusher} of ${members.length}`;

  test(`elements return in order and with their TTL, for ${where}`, async () => {
    await using cluster = new ClusterRun(members);
    const nodes = await startAtVersion(cluster, members, engineVersionMax);
    const call = (line: string) => nodes[0]!.client().call(...line.split(" "));
    for (const [wait, push, read] of queues) {
      await leaveDuring(
        cluster,
        workers.map((i) => nodes[i]!),
        wait,
        nodes[pusher]!,
        [push, "EXPIREAT q 4000000000"],
      );
      await call(push.replace("q", "copy"));
      assert.equal(await call(read), await call(read.replace("q", "copy")), wait);
      assert.equal(await call("EXPIRETIME q"), ":4000000000\r\n", wait);
    }
  });

  test(`a batch job that renames and deletes the queue loses no element, for ${where}`, async () => {
    await using cluster = new ClusterRun(members);
    const nodes = await startAtVersion(cluster, members, engineVersionMax);
    const call = (line: string) => nodes[0]!.client().call(...line.split(" "));
    const elements = [..."abcdefghij"];
    for (const [wait, push, store] of [
      ["BLPOP q 0", `RPUSH q ${elements.join(" ")}`, "SORT batch ALPHA STORE seen"],
      ["BZMPOP 0 1 q MIN COUNT 2", `ZADD q 0 ${elements.join(" 0 ")}`, "ZUNIONSTORE seen 1 batch"],
    ] as const) {
      const writes = [
        push,
        "RENAME q batch",
        store,
        "EXPIRE batch 50",
        ...(wait.startsWith("BL") ? [] : ["DEL batch"]),
      ];
      await leaveDuring(
        cluster,
        workers.map((at) => nodes[at]!),
        wait,
        nodes[pusher]!,
        writes,
      );
      const found = (await call("SORT q ALPHA")) + (await call("SORT seen ALPHA"));
      assert.deepEqual(found.match(/[a-z]/g)?.sort(), elements, wait);
      assert.equal(await call("TTL q"), ":-1\r\n", wait);
    }
  });

  test(`elements do not revive their key, for ${where}`, async () => {
    await using cluster = new ClusterRun(members);
    const nodes = await startAtVersion(cluster, members, engineVersionMax);
    for (const [i, next] of ["DEL q", "FLUSHDB", "PEXPIRE q 1", "SWAPDB 0 1", "SET q text PX 1"].entries()) {
      const [wait, push] = queues[i]!;
      await leaveDuring(
        cluster,
        workers.map((at) => nodes[at]!),
        wait,
        nodes[pusher]!,
        [push, next],
      );
      await new Promise<void>((resolve) => cluster.time.after(5, resolve));
      assert.equal(await nodes[0]!.client().call("EXISTS", "q"), ":0\r\n", next);
    }
  });
}

test("no element is lost before all members are upgraded", async () => {
  await using cluster = new ClusterRun(ids);
  const nodes = await startAtVersion(cluster, ids, previousRelease.engineVersion);
  for (const [wait, push, read] of queues) {
    await leaveDuring(cluster, nodes, wait, nodes[1]!, [push]);
    const client = nodes[0]!.client();
    await client.call(...push.replace("q", "copy").split(" "));
    const [left, all] = await Promise.all(
      [read, read.replace("q", "copy")].map((line) => client.call(...line.split(" "))),
    );
    assert.deepEqual(left!.split("\r\n").sort(), all!.split("\r\n").sort(), wait);
  }
});
