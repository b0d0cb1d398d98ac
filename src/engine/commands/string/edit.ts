import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { readInteger } from "../shared/arguments.ts";
import { findString } from "../shared/lookup.ts";
import { growValue, putArgument } from "../shared/values.ts";

/** Commands that change a part of a string. */
export const stringEditCommands: EngineCommands = {
  append: { run: append, since: 1, allocates: "value", event: ["string", "append"] },
  setrange: { run: setrange, since: 1, allocates: "value", event: ["string", "setrange"] },
};

function append(x: Execution): void {
  const handle = findString(x, 1);
  if (handle === undefined) return;
  const added = x.args.lengthOf(2);
  if (handle === 0) {
    putArgument(x, 1, 2, 0);
    x.out.integer(added);
    return;
  }
  const size = valueLength(x.keyspace.arena, handle);
  if (!isShortEnough(x, size + added)) return;
  overwrite(x, handle, size, 2);
  x.out.integer(size + added);
}

function setrange(x: Execution): void {
  const given = readInteger(x, 2);
  if (given === undefined) return;
  if (given < 0) {
    x.out.error("ERR offset is out of range");
    return;
  }
  const handle = findString(x, 1);
  if (handle === undefined) return;
  const before = handle === 0 ? 0 : valueLength(x.keyspace.arena, handle);
  const added = x.args.lengthOf(3);
  if (added === 0) {
    x.out.integer(before);
    return;
  }
  const offset = Number(given);
  if (!isShortEnough(x, offset + added)) return;
  overwrite(x, handle, offset, 3);
  x.out.integer(Math.max(before, offset + added));
}

function isShortEnough(x: Execution, size: number): boolean {
  if (size <= x.state.valueBytesMax) return true;
  x.out.error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  return false;
}

/** Copies argument `index` into the first key's value at `offset`, growing the value if needed. */
function overwrite(x: Execution, handle: number, offset: number, index: number): void {
  const { args } = x;
  const { arena } = x.keyspace;
  const target = growValue(x, handle, offset + args.lengthOf(index));
  const at = valueStart(arena, target) + offset;
  args.bytes.copy(bytesOf(arena, target), at, args.start[index]!, args.end[index]!);
}
