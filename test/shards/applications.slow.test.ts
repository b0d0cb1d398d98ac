import assert from "node:assert/strict";
import { test } from "node:test";
import { promisify } from "node:util";
import KeyvRedis from "@keyv/redis";
import { RedisStore } from "connect-redis";
import type { SessionData, Store } from "express-session";
import { Redis } from "ioredis";
import { Keyv } from "keyv";
import { createClient } from "redis";
import { KvorumStore } from "../../src/adapters/express-session.ts";
import { KvorumKeyv } from "../../src/adapters/keyv.ts";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/index.ts";
import { ShardedCluster } from "../support/shards.ts";

/** A set of IDs that a package stores, with one key each. */
interface Collection {
  add(id: string): Promise<unknown>;
  /** Reads the IDs from the values. During a split, a scan may return some twice. */
  list(): Promise<unknown[]>;
  count?(): Promise<number | undefined>;
  clear(): Promise<unknown>;
}

function inKeyv(store: KvorumKeyv | KeyvRedis<string>, namespace: string): Collection {
  const keyv = new Keyv({ store, namespace });
  return {
    add: (id) => keyv.set(id, id),
    async list() {
      const ids = [];
      for await (const [, id] of keyv.iterator()) ids.push(id);
      return ids;
    },
    clear: () => keyv.clear(),
  };
}

function inSessions(store: Store): Collection {
  return {
    add: (id) => promisify(store.set).call(store, id, { cookie: { path: id } } as SessionData),
    list: async () =>
      Object.values((await promisify(store.all!).call(store))!).map(({ cookie }) => cookie.path),
    count: () => promisify(store.length!).call(store),
    clear: () => promisify(store.clear!).call(store),
  };
}

function inRedis(redis: Redis): Collection {
  const keys = async (): Promise<string[]> => (await redis.scanStream({ match: "plain:*" }).toArray()).flat();
  return {
    add: (id) => redis.set(`plain:${id}`, id),
    list: async () => Promise.all((await keys()).map((key) => redis.get(key))),
    clear: async () => redis.del(await keys()),
  };
}

test("Keyv, session stores and a Sentinel client see all their keys during and after splits", async () => {
  await using cluster = await ShardedCluster.start(1, { "sentinel-listen": "127.0.0.1:0" });
  const address = formatAddress(cluster.addressOf("n1"));
  const sentinels = [{ host: "127.0.0.1", port: cluster.nodes.get("n1")!.ports.sentinel! }];
  const kvClient = new KvClient([address]);
  const keyvRedis = new KeyvRedis<string>(`redis://${address}`, { throwOnErrors: true });
  const nodeRedis = await createClient({ url: `redis://${address}` }).connect();
  const ioredis = new Redis({ name: "mymaster", sentinels });
  await using _clients = {
    async [Symbol.asyncDispose]() {
      await Promise.all([
        kvClient.close(),
        keyvRedis.disconnect(true),
        nodeRedis.destroy(),
        ioredis.disconnect(),
      ]);
    },
  };
  const collections = Object.entries({
    "kvorum/keyv": inKeyv(new KvorumKeyv(kvClient), "own"),
    "@keyv/redis": inKeyv(keyvRedis, "redis"),
    "kvorum/express-session": inSessions(new KvorumStore({ keys: kvClient.prefix("session:") })),
    "connect-redis": inSessions(new RedisStore({ client: nodeRedis })),
    "ioredis with Sentinel": inRedis(ioredis),
  });

  let isSplitting = true;
  async function split(): Promise<void> {
    await cluster.split(await cluster.split());
    isSplitting = false;
  }
  async function use([name, { add, list, count, clear }]: [string, Collection]): Promise<void> {
    for (let round = 0, isLast = false; !isLast; round++) {
      isLast = !isSplitting;
      const ids = Array.from({ length: 40 }, (_, i) => `${round}-${i}`);
      await Promise.all(ids.map(add));
      assert.deepEqual({ [name]: new Set(await list()) }, { [name]: new Set(ids) });
      if (isLast && count) assert.equal(await count(), ids.length, name);
      await clear();
    }
  }
  await Promise.all([split(), ...collections.map(use)]);
  assert.equal(await ioredis.dbsize(), 0);
});
