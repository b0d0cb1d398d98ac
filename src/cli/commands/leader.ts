import { KvorumError } from "../../base/errors.ts";
import { KvClientError } from "../../client/errors.ts";
import { openClient } from "../../remote/cluster-client.ts";
import type { Target } from "../../remote/target.ts";

/**
 * The default timeout. It allows for an election, another membership change, or a member catching up before
 * it takes over.
 */
const defaultTimeoutMs = 15_000;

/**
 * Sends a command that only the leader can execute, following redirects from any node. Retries while there is
 * no leader or it is busy. Rejects with `KvorumError` if the command is refused.
 */
export async function callLeader(
  target: Target,
  words: readonly string[],
  waitMs: number = defaultTimeoutMs,
): Promise<void> {
  const client = await openClient(target, { timeoutMs: Math.max(1, waitMs), silenceMs: defaultTimeoutMs });
  try {
    await client.send(words);
  } catch (error) {
    throw error instanceof KvClientError ? refusal(error) : error;
  } finally {
    await client.close();
  }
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
