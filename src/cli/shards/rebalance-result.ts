import { KvorumError } from "../../base/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { retry } from "../../platform/retry.ts";
import type { ShardClient } from "../../remote/shard-client.ts";
import { machineOf } from "../../shards/control/reports.ts";
import { retrying } from "./follow-operation.ts";

/** The time in which a member learns of the last move. */
const staleMsMax = 2_000;

/**
 * Throws KvorumError unless a completed rebalance has done all that was requested. There may be too few machines, and
 * a member with release 0.2.0 may have become the leader.
 */
export async function checkRebalanced(
  client: ShardClient,
  drained: readonly string[],
  voters: number = 0,
): Promise<void> {
  if (drained.length === 0 && voters === 0) return;
  const options = {
    timeoutMs: staleMsMax,
    backoff: { minMs: 100 },
    keepsAlive: true,
    retriesAfter: () => true,
  };
  await retry(systemClock, options, async () => {
    for (const { shard, members } of await retrying(() => client.list())) {
      const left = members.find(({ id }) => drained.includes(machineOf(id, shard)));
      const count = members.filter(({ kind }) => kind === "voter").length;
      if (left !== undefined)
        throw new KvorumError(
          "ERR",
          `the drain is incomplete, because ${left.id} is still a member of shard ${shard}, which release 0.2.0 does not move: upgrade all members and drain again, or run kvorum member remove ${left.id}`,
        );
      if (count < voters)
        throw new KvorumError(
          "ERR",
          `shard ${shard} has only ${count} of ${voters} voters: make sure that ${voters} machines run this release, then run the command again`,
        );
    }
  });
}
