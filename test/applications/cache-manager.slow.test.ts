import assert from "node:assert/strict";
import { test } from "node:test";
import KeyvRedis from "@keyv/redis";
import { createCache } from "cache-manager";
import { Keyv } from "keyv";
import { until } from "../support/until.ts";
import { type Application, stores } from "./stores.ts";

const program: Application = async ({ address, loseLeader }) => {
  const url = `redis://${address.host}:${address.port}`;
  const open = (): ReturnType<typeof createCache> =>
    createCache({ stores: [new Keyv({ store: new KeyvRedis(url), namespace: "pages" })], ttl: 600_000 });
  const cache = open();
  const other = open();
  try {
    let computed = 0;
    const page = (id: number): Promise<{ id: number; text: string }> =>
      cache.wrap(`page:${id}`, async () => {
        computed++;
        return { id, text: "wörds" };
      });
    const first = await Promise.all([page(1), page(1), page(2)]);
    assert.equal(computed, 2);
    await loseLeader();
    assert.deepEqual(await Promise.all([page(1), page(1), page(2)]), first);
    assert.equal(computed, 2);
    assert.deepEqual(await other.get("page:1"), first[0], "another program sees it");

    await cache.mset([
      { key: "a", value: 1, ttl: 600_000 },
      { key: "b", value: 2, ttl: 50 },
    ]);
    await until(async () => (await other.get("b")) === undefined, 10);
    assert.deepEqual(await cache.mget(["a", "b"]), [1, undefined]);
    const expiry = await cache.ttl("a");
    assert.ok(expiry! > Date.now() + 300_000 && expiry! <= Date.now() + 600_000, String(expiry));
    await cache.mdel(["a", "page:2"]);
    assert.equal(await other.get("a"), undefined);
    await cache.clear();
    assert.equal(await other.get("page:1"), undefined);
  } finally {
    await cache.disconnect();
    await other.disconnect();
  }
};

for (const { where, options, lend } of stores)
  test(`cache-manager computes a missing value once ${where}`, options, () => lend(program));
