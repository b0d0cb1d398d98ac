import { limits } from "../../base/limits.ts";
import { reservedBytes } from "../../engine/state/long-arguments/joined-command.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { BulkList } from "../../protocol/bulk-list.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { sessionPrefixLength } from "../../protocol/commands/families/session.ts";
import { commandOf, execCommand } from "../../protocol/commands/table.ts";

/** The bytes of a large write that are replicated in parts (long-writes.ts). */
export interface Split {
  /** The index of the argument that `bytes` holds, or 0 if it holds the whole command. */
  readonly index: number;
  readonly bytes: Buffer;
  /** The space that each member reserves in front of `bytes`, for the other arguments and a record header. */
  readonly headroom: number;
}

/**
 * Decides how a write is split across log entries. Returns undefined if it goes into one. `args` is the write as
 * it is logged.
 *
 * If one argument accounts for the size, only that is split, so that SET can store the assembled buffer
 * without a copy. Any other large write, such as a transaction, is split as a whole.
 */
export function splitOf(command: Command, args: Arguments): Split | undefined {
  const { bytes, from, to } = args;
  if (to - from <= limits.wholeArgumentBytesMax) return undefined;
  const logged = commandOf(args);
  const index = command.route === "write" ? longArgumentOf(logged, args) : 0;
  const otherBytes = to - from - (index === 0 ? 0 : args.lengthOf(index));
  if (otherBytes > limits.itemBytesMax) return { index: 0, bytes: bytes.subarray(from, to), headroom: 0 };
  if (index === 0) return undefined;
  const headroom = reservedBytes(args, index, keyOf(logged));
  return { index, bytes: bytes.subarray(args.start[index]!, args.end[index]!), headroom };
}

/** Encodes the KVORUM JOIN that executes a write once its parts are stored under `id`. */
export function joinCommand(id: string, args: Arguments, index: number): Arguments {
  const join = new BulkList();
  for (const word of ["KVORUM", "JOIN", id]) join.addText(word);
  if (index > 0) {
    join.addText(String(index));
    join.addArguments(args, 0, index);
    join.addText("");
    join.addArguments(args, index + 1, args.count);
  }
  return join.toCommand();
}

/** Returns the index of the longest argument if it is long enough to be split on its own, and 0 otherwise. */
function longArgumentOf({ prefix, inner }: Command, args: Arguments): number {
  // Transactions and blocked commands are read again as RESP, so their bytes must stay in order.
  if (prefix === "wait" || inner === execCommand) return 0;
  const longest = args.longest;
  return args.lengthOf(longest) > limits.wholeArgumentBytesMax ? longest : 0;
}

/** Returns the index of the command's first key. */
function keyOf({ numbered, firstKey }: Command): number {
  return numbered === undefined ? firstKey : sessionPrefixLength + numbered.firstKey;
}
