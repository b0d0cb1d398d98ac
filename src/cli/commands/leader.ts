import { KvorumError } from "../../base/errors.ts";
import type { KvClient } from "../../client/api/client.ts";
import { KvClientError } from "../../client/errors.ts";
import { originalOf } from "../../client/operations/failed-call.ts";
import { systemClock } from "../../platform/clock.ts";
import { retry } from "../../platform/retry.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { openClient } from "../../remote/cluster-client.ts";
import { clusterStatus } from "../../remote/cluster-status.ts";
import type { Target } from "../../remote/target.ts";

/**
 * The default timeout. It allows for an election, another membership change, or a member catching up before
 * it takes over.
 */
const defaultTimeoutMs = 15_000;
const backoff = { minMs: 50, maxMs: 500 };
/** The errors after which a command was not executed, but may succeed later. */
const transientCodes: readonly string[] = ["NOT_LEADER", "CLUSTERDOWN", "BUSY", "LOADING", "UNREACHABLE"];

/**
 * Sends a command to the leader of the target's shard, following redirects from any node. Retries while there is
 * no leader or it is busy. Rejects with `KvorumError` if the command is refused.
 */
export async function callLeader(
  target: Target,
  words: readonly string[],
  waitMs: number = defaultTimeoutMs,
): Promise<void> {
  const client = await openClient(target, { timeoutMs: Math.max(1, waitMs), silenceMs: defaultTimeoutMs });
  try {
    // A user may be denied the status. Any other problem is reported when the command is sent.
    const status = await clusterStatus(target).catch(() => undefined);
    if ((status?.sharding?.own ?? homeShard) === homeShard) await client.send(words);
    else await sendToShard(client, target, words, waitMs);
  } catch (error) {
    throw error instanceof KvClientError ? refusal(originalOf(error)) : error;
  } finally {
    await client.close();
  }
}

/** Looks up the leader for each attempt, because `KvClient` sends all commands without keys to shard 0. */
function sendToShard(
  client: KvClient,
  target: Target,
  words: readonly string[],
  timeoutMs: number,
): Promise<void> {
  const retriesAfter = (error: unknown): boolean =>
    error instanceof KvClientError && transientCodes.includes(error.code);
  const options = { timeoutMs, backoff, retriesAfter, keepsAlive: true, finishesAttempt: true };
  return retry(systemClock, options, async () => {
    const { members, leader } = await clusterStatus(target);
    const node = members.find(({ id, report }) => id === leader && report !== undefined)?.address;
    if (!node) throw new KvClientError("UNREACHABLE", "the shard has no leader that can be reached");
    using lease = await client.acquire({ node });
    await lease.send(words, { timeout: defaultTimeoutMs });
  });
}

function refusal(error: KvClientError): KvorumError {
  // After a timeout, the cause holds the last error reply, which is more informative.
  const { message } = error.code === "TIMEOUT" && error.cause instanceof KvClientError ? error.cause : error;
  const leader = /^NOT_LEADER leader=(\S+)$/.exec(message)?.[1];
  if (leader !== undefined) return new KvorumError("ERR", `the leader, ${leader}, cannot be reached`);
  if (/^ERR unknown command/i.test(message))
    return new KvorumError("ERR", "that server is not kvorum, or an older release");
  // Strip the ERR and BUSY codes, which mean nothing to the user.
  const caveat = error.applied === "maybe" ? "; it may have been executed" : "";
  return new KvorumError("ERR", `${message.replace(/^(?:ERR|BUSY) /, "")}${caveat}`);
}
