import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { ClusterKeys, Databases } from "./cluster-keys.ts";

/**
 * Returns the error for --delete with an empty source. That would empty the cluster, and more likely means
 * that the source has lost its data.
 */
export function refusalToEmpty(): KvorumError {
  return new KvorumError(
    "ERR",
    "the source has no keys: with --delete, all keys of the destination would be deleted",
  );
}

/**
 * Returns the databases in which --delete removes, and --verify reports, the keys that a Redis source lacks.
 * As with FLUSHALL, these are all databases except one that is reserved for etcd clients.
 */
export async function mirroredDatabases(cluster: ClusterKeys): Promise<number[]> {
  const reserved = await cluster.etcdDatabase();
  return [...Array(await cluster.databaseCount()).keys()].filter((db) => db === 0 || db !== reserved);
}

export function totalOf(databases: Databases): number {
  return [...databases.values()].reduce((sum, keys) => sum + keys, 0);
}

/** Throws `KvorumError` unless `db` is one of `count` databases. */
export function checkDatabase(db: number, count: number = limits.databasesMax): void {
  if (db < count) return;
  const problem =
    db < limits.databasesMax
      ? `kvorum has databases 0 to ${count - 1}: restart its members with --databases ${db + 1} or more`
      : `kvorum supports databases 0 to ${limits.databasesMax - 1}: move them with SWAPDB`;
  throw new KvorumError("ERR", `there are keys in database ${db}, and ${problem}`);
}

/** Rejects unless the destination has database `db`. An import into database 0 needs no permission for SELECT. */
export async function requireDatabase(cluster: ClusterKeys, db: number): Promise<void> {
  if (db > 0) checkDatabase(db, await cluster.databaseCount());
}
