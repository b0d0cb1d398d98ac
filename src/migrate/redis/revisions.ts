import { KvorumError } from "../../base/errors.ts";
import { readU48 } from "../../base/numbers.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { type ClusterKeys, isUnsupported } from "../cluster-keys.ts";

/**
 * How far the cluster's revision is raised above the source's. The source accepts writes until its clients
 * have switched over, and must not overtake the cluster in that time. `kvorum restore` uses the same minimum.
 */
const revisionMargin = 1_000_000_000;

/**
 * Raises the cluster's revision above the source's, and compacts the history of `databases` up to it. Call
 * this before the first write, so that every key gets a higher revision than it has in the source. Resolves
 * with "" on success, or with a message for `ImportReport.skip`.
 */
export async function raiseRevision(
  cluster: ClusterKeys,
  sourceRevision: number,
  databases: readonly number[],
): Promise<string> {
  let cause = "";
  for (const db of databases) cause = (await raiseIn(cluster, db, sourceRevision + revisionMargin)) || cause;
  if (cause === "") return "";
  return `the revision ${sourceRevision}, so fencing tokens can decrease and resumed watches can miss changes: ${cause}`;
}

/** Raises the revision of every shard that stores keys of `db`. Resolves with the cause of a failure, or "". */
async function raiseIn(cluster: ClusterKeys, db: number, revision: number): Promise<string> {
  const reply = await cluster.call(db, ["ETCD", "RAISE", revision]);
  const isRefused = reply instanceof ReplyError;
  if (!isRefused && db !== 0) return "";
  const shards = (await cluster.shards()).filter(({ shard }) => db === 0 || shard === homeShard);
  if (isRefused && shards.length === 0)
    return isUnsupported(reply) ? "the destination has no revisions" : reply.message;
  try {
    for (const shard of shards) await cluster.callShard(shard, db, ["ETCD", "RAISESHARD", revision]);
    return "";
  } catch (error) {
    if (error instanceof KvorumError) return error.message;
    throw error;
  }
}

/**
 * Resolves with "" if the cluster's revision is at least the source's, otherwise with a message that
 * describes the gap.
 */
export async function checkRevision(cluster: ClusterKeys, sourceRevision: number): Promise<string> {
  // Only the revision is needed, and every reply to the ETCD command starts with it. A range request would
  // make the server build its ordered key index, which this request does not.
  const reply = await cluster.call(0, ["ETCD", "LEASETIMETOLIVE", ""]);
  if (reply instanceof ReplyError) return `the revision ${sourceRevision}: ${reply.message}`;
  const revision = readU48(reply as Buffer, 0);
  if (revision >= sourceRevision) return "";
  return `the revision ${sourceRevision}: the cluster is at ${revision}; repeat the import`;
}
