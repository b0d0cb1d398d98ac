import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { formatAddress } from "../../src/base/address.ts";
import type * as Client from "../../src/client/index.ts";
import { oldRelease, requireRelease, secondRelease } from "../support/old-release.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";

const needsRelease = requireRelease(
  secondRelease,
  "routing.slow.test.ts sends numbered writes to other shards",
);

test("a KvClient that knows nothing of shards keeps working through a split", needsRelease, async () => {
  const entry = join(oldRelease(secondRelease), "../../dist/src/client/index.js");
  const { KvClient } = (await import(pathToFileURL(entry).href)) as typeof Client;
  await using cluster = await ShardedCluster.start(3);
  const addresses = cluster.idsOf(0).map((id) => formatAddress(cluster.addressOf(id)));
  const keys = [...keysInSlots(0, 8000, 3), ...keysInSlots(9000, 16_383, 3)];
  let count = 0;
  const increment = async (client: Client.KvClient): Promise<void> => {
    const expected = Array(keys.length).fill(++count);
    assert.deepEqual(await Promise.all(keys.map((key) => client.increment(key))), expected);
    assert.deepEqual((await Promise.all(keys.map((key) => client.get(key)))).map(Number), expected);
  };
  const [before, after] = [new KvClient(addresses), new KvClient(addresses)] as const;
  try {
    await increment(before);
    let isSplit = false;
    const split = cluster.split(0).finally(() => {
      isSplit = true;
    });
    while (!isSplit) await increment(before);
    await split;
    await increment(before);
    await increment(after);
    assert.equal(await after.call("DEL", ...keys), keys.length);
  } finally {
    await Promise.all([before.close(), after.close()]);
  }
});
