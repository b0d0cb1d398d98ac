import { KvorumError } from "../../base/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { poll } from "../../platform/retry.ts";
import type { ShardClient } from "../../remote/shard-client.ts";
import { retrying } from "./follow-operation.ts";

/** The time in which a member learns of the last move. */
const staleMsMax = 2_000;

/**
 * Checks the shards after a rebalance. Throws KvorumError if a drained machine is still a member of shard 0, which a
 * leader with release 0.6.0 reports as success, or if a shard has fewer than `voters`.
 */
export async function checkRebalanced(
  client: ShardClient,
  drained: readonly string[],
  voters: number = 0,
): Promise<void> {
  if (drained.length === 0 && voters === 0) return;
  let kept: string | undefined;
  let shortage: { readonly shard: number; readonly count: number } | undefined;
  const options = { timeoutMs: staleMsMax, backoff: { minMs: 100 }, keepsAlive: true, finishesAttempt: true };
  await poll(systemClock, options, async () => {
    const shards = await retrying(() => client.list());
    kept = shards[0]!.members.find(({ id }) => drained.includes(id))?.id;
    shortage = shards
      .map(({ shard, members }) => ({ shard, count: members.filter(({ kind }) => kind === "voter").length }))
      .find(({ count }) => count < voters);
    return (kept === undefined && shortage === undefined) || undefined;
  });
  if (kept !== undefined)
    throw new KvorumError(
      "ERR",
      `${kept} is not retired, because it is still a member of shard 0: keep it running, add a machine, and drain again`,
    );
  if (shortage !== undefined)
    throw new KvorumError(
      "ERR",
      `shard ${shortage.shard} has only ${shortage.count} of ${voters} voters: make sure that ${voters} machines run this release, then run the command again`,
    );
}
