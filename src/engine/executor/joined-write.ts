import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { LongArguments } from "../state/long-arguments/long-arguments.ts";

/**
 * Replaces `KVORUM JOIN id` in `args` with the command or transaction that was assembled from the parts with
 * that ID, so that it is executed exactly as if the log entry contained it. Returns the command that `args`
 * then holds. Leaves `args` unchanged if it is any other command, or if parts are missing.
 */
export function takeJoinedCommand(longArguments: LongArguments, command: Command, args: Arguments): Command {
  if (command.prefix !== "join" || args.count !== 3) return command;
  const joined = longArguments.take(args.text(2));
  if (joined === undefined) return command;
  readWholeCommand(joined.bytes, joined.from, args);
  return commandOf(args);
}
