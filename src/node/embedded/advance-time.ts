import { channel } from "node:diagnostics_channel";
import { inspect } from "node:util";
import { type ErrorCode, KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { timeJumpChannel } from "../../base/time-jumps.ts";
import { systemClock, yieldToEventLoop } from "../../platform/clock.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { call, catchUp } from "../../replica/caller.ts";
import type { NodeRun } from "./node-run.ts";

/** Advances the time of a node's cluster. Resolves when the node has removed everything that has expired. */
export async function advanceTime(run: NodeRun, ms: number): Promise<void> {
  if (typeof ms !== "number" || !(ms >= 0 && ms <= limits.advancedMsMax))
    throw new KvorumError(
      "ERR",
      `advanceTime expects a number of milliseconds from 0 to ${limits.advancedMsMax} (200 years), got ${inspect(ms)}`,
    );
  if ((run.node.shards?.map.length ?? 1) > 1)
    throw new KvorumError("ERR", "each shard has its own clock: use advanceTime in a cluster without shards");
  let hasExpired = await submit(run, Math.ceil(ms));
  while (hasExpired) {
    await yieldToEventLoop(systemClock);
    hasExpired = await submit(run, 0);
  }
  channel(timeJumpChannel).publish({ ms });
}

/** Executes KVORUM ADVANCE. Returns whether anything that has expired awaits removal. */
async function submit(run: NodeRun, ms: number): Promise<boolean> {
  if (!run.isRunning) throw new KvorumError("ERR", "the node has been stopped");
  const reply = await call(run.node.replica, ["KVORUM", "ADVANCE", ms]);
  if (reply instanceof ReplyError)
    throw new KvorumError(reply.code as ErrorCode, reply.message.slice(reply.code.length + 1));
  return reply === 1;
}

/**
 * Waits until the nodes have applied the commands that connected clients in this process have already sent. A test
 * cannot await a blocking command before it advances the time.
 */
export async function applySentCommands(runs: readonly NodeRun[]): Promise<void> {
  for (let i = 0; i < deliveryTurns; i++) await yieldToEventLoop(systemClock);
  const replicas = runs.filter(({ isRunning }) => isRunning).map(({ node }) => node.replica);
  await Promise.all(
    replicas.map(
      (replica) => new Promise((resolve) => replica.afterPendingWrites?.(resolve) || resolve(true)),
    ),
  );
  await Promise.all(replicas.map((replica) => catchUp(replica)));
}

/** Enough event loop iterations for a client to open a connection, complete its handshake and send a command. */
const deliveryTurns = 20;
