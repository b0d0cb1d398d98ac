import type { ShardView } from "../engine/state/shard/shard-state.ts";
import type { Replica, Store } from "./contract.ts";

type Source = Pick<Replica, "store" | "unavailability">;

/** Estimates the keys that a split has moved to another shard and that await deletion here. */
export function foreignSizeOf({ store, unavailability }: Source): ReturnType<ShardView["foreignSize"]> {
  // A partly loaded database would give a wrong sample.
  return unavailability?.everything === undefined ? store.shard.foreignSize() : { keys: 0, bytes: 0 };
}

/** Returns the metrics of a database without the keys of other shards, so that those of all shards add up. */
export function ownKeyspace(replica: Source, db: number): ReturnType<Store["keyspace"]> {
  const all = replica.store.keyspace(db);
  const foreign = db === 0 ? Math.min(all.keys, foreignSizeOf(replica).keys) : 0;
  if (foreign === 0) return all;
  const keys = all.keys - foreign;
  const share = (count: number): number => Math.round((count * keys) / all.keys);
  return { ...all, keys, expires: share(all.expires), expiringHashes: share(all.expiringHashes) };
}

/** Returns the number of this shard's keys in all databases. */
export function ownKeyCount(replica: Source): number {
  let keys = 0;
  for (let db = 0; db < replica.store.settings.databases; db++) keys += ownKeyspace(replica, db).keys;
  return keys;
}
