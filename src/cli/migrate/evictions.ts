import type { ClusterKeys } from "./cluster-keys.ts";
import type { ImportReport } from "./report.ts";

/** Runs a copy, and reports it if the cluster evicts keys meanwhile: copied keys may be among them. */
export async function watchingEvictions(
  cluster: ClusterKeys,
  report: ImportReport,
  copy: () => Promise<void>,
): Promise<void> {
  const before = await countOf(cluster);
  await copy();
  const after = await countOf(cluster);
  // Each member counts from its own start, so only counts of the same process can be subtracted.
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
