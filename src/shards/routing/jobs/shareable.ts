import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { commandNamed, commands } from "../../../protocol/commands/table.ts";

/** DIGEST has the flag `fast`, but reads the whole value. */
function isFastRead({ route, flags, firstKey, fullName }: Command): boolean {
  return route === "read" && firstKey > 0 && flags.includes("fast") && fullName !== "digest";
}

const byId: readonly boolean[] = commands.map(
  (command) => isFastRead(command) || command.hasShortReply === true,
);
const setCommand: Command = commandNamed("set")!;

/** Whether a command may use a link together with those of other clients. */
export function isShareable(command: Command, args: Arguments): boolean {
  if (!byId[command.id] || args.to - args.from > limits.sharedBytesMax) return false;
  if (command === setCommand) for (let at = 3; at < args.count; at++) if (args.is(at, "get")) return false;
  return true;
}
