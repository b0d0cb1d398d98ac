import { Arguments } from "../../../protocol/arguments.ts";
import { headerBytesMax } from "../../storage/memory/record.ts";
import type { LongArgument } from "./long-arguments.ts";

/**
 * Returns the bytes to reserve in front of a large argument (one that is split across log entries) in its
 * buffer, for the command's other arguments and for a record's header and key. `index` and `key` are the
 * argument indexes of the large argument and of the key.
 */
export function reservedBytes(args: Arguments, index: number, key: number): number {
  return aligned(bytesExcept(args, 0, index) + headerBytesMax) + args.lengthOf(key);
}

/**
 * Rebuilds a command from its reassembled large argument and the other arguments, which are in `args` from
 * `at` on. `index` is the large argument's position among them. Returns undefined if the others do not fit in
 * the space reserved in front of it.
 */
export function joinArguments(
  args: Arguments,
  at: number,
  index: number,
  argument: LongArgument,
): Arguments | undefined {
  const { bytes, from } = argument;
  if (bytesExcept(args, at, at + index) > from) return undefined;
  const joined = new Arguments();
  joined.count = args.count - at;
  joined.reserve(joined.count);
  joined.bytes = bytes;
  joined.to = bytes.length;
  let end = 0;
  for (let i = 0; i < joined.count; i++) {
    joined.start[i] = i === index ? from : end;
    if (i !== index) end += args.bytes.copy(bytes, end, args.start[at + i]!, args.end[at + i]!);
    joined.end[i] = i === index ? bytes.length : end;
  }
  argument.wordBytes = end;
  return joined;
}

/** Whether an aligned record header and the key fit between the other arguments and the large argument. */
export function fitsRecord({ from, wordBytes }: LongArgument, keyBytes: number): boolean {
  const header = from - keyBytes - headerBytesMax;
  return header >= wordBytes && header === aligned(header);
}

/** The total size of the arguments from `at` on, except the one at `index`. */
function bytesExcept(args: Arguments, at: number, index: number): number {
  let bytes = 0;
  for (let i = at; i < args.count; i++) if (i !== index) bytes += args.lengthOf(i);
  return bytes;
}

function aligned(bytes: number): number {
  return (bytes + 3) & -4;
}
