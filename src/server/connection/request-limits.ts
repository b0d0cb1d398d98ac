import { limits } from "../../base/limits.ts";
import { onlyRemoves } from "../../engine/executor/write-memory.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import type { Replica } from "../../replica/contract.ts";

/** Whether a request is too short to exceed any limit of `oversizedRequest`. */
export function isShort(args: Arguments): boolean {
  return args.to - args.from <= limits.keyBytesMax && args.count <= limits.quickArgumentsMax;
}

/**
 * Returns the error for a request that is too large for its command, or "" if it is within all limits. The
 * decoder has already enforced the limits that apply to every command. `elementBytesMax` is the size of the
 * largest Pub/Sub message that all members accept.
 */
export function oversizedRequest(
  command: Command,
  args: Arguments,
  { elementBytesMax, settings }: Replica["store"],
): string {
  if (args.count > settings.limits.argumentsMax && !onlyRemoves(command))
    return `TOO_LARGE the memory of the smallest member allows ${settings.limits.argumentsMax} arguments: split the command, or give the members more memory`;
  // A message is copied for the other members, and the arguments of a script become strings.
  if (3 * (args.to - args.from) > settings.limits.workingBytesMax && (command.publishes || command.script))
    return `TOO_LARGE the memory of the smallest member allows ${Math.floor(settings.limits.workingBytesMax / 3)} bytes for '${command.fullName}': split the command, or give the members more memory`;
  if (command.isWrite && hasLongKey(command, args)) return keyTooLong;
  if (command.route !== "local" || args.to - args.from <= limits.keyBytesMax) return "";
  const isPubSub = command.group === "pubsub";
  if (isPubSub) {
    // Messages are relayed to all members.
    const longest = args.lengthOf(args.longest);
    if (longest > elementBytesMax)
      return `TOO_LARGE message exceeds the limit of ${elementBytesMax} bytes: it has ${longest}`;
    if (command.publishes !== undefined) return "";
  }
  const count = isPubSub ? limits.argumentsMax : limits.serverCommandArgumentsMax;
  const bytes = limits.serverCommandBytesMax;
  return args.count > count || args.to - args.from > bytes
    ? `TOO_LARGE '${command.fullName}' exceeds the limit of ${count} arguments or ${bytes} bytes`
    : "";
}

const keyTooLong = `TOO_LARGE key exceeds the limit of ${limits.keyBytesMax} bytes`;

/** Whether a key that the command may create exceeds limits.keyBytesMax. */
export function hasLongKey(command: Command, args: Arguments): boolean {
  // Use the key specifications for commands whose keys have no fixed position, such as SORT … STORE.
  if (command.unknownKeys !== undefined)
    return keySpecsOf(command).some((spec) =>
      keyPositions(spec, args, 0)?.some((at) => args.lengthOf(at) > limits.keyBytesMax),
    );
  if (command.firstKey > 0) {
    const last = command.lastKey < 0 ? args.count + command.lastKey : command.lastKey;
    for (let i = command.firstKey; i <= last; i += command.keyStep) {
      if (args.lengthOf(i) > limits.keyBytesMax) return true;
    }
  }
  return false;
}
