/** The entry point `kvorum/unstorage` of the package: a driver for unstorage 1. */
import type { Driver, StorageMeta } from "unstorage";
import type { Keyspace } from "../client/api/keyspace.ts";
import { rawValueOf } from "./bytes.ts";
import { allOf, deleteAll, setAll, valuesOf } from "./keys.ts";
import { checkOptions } from "./options.ts";
import { ttlOptionOf } from "./ttl.ts";

export interface KvorumDriverOptions {
  /** A client, or a prefixed keyspace such as `client.prefix("app:")`. The storage does not close it. */
  readonly keys: Keyspace;
  /** The default TTL in seconds for items without their own `ttl`. Absent or 0 means no expiry. */
  readonly ttl?: number;
}

const takes = {
  keys: 'a KvClient, or a prefixed view such as client.prefix("app:")',
  ttl: "in seconds, for items that are set without one",
};

/**
 * An unstorage driver backed by a client or a prefixed keyspace:
 *
 *     const storage = createStorage({ driver: kvorumDriver({ keys: client.prefix("app:") }) });
 *     await storage.setItem("user:1", { name: "Alice" }, { ttl: 60 });
 *
 * Methods reject with `KvClientError`, or with `TypeError` for an invalid `ttl` or a raw value that cannot be
 * stored.
 */
export function kvorumDriver(options: KvorumDriverOptions): Driver<KvorumDriverOptions, Keyspace> {
  checkOptions("kvorumDriver", options, takes);
  const { keys } = options;
  const defaultTtl = ttlOptionOf(options.ttl, 1_000);
  /**
   * Returns the TTL option for an item whose own `ttl` is `own` seconds. 0 disables expiry even if the driver
   * has a `ttl`.
   */
  const ttlOfItem = (own: unknown): { ttl?: number } => (own == null ? defaultTtl : ttlOptionOf(own, 1_000));
  return {
    name: "kvorum",
    flags: { ttl: true },
    options,
    getInstance: () => keys,
    hasItem: (key) => keys.has(key),
    getItem: (key) => keys.get(key),
    getItemRaw: (key) => keys.get(key, { as: "bytes" }),
    async getItems(items) {
      const values = await valuesOf(
        keys,
        items.map(({ key }) => key),
      );
      return items.map(({ key }, i) => ({ key, value: values[i]! }));
    },
    async setItem(key, value, item) {
      await keys.set(key, value, ttlOfItem(item?.ttl));
    },
    async setItemRaw(key, value, item) {
      await keys.set(key, rawValueOf(value), ttlOfItem(item?.ttl));
    },
    async setItems(items, common) {
      const named = items.map(({ key, value, options: own }) => {
        return { name: key, value, ttlOption: ttlOfItem(own?.ttl ?? common?.ttl) };
      });
      await setAll(keys, named);
    },
    async removeItem(key) {
      await keys.delete(key);
    },
    async getMeta(key): Promise<StorageMeta | null> {
      const ms = await keys.ttl(key);
      return ms === null ? null : Number.isFinite(ms) ? { ttl: Math.ceil(ms / 1000) } : {};
    },
    // unstorage leaves `base` out if it wants all keys, although its types say otherwise.
    async getKeys(base = "") {
      return (await allOf(keys.prefix(base))).map((key) => base + key);
    },
    clear: (base = "") => deleteAll(keys.prefix(base)),
  };
}
