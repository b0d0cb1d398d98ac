import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { stringLength } from "../../storage/trees/head.ts";
import { readInteger } from "../shared/arguments.ts";
import { findString } from "../shared/lookup.ts";
import { putArgument } from "../shared/values.ts";
import { beginEdit, overwrite } from "./in-place.ts";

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
  const size = stringLength(x.keyspace.arena, handle);
  if (!isShortEnough(x, size + added)) return;
  // Such strings are usually read whole, which needs no copy while they are contiguous.
  writeArgument(x, beginEdit(x, handle, size + added, limits.valueBytesMax), size, 2);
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
  const before = stringLength(x.keyspace.arena, handle);
  const added = x.args.lengthOf(3);
  if (added === 0) {
    x.out.integer(before);
    return;
  }
  const offset = Number(given);
  if (!isShortEnough(x, offset + added)) return;
  // As in Redis, SETRANGE on a missing key allocates the whole string.
  const contiguousBytesMax = handle === 0 ? limits.valueBytesMax : limits.editedBytesMax;
  writeArgument(x, beginEdit(x, handle, offset + added, contiguousBytesMax), offset, 3);
  x.out.integer(Math.max(before, offset + added));
}

function isShortEnough(x: Execution, size: number): boolean {
  if (size <= x.state.stringBytesMax) return true;
  x.out.error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  return false;
}

function writeArgument(x: Execution, handle: number, offset: number, index: number): void {
  const { bytes, start, end } = x.args;
  overwrite(x, handle, offset, bytes, start[index]!, end[index]!);
}
