import { setTimeout as sleep } from "node:timers/promises";
import { isTransient, KvorumError } from "../../base/errors.ts";
import { ConnectionError, KvClientError } from "../../client/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { retry } from "../../platform/retry.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import type { ShardClient } from "../../remote/shard-client.ts";
import { write } from "../print/output.ts";
import { PhaseBars } from "../print/progress.ts";

const pollMs = 100;
/** How long the cluster may be unavailable before the command gives up. It allows for elections and restarts. */
const outageMsMax = 30_000;

/** Calls `work` until it succeeds, fails permanently, or has failed for too long. A failed call may have been executed. */
export function retrying<T>(work: () => Promise<T>): Promise<T> {
  const retriesAfter = (error: unknown): boolean =>
    isTransient(error) || error instanceof ConnectionError || error instanceof KvClientError;
  const options = { timeoutMs: outageMsMax, backoff: { minMs: pollMs }, keepsAlive: true, retriesAfter };
  return retry(systemClock, options, work);
}

/**
 * Starts an operation with the subcommand `words`. If `isSame` accepts the one in progress, returns that instead.
 * After a lost reply it checks whether the operation has started, so that it is never started twice.
 */
export async function startOperation(
  client: ShardClient,
  words: readonly string[],
  isSame: (operation: ShardOperation) => boolean,
): Promise<ShardOperation> {
  const before = await retrying(() => client.status());
  if (before?.state === "running" && isSame(before)) {
    await write(process.stderr, `attaching to the ${before.kind} in progress\n`);
    return before;
  }
  const started = await retrying(async () => {
    const current = await client.status();
    if (current !== undefined && current.id !== before?.id && isSame(current)) return current;
    if (current?.state === "running")
      throw new KvorumError(
        "ERR",
        `another ${current.kind} is in progress: wait for it, or run kvorum shard cancel`,
      );
    return (await client.control(words))!;
  });
  for (const id of started.reused?.split(",") ?? [])
    await write(
      process.stderr,
      `warning: ${id} was drained, but is used again, because too few other machines are up. Drain it again before you stop it\n`,
    );
  return started;
}

/** Shows the progress of an operation on standard error, and resolves with its final status. */
export async function followOperation(client: ShardClient, started: ShardOperation): Promise<ShardOperation> {
  const bars = new PhaseBars();
  let shown = "";
  try {
    for (let operation = started; ; await sleep(pollMs)) {
      if (operation.state !== "running") return operation;
      const text = stepText(operation);
      if (text !== shown && text !== "") {
        bars.stop();
        await write(process.stderr, `${text}\n`);
        if (operation.phase === "copying") await bars.begin("copying");
        shown = text;
        // A drain may replace every member that was known at the start.
        if (operation.drained !== "") await client.discover().catch(() => {});
      }
      bars.update(operation.percent, 100);
      operation = (await retrying(() => client.status()).catch(lostTrack))!;
      if (operation.id !== started.id)
        throw new KvorumError(
          "ERR",
          `the ${started.kind} has ended, and another operation has begun: see kvorum shard list`,
        );
    }
  } finally {
    bars.stop();
  }
}

function lostTrack({ message }: Error): never {
  throw new KvorumError("ERR", `${message}; the operation continues in the cluster: see kvorum shard list`);
}

/** Describes what a running operation is doing; "" between two moves. */
export function stepText(operation: ShardOperation): string {
  const { shard, phase } = operation;
  // The controller retries by itself.
  const error = operation.error.replace(/, try again$/, "");
  if (shard < 0) return error && `waiting: ${error}`;
  const isRemoval = operation.kind === "rebalance" && operation.to === "";
  return `${goalText(operation)}${isRemoval ? "" : `: ${phase}`}${error && ` (waiting: ${error})`}`;
}

function goalText({ kind, shard, newShard, first, last, from, to }: ShardOperation): string {
  if (kind === "split")
    return `moving the slots ${first}-${last} from shard ${shard} to shard ${newShard} on ${to.replaceAll(",", ", ")}`;
  if (kind === "merge") return `merging shard ${shard} (slots ${first}-${last}) into shard ${newShard}`;
  if (from === "") return `adding a member of shard ${shard} on ${to}`;
  if (to === "") return `removing the member of shard ${shard} on ${from}`;
  return `moving a member of shard ${shard} from ${from} to ${to}`;
}
