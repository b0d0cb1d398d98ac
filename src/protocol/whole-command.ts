import { assert } from "../base/assert.ts";
import type { Arguments } from "./arguments.ts";

const CR = 13;
const STAR = 42;
const DOLLAR = 36;

/**
 * Parses a command from a log entry, where it is known to be complete and well formed. No limits are checked,
 * because a limit that changes in a later release must not change the meaning of old entries. Returns the
 * offset after the command.
 */
export function readWholeCommand(bytes: Buffer, at: number, args: Arguments): number {
  assert(bytes[at] === STAR, "a logged command is a RESP array");
  const count = numberAt(bytes, at + 1);
  args.reserve(count);
  let p = numberEnd;
  for (let i = 0; i < count; i++) {
    assert(bytes[p] === DOLLAR, "an argument of a logged command is a bulk");
    const size = numberAt(bytes, p + 1);
    args.start[i] = numberEnd;
    args.end[i] = numberEnd + size;
    p = numberEnd + size + 2;
  }
  assert(p <= bytes.length, "a logged command ends within its entry");
  args.bytes = bytes;
  args.count = count;
  args.from = at;
  args.to = p;
  return p;
}

/** Second output of `numberAt`: the offset after the number's CRLF. */
let numberEnd = 0;

function numberAt(bytes: Buffer, at: number): number {
  let value = 0;
  let p = at;
  for (let digit = bytes[p]!; digit !== CR; digit = bytes[++p]!) {
    assert(digit >= 0x30 && digit <= 0x39, "a number of a logged command has only digits");
    value = value * 10 + digit - 0x30;
  }
  numberEnd = p + 2;
  return value;
}
