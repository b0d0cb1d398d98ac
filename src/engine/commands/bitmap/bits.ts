import { parseInt64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { stringLength } from "../../storage/trees/head.ts";
import { openString } from "../../structures/strings/string-reader.ts";
import { reject } from "../shared/errors.ts";
import { findString, readStringInParts } from "../shared/lookup.ts";
import { beginEdit, overwrite } from "../string/in-place.ts";

/** SETBIT and GETBIT. Bit 0 is the most significant bit of a value's first byte. */
export const bitCommands: EngineCommands = {
  setbit: { run: setbit, since: 4, allocates: "value", event: ["string", "setbit"] },
  getbit: { run: getbit, since: 4, allocates: "none", event: "none" },
};

/** The length in bits of the longest value that a command may write. */
export function writtenBitsMax({ state }: Execution): number {
  return state.stringBytesMax * 8;
}

/**
 * The length in bits of the longest string that Redis allows. Reads may use any offset below it, and return 0
 * past the end of the value.
 */
export const readBitsMax: number = limits.stringBytesMax * 8;

const HASH = 35;

/**
 * Reads a bit offset from an argument. For fields of `width` bits, "#3" is the offset of the fourth field.
 * Replies with an error and returns undefined unless the offset is below `limit`.
 */
export function readBitOffset(x: Execution, index: number, limit: number, width = 0): number | undefined {
  const { bytes, start, end } = x.args;
  const first = start[index]!;
  const countsFields = width > 0 && first < end[index]! && bytes[first] === HASH;
  const number = parseInt64(bytes, countsFields ? first + 1 : first, end[index]!);
  const offset = number === undefined ? -1 : Number(number) * (countsFields ? width : 1);
  if (offset >= 0 && offset < limit) return offset;
  return reject(x, "ERR bit offset is not an integer or out of range");
}

function setbit(x: Execution): void {
  const offset = readBitOffset(x, 2, writtenBitsMax(x));
  if (offset === undefined) return;
  const bit = x.args.integer(3);
  if (bit !== 0 && bit !== 1) {
    x.out.error("ERR bit is not an integer or out of range");
    return;
  }
  const handle = findString(x, 1);
  if (handle === undefined) return;
  const at = offset >>> 3;
  const mask = 0x80 >>> (offset & 7);
  const old = byteAt(x, handle, at);
  edited[0] = bit === 1 ? old | mask : old & ~mask;
  if (edited[0] !== old || at >= stringLength(x.keyspace.arena, handle))
    overwrite(x, beginEdit(x, handle, at + 1), at, edited, 0, 1);
  x.out.integer((old & mask) === 0 ? 0 : 1);
}

function getbit(x: Execution): void {
  const offset = readBitOffset(x, 2, readBitsMax);
  if (offset === undefined) return;
  const handle = readStringInParts(x, 1);
  if (handle !== undefined) x.out.integer((byteAt(x, handle, offset >>> 3) >>> (7 - (offset & 7))) & 1);
}

/** Returns a byte of a record's string; 0 after its end and for handle 0. */
function byteAt(x: Execution, handle: number, at: number): number {
  const string = openString(x.keyspace, handle);
  return string.seek(at) ? string.segment.bytes[string.segment.from]! : 0;
}

const edited: Buffer = Buffer.alloc(1);
