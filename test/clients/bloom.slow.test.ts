import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, RESP_TYPES } from "redis";
import { LiveServer } from "../support/server/live-server.ts";

for (const RESP of [2, 3] as const)
  test(`every method of node-redis' .bf works with RESP${RESP}`, async (t) => {
    await using node = await LiveServer.start();
    const client = createClient({ url: `redis://127.0.0.1:${node.port}`, RESP }).on("error", () => {});
    await client.connect();
    t.after(() => client.destroy());
    const { bf } = client;
    assert.equal(await bf.reserve("k", 0.001, 2, { EXPANSION: 3 }), "OK");
    await assert.rejects(bf.reserve("k", 0.001, 2), /item exists/);
    assert.deepEqual([await bf.add("k", "a"), await bf.add("k", "a")], [true, false]);
    assert.deepEqual(await bf.mAdd("k", ["a", "b", "c"]), [false, true, true]);
    assert.deepEqual(await bf.insert("fixed", ["a"], { CAPACITY: 1, ERROR: 0.001, NONSCALING: true }), [
      true,
    ]);
    await assert.rejects(bf.add("fixed", "b"), /filter is full/);
    assert.deepEqual([await bf.exists("k", "c"), await bf.card("k")], [true, 3]);
    assert.deepEqual(
      { ...(await bf.info("k")) },
      { Capacity: 8, Size: 184, "Number of filters": 2, "Number of items inserted": 3, "Expansion rate": 3 },
    );
    const binary = client.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer }).bf;
    for (
      let next = await binary.scanDump("k", 0);
      next.iterator !== 0;
      next = await binary.scanDump("k", next.iterator)
    )
      await bf.loadChunk("copy", next.iterator, next.chunk);
    assert.deepEqual(await bf.mExists("copy", ["a", "c", "d"]), [true, true, false]);
    assert.deepEqual(await client.multi().bf.add("k", "d").bf.card("k").exec(), [true, 4]);
  });
