import type { ClusterKeys } from "./cluster-keys.ts";
import type { ImportReport } from "./report.ts";

/** Runs `copy` and reports the evictions during that time in the databases that it has written, since they may include copied keys. */
export async function watchingEvictions(
  cluster: ClusterKeys,
  report: ImportReport,
  copy: () => Promise<void>,
): Promise<void> {
  const before = await infosOf(cluster);
  await copy();
  const after = [...(await infosOf(cluster))];
  const countIn = (info: string = ""): number => evictionsIn(info, cluster.writtenDatabases);
  // The counts are per process, so subtract the earlier one only if the same process reported it.
  const evicted = after.reduce((sum, [runId, info]) => sum + countIn(info) - countIn(before.get(runId)), 0);
  if (evicted <= 0) return;
  const count = after.every(([runId]) => before.has(runId)) ? evicted : `up to ${evicted}`;
  report.skip(
    `${count} ${count === 1 ? "key" : "keys"} that the cluster evicted during the import: raise maxmemory or the limit of the database, then repeat the import`,
  );
}

/** Returns the INFO of one member of each shard, by the run ID of its process. */
async function infosOf(cluster: ClusterKeys): Promise<ReadonlyMap<string, string>> {
  const infos = (await cluster.callShards(["INFO"])).map(String);
  return new Map(infos.map((info) => [/^run_id:(\w+)/m.exec(info)?.[1] ?? "", info]));
}

/** Returns all evictions except those that INFO attributes to other databases. Redis attributes none. */
function evictionsIn(info: string, databases: ReadonlySet<number>): number {
  let count = Number(/^evicted_keys:(\d+)/m.exec(info)?.[1] ?? 0);
  for (const [, db, keys] of info.matchAll(/^database(\d+):.*\bevicted_keys=(\d+)/gm))
    if (!databases.has(Number(db))) count -= Number(keys);
  return count;
}
