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
 * That excludes one that is reserved for etcd clients, and those above 15 that the source does not have, which may
 * belong to another application. The default `candidates` are the non-empty databases of the destination.
 */
export async function mirroredDatabases(
  cluster: ClusterKeys,
  sourceHas: (db: number) => boolean | Promise<boolean>,
  candidates?: Databases,
): Promise<number[]> {
  const reserved = await cluster.etcdDatabase();
  const mirrored: number[] = [];
  for (const db of (candidates ?? (await cluster.databases())).keys())
    if ((db === 0 || db !== reserved) && (db < limits.databases || (await sourceHas(db)))) mirrored.push(db);
  return mirrored;
}

/** Whether a server has rejected SELECT because it lacks the database. */
export function isMissingDatabase(error: unknown): boolean {
  return /SELECT is not allowed|DB index is out of range/.test(String(error));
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
