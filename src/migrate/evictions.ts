import type { ClusterKeys } from "./cluster-keys.ts";
import type { ImportReport } from "./report.ts";

/**
 * Runs `copy` and reports any evictions in the cluster during that time, since they may include copied keys.
 */
export async function watchingEvictions(
  cluster: ClusterKeys,
  report: ImportReport,
  copy: () => Promise<void>,
): Promise<void> {
  const before = await countsOf(cluster);
  await copy();
  const after = [...(await countsOf(cluster))];
  // `evicted_keys` is per process, so subtract the earlier count only if the same process reported it.
  const evicted = after.reduce((sum, [runId, count]) => sum + count - (before.get(runId) ?? 0), 0);
  if (evicted <= 0) return;
  const count = after.every(([runId]) => before.has(runId)) ? evicted : `up to ${evicted}`;
  report.skip(
    `${count} ${count === 1 ? "key" : "keys"} that the cluster evicted during the import: raise maxmemory, then repeat the import`,
  );
}

/** Returns the number of evicted keys at one member of each shard, by the run ID of its process. */
async function countsOf(cluster: ClusterKeys): Promise<ReadonlyMap<string, number>> {
  const infos = (await cluster.callShards(["INFO"])).map(String);
  return new Map(
    infos.map((info) => [
      /^run_id:(\w+)/m.exec(info)?.[1] ?? "",
      Number(/^evicted_keys:(\d+)/m.exec(info)?.[1] ?? 0),
    ]),
  );
}
