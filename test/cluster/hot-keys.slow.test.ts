import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { assertHotKeysStay, cacheWith, hot, readHotKeys, reportHotKeys, write } from "../support/hot-keys.ts";

for (const policy of ["allkeys-lru", "volatile-lfu"]) {
  test(`a sole member keeps the hot keys of ${policy} that were read between its last snapshot and a stop`, async () => {
    await using cluster = await Cluster.startWith(cacheWith(policy), "n1");
    await write(cluster, "n1", "old");
    await cluster.call("n1", "SAVE");
    await readHotKeys(cluster, "n1", policy);
    await cluster.stop("n1");
    cluster.start("n1", "--cluster", cluster.list, ...cacheWith(policy));
    await assertHotKeysStay(cluster, "n1");
  });
}

test("a member that joins a sole member learns the reads after the last snapshot", async () => {
  const policy = "allkeys-lfu";
  await using cluster = await Cluster.startWith(cacheWith(policy), "n1");
  await write(cluster, "n1", "old");
  await cluster.call("n1", "SAVE");
  await reportHotKeys(cluster, "n1", policy);
  cluster.start("n2", "--join", cluster.clientsOf("n1"), ...cacheWith(policy));
  await cluster.call("n2", "DBSIZE");
  assert.ok(
    Number(await cluster.call("n2", "OBJECT", "FREQ", hot[0]!)) >
      Number(await cluster.call("n2", "OBJECT", "FREQ", "old:1")),
  );
});
