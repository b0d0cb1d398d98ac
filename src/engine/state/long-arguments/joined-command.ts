import { Arguments } from "../../../protocol/arguments.ts";
import { headerBytesMax } from "../../storage/memory/record.ts";
import type { LongArgument } from "./long-arguments.ts";

/**
 * Bytes that a long argument needs in front of it, for the other words of the command and for the header and the key of a record.
 * `index` is that of the argument, `key` that of the key.
 */
export function roomBefore(args: Arguments, index: number, key: number): number {
  return aligned(bytesBeside(args, 0, index) + headerBytesMax) + args.lengthOf(key);
}

/**
 * Joins a long argument with the other words of its command, which stand in `args` from `at` on. `index` is the place of the
 * argument among them. Undefined: the words do not fit in front of it.
 */
export function joinWords(
  args: Arguments,
  at: number,
  index: number,
  argument: LongArgument,
): Arguments | undefined {
  const { bytes, from } = argument;
  if (bytesBeside(args, at, at + index) > from) return undefined;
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

/** Whether a record can begin in front of the argument, behind the words: its header is aligned, and the key follows it. */
export function fitsRecord({ from, wordBytes }: LongArgument, keyBytes: number): boolean {
  const header = from - keyBytes - headerBytesMax;
  return header >= wordBytes && header === aligned(header);
}

/** Bytes of the arguments from `at` on, without one of them. */
function bytesBeside(args: Arguments, at: number, index: number): number {
  let bytes = 0;
  for (let i = at; i < args.count; i++) if (i !== index) bytes += args.lengthOf(i);
  return bytes;
}

function aligned(bytes: number): number {
  return (bytes + 3) & -4;
}
