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
  const before = await countOf(cluster);
  await copy();
  const after = await countOf(cluster);
  // `evicted_keys` is per process, so subtract the earlier count only if the same process reported it.
  const isSameProcess = after.runId === before.runId;
  const evicted = after.evicted - (isSameProcess ? before.evicted : 0);
  if (evicted <= 0) return;
  const count = isSameProcess ? evicted : `up to ${evicted}`;
  report.skip(
    `${count} keys that the cluster evicted during the import: raise maxmemory, then repeat the import`,
  );
}

async function countOf(cluster: ClusterKeys): Promise<{ readonly runId: string; readonly evicted: number }> {
  const info = String(await cluster.call(0, ["INFO"]));
  return {
    runId: /^run_id:(\w+)/m.exec(info)?.[1] ?? "",
    evicted: Number(/^evicted_keys:(\d+)/m.exec(info)?.[1] ?? 0),
  };
}
