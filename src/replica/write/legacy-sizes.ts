import { limits } from "../../base/limits.ts";
import { forEachNested } from "../../engine/executor/nested-commands.ts";
import { requestWork } from "../../engine/executor/work.ts";
import { limitsOf } from "../../engine/replicated-limits.ts";
import { introducedIn } from "../../engine/version.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { execCommand } from "../../protocol/commands/table.ts";

/**
 * Returns the lowest engine version whose members can replicate, execute and snapshot a write of this size. The
 * thresholds are the limits that earlier releases enforced on their own clients.
 */
export function versionForSize(command: Command, args: Arguments): number {
  const bytes = args.to - args.from;
  if (bytes <= limits.keyBytesMax) return 1;
  const isTransaction = command.inner === execCommand;
  let commands = 0;
  let fits = true;
  forEachNested(command, args, (each, eachArgs) => {
    commands++;
    fits &&= fitsLegacy(each, eachArgs, isTransaction);
  });
  const longest = isTransaction ? 0 : args.lengthOf(args.longest);
  if (!fits || commands > transactionCommandsMax || bytes - longest > itemBytesMax)
    return introducedIn.longCommands;
  return longest > legacy.elementBytesMax || bytes > itemBytesMax ? introducedIn.longArguments : 1;
}

function fitsLegacy(command: Command, args: Arguments, isInTransaction: boolean): boolean {
  if (args.count > legacy.argumentsMax) return false;
  if (args.count > limits.quickArgumentsMax && requestWork(command, args) > legacy.commandWorkMax)
    return false;
  const longest = args.lengthOf(args.longest);
  if (longest <= legacy.elementBytesMax) return true;
  if (isInTransaction || longest > argumentBytesMax) return false;
  return groupsWithLongValues.includes(command.group) || command.name === "xrestore";
}

const legacy = limitsOf(introducedIn.applications);
const transactionCommandsMax = 10_000;
const argumentBytesMax = 67_108_864; // 64 MiB
const itemBytesMax = 25_165_824; // 24 MiB
/**
 * The command groups in which earlier releases accepted an argument larger than `legacy.elementBytesMax`.
 * "generic" is listed for RESTORE.
 */
const groupsWithLongValues: readonly string[] = ["string", "bitmap", "generic"];
