import { KvorumError } from "../../base/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { poll } from "../../platform/retry.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import type { ShardClient } from "../../remote/shard-client.ts";
import { write } from "../print/output.ts";
import { retrying } from "./follow-operation.ts";

/** The time in which a member learns of the last move. */
const staleMsMax = 2_000;

/**
 * Returns a completed rebalance with all machines that have kept shard 0, and warns of them. A leader with release
 * 0.2.0 neither moves that shard nor reports it. Throws KvorumError if a shard has fewer than `voters`.
 */
export async function checkRebalanced(
  client: ShardClient,
  operation: ShardOperation,
  voters: number = 0,
): Promise<ShardOperation> {
  if (operation.drained === "" && voters === 0) return operation;
  const reported = operation.kept?.split(",") ?? [];
  const others = operation.drained.split(",").filter((id) => !reported.includes(id));
  let unreported: string[] = [];
  let shortage: { readonly shard: number; readonly count: number } | undefined;
  const options = { timeoutMs: staleMsMax, backoff: { minMs: 100 }, keepsAlive: true, finishesAttempt: true };
  await poll(systemClock, options, async () => {
    const shards = await retrying(() => client.list());
    unreported = shards[0]!.members.map(({ id }) => id).filter((id) => others.includes(id));
    shortage = shards
      .map(({ shard, members }) => ({ shard, count: members.filter(({ kind }) => kind === "voter").length }))
      .find(({ count }) => count < voters);
    return (unreported.length === 0 && shortage === undefined) || undefined;
  });
  const kept = [...reported, ...unreported];
  for (const id of kept) {
    const remedy = reported.includes(id)
      ? "no other machine can take. Add a machine and drain again, or accept fewer voters with --voters"
      : "release 0.2.0 does not move. Upgrade all members and drain again";
    await write(
      process.stderr,
      `warning: ${id} is not retired: it is still a member of shard 0, which ${remedy}. If it is up, keep it running until then\n`,
    );
  }
  if (shortage !== undefined)
    throw new KvorumError(
      "ERR",
      `shard ${shortage.shard} has only ${shortage.count} of ${voters} voters: make sure that ${voters} machines run this release, then run the command again`,
    );
  return kept.length === 0 ? operation : { ...operation, kept: kept.join(",") };
}
