import { parseInt64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { reject } from "../shared/errors.ts";
import { findString, readString } from "../shared/lookup.ts";
import { growValue } from "../shared/values.ts";

/** SETBIT and GETBIT. Bit 0 is the most significant bit of a value's first byte. */
export const bitCommands: EngineCommands = {
  setbit: { run: setbit, since: 4, allocates: "value", event: ["string", "setbit"] },
  getbit: { run: getbit, since: 4, allocates: "none", event: "none" },
};

/** The length in bits of the longest value that a command may write. */
export function writtenBitsMax({ state }: Execution): number {
  return state.valueBytesMax * 8;
}

/**
 * The length in bits of the longest string that Redis allows. Reads may use any offset below it, and return 0
 * past the end of the value.
 */
export const readBitsMax: number = limits.bulkBytesMax * 8;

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
  const old = bitAt(x, handle, offset);
  if (old !== bit) write(x, handle, offset, bit ?? 0);
  x.out.integer(old === 1 ? 1 : 0);
}

function write(x: Execution, handle: number, offset: number, bit: number): void {
  const { arena } = x.keyspace;
  const target = growValue(x, handle, (offset >>> 3) + 1);
  const bytes = bytesOf(arena, target);
  const at = valueStart(arena, target) + (offset >>> 3);
  const mask = 0x80 >>> (offset & 7);
  bytes[at] = bit === 1 ? bytes[at]! | mask : bytes[at]! & ~mask;
}

function getbit(x: Execution): void {
  const offset = readBitOffset(x, 2, readBitsMax);
  if (offset === undefined) return;
  const handle = readString(x, 1);
  if (handle !== undefined) x.out.integer(bitAt(x, handle, offset) ?? 0);
}

/**
 * Returns the bit at `offset` of a record's value, or undefined if the offset is past the end or `handle` is
 * 0 (a missing key).
 */
function bitAt(x: Execution, handle: number, offset: number): number | undefined {
  const { arena } = x.keyspace;
  const byte = offset >>> 3;
  if (handle === 0 || byte >= valueLength(arena, handle)) return undefined;
  return (bytesOf(arena, handle)[valueStart(arena, handle) + byte]! >>> (7 - (offset & 7))) & 1;
}
