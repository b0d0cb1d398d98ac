import { ReplyError } from "../../protocol/reply.ts";
import { isUnsupported } from "./cluster-keys.ts";
import { EtcdTarget } from "./etcd/etcd-target.ts";
import type { SourceParts } from "./source.ts";

/**
 * Distance between the source's revision and the cluster's. The source accepts writes until its clients have switched over, and must
 * not overtake the cluster by then. `kvorum restore` uses the same minimum.
 */
const revisionMargin = 1_000_000_000;

/**
 * Raises the cluster's revision above that of the source, and compacts the history of the databases up to there. Call it before the
 * first write, so that each key gets a higher revision than it has in the source. Resolves with false, and reports it, if the cluster refuses.
 */
export async function raiseRevision(
  { cluster, report }: SourceParts,
  sourceRevision: number,
  databases: readonly number[],
): Promise<boolean> {
  for (const db of new Set([0, ...databases])) {
    const reply = await cluster.call(db, ["ETCD", "RAISE", sourceRevision + revisionMargin]);
    if (!(reply instanceof ReplyError)) continue;
    const advice = isUnsupported(reply) ? "upgrade all members" : `correct this (${reply.message})`;
    report.skipped.push(
      `the revision ${sourceRevision}, so resumed watches can miss changes: ${advice}, then repeat the import`,
    );
    return false;
  }
  return true;
}

/** Reports a cluster whose revision is lower than that of the source. */
export async function checkRevision({ cluster, report }: SourceParts, sourceRevision: number): Promise<void> {
  const revision = await new EtcdTarget(cluster).revision();
  if (revision < sourceRevision)
    report.skipped.push(`the revision ${sourceRevision}: the cluster is at ${revision}; repeat the import`);
}
