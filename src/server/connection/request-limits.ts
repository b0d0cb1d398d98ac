import { limits } from "../../base/limits.ts";
import { requestWork } from "../../engine/executor/work.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";

/** Whether a request is too short to exceed any limit of `oversizedRequest`. */
export function isShort(args: Arguments): boolean {
  return args.to - args.from <= limits.keyBytesMax && args.count <= limits.quickArgumentsMax;
}

/** Returns the error for a request with too many or too long arguments, or "" if it is within all limits. */
export function oversizedRequest(command: Command, args: Arguments, isInTransaction: boolean): string {
  if (args.count > limits.quickArgumentsMax && requestWork(command, args) > limits.commandWorkMax)
    return tooMany(command, args);
  if (command.isWrite && hasLongKey(command, args)) return keyTooLong;
  return args.to - args.from > limits.elementBytesMax ? refusalOfLong(command, args, isInTransaction) : "";
}

/**
 * Returns the error for a command with too many arguments. Commands are atomic, so it would block all other
 * clients.
 */
function tooMany({ fullName }: Command, { count }: Arguments): string {
  const ms = limits.commandWorkMax / 1e6;
  return `TOO_LARGE '${fullName}' with ${count} arguments would take longer than ${ms} ms: split it`;
}

/**
 * Checks the argument sizes of a large request, and returns the error or "". An argument may exceed
 * `limits.elementBytesMax` only in commands that support it, such as SET and RESTORE, and only outside a
 * transaction, where it can be replicated in chunks.
 */
function refusalOfLong(
  { group, isWrite, takesLongArgument }: Command,
  args: Arguments,
  isInTransaction: boolean,
): string {
  let longest = 0;
  for (let i = 1; i < args.count; i++) longest = Math.max(longest, args.lengthOf(i));
  const { elementBytesMax, itemBytesMax } = limits;
  if (longest > elementBytesMax && isInTransaction)
    return `TOO_LARGE an argument in a transaction may have ${elementBytesMax} bytes, this one has ${longest}`;
  const mayBeLong = isWrite
    ? groupsOfLong.includes(group) || takesLongArgument === true
    : group === "connection";
  if (longest > elementBytesMax && !mayBeLong) {
    const what = group === "pubsub" ? "a message" : "an element";
    return `TOO_LARGE ${what} may have ${elementBytesMax} bytes, this one has ${longest}`;
  }
  const others = args.to - args.from - longest;
  return others > itemBytesMax
    ? `TOO_LARGE a command may have ${itemBytesMax} bytes beside its longest argument`
    : "";
}

/**
 * Command groups whose writes may have an argument over `limits.elementBytesMax`. "generic" is listed for
 * RESTORE.
 */
const groupsOfLong: readonly string[] = ["string", "bitmap", "generic"];

const keyTooLong = `TOO_LARGE a key may have ${limits.keyBytesMax} bytes`;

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
