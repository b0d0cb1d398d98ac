import { assert } from "../base/assert.ts";
import type { Engine } from "../engine/engine.ts";
import { applyTransaction } from "../engine/executor/apply-transaction.ts";
import type { Slice } from "../engine/executor/execution.ts";
import type { Executor } from "../engine/executor/executor.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import type { Origin } from "./contract.ts";
import { Hold } from "./hold.ts";

/** Whether the origin executes this read itself, as with WATCH and PUBLISH. */
export function isPerformedByOrigin({ route }: Command): boolean {
  return route === "local" || route === "transaction";
}

/**
 * Executes a read at the cluster time `timeMs`, and replies to its origin. Returns true if the reply is complete, or
 * the function that continues a time-sliced read. Returns false, and writes nothing, if the read has found a key that
 * has expired by that time, but that no log entry has removed yet.
 */
export function executeRead(
  executor: Executor,
  command: Command,
  args: Arguments,
  db: number,
  origin: Origin,
  timeMs: number,
): boolean | Slice {
  if (!isPerformedByOrigin(command)) return executor.read(command, args, db, origin.out, timeMs);
  origin.perform(command, args);
  return true;
}

/** Like `executeRead`, but sees no later time than just before the next expiry, so that it never has to wait. */
export function executeReadBeforeExpiry(
  engine: Engine,
  command: Command,
  args: Arguments,
  db: number,
  origin: Origin,
  timeMs: number,
): true | Slice {
  const { executor } = engine;
  // A shard that is frozen for a merge does not know its next expiry.
  const rest =
    executeRead(executor, command, args, db, origin, engine.quietTimeUpTo(timeMs)) ||
    executeRead(executor, command, args, db, origin, engine.now);
  assert(rest !== false, "a read at the time of the last entry finds no key that is about to be removed");
  return rest;
}

/** Executes a command or a whole transaction at the engine's time. Returns the function that continues a time-sliced command. */
export function executeWrite(
  executor: Executor,
  command: Command,
  args: Arguments,
  db: number,
  origin: Origin,
  out: ReplyWriter,
): Slice | undefined {
  if (command.route !== "transaction") return executor.execute(command, args, db, out);
  applyTransaction(executor, args, out, (inner, innerArgs) => origin.perform(inner, innerArgs));
  return undefined;
}

/** A placeholder origin for commands that no local client waits for. It ignores all replies. */
export const noOrigin: Origin = {
  out: new ReplyWriter(),
  hold: new Hold(() => {}),
  isGone: true,
  isWaiting: false,
  perform() {},
  answered() {},
  progressed() {},
};
