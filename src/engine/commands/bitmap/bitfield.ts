import { readField, writeField } from "../../../base/bit-field.ts";
import { type Int64, parseInt64, toInt64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { stepsPerBitfieldOperation } from "../../costs.ts";
import { refusesMemory } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { stringLength } from "../../storage/trees/head.ts";
import { chunkBytes, chunkNodeBytes, openString } from "../../structures/strings/string-reader.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject, rejectSyntax } from "../shared/errors.ts";
import { findString, readStringInParts } from "../shared/lookup.ts";
import { replyInteger } from "../shared/reply.ts";
import { beginEdit, overwrite } from "../string/in-place.ts";
import { readBitOffset, readBitsMax, writtenBitsMax } from "./bits.ts";

/** BITFIELD and BITFIELD_RO, which access integers of any width at any bit offset of a string. */
export const bitfieldCommands: EngineCommands = {
  bitfield: { run: (x) => bitfield(x, true), since: 4, allocates: "value", event: ["string", "setbit"] },
  bitfield_ro: { run: (x) => bitfield(x, false), since: 4, allocates: "none", event: "none" },
};

type Overflow = "wrap" | "sat" | "fail";

/** One GET, SET or INCRBY subcommand of BITFIELD. */
interface Operation {
  readonly kind: "get" | "set" | "incrby";
  readonly isSigned: boolean;
  readonly width: number;
  readonly offset: number;
  /** The value for SET, or the increment for INCRBY. */
  readonly given: Int64;
  readonly overflow: Overflow;
}

function bitfield(x: Execution, mayWrite: boolean): void {
  const operations = readOperations(x);
  if (operations === undefined) return;
  const end = operations.reduce((most, one) => Math.max(most, one.kind === "get" ? 0 : endOf(one)), 0);
  if (end > 0 && !mayWrite) {
    x.out.error("ERR BITFIELD_RO only supports the GET subcommand");
    return;
  }
  const found = end === 0 ? readStringInParts(x, 1) : findString(x, 1);
  if (found === undefined) return;
  if (end > limits.valueBytesMax && refusesMemory(x, writtenChunks(operations) * chunkNodeBytes)) return;
  const value = new EditedValue(x, found);
  if (end > value.size) value.edit(end);
  x.work += operations.length * stepsPerBitfieldOperation;
  x.out.array(operations.length);
  for (const operation of operations) executeOperation(x, operation, value);
}

/** The length in bytes that a value needs to contain the operation's field. */
function endOf({ offset, width }: Operation): number {
  return Math.ceil((offset + width) / 8);
}

/** The number of distinct chunks that the operations can allocate or copy. */
function writtenChunks(operations: readonly Operation[]): number {
  const indexes = new Set<number>();
  for (const { kind, offset, width } of operations)
    if (kind !== "get")
      indexes.add(Math.floor(offset / 8 / chunkBytes)).add(Math.floor((offset + width - 1) / 8 / chunkBytes));
  return indexes.size;
}

/** The bytes that contain the current field. 64 bits span at most nine. */
const field: Buffer = Buffer.alloc(9);

/**
 * The string that BITFIELD works on. The key is marked as modified only when a field changes or the string
 * grows, so that WATCH is not triggered needlessly.
 */
class EditedValue {
  readonly #x: Execution;
  #handle: number;
  #isEdited = false;

  constructor(x: Execution, handle: number) {
    this.#x = x;
    this.#handle = handle;
  }

  get size(): number {
    return stringLength(this.#x.keyspace.arena, this.#handle);
  }

  read(operation: Operation): Int64 {
    const { offset, width, isSigned } = operation;
    openString(this.#x.keyspace, this.#handle).copyTo(field, 0, offset >>> 3, endOf(operation));
    return readField(field, 0, field.length, offset & 7, width, isSigned);
  }

  /** Replaces the field that was read last. */
  write(operation: Operation, number: Int64): void {
    const { offset, width } = operation;
    if (!this.#isEdited) this.edit(0);
    writeField(field, 0, offset & 7, width, number);
    overwrite(this.#x, this.#handle, offset >>> 3, field, 0, endOf(operation) - (offset >>> 3));
  }

  /** Marks the key as modified, and grows its value to at least `size` bytes. */
  edit(size: number): void {
    this.#handle = beginEdit(this.#x, this.#handle, size);
    this.#isEdited = true;
  }
}

/**
 * Executes one operation. SET replies with the old number, the others with the current one, and an overflow
 * under FAIL with null.
 */
function executeOperation(x: Execution, operation: Operation, value: EditedValue): void {
  const old = value.read(operation);
  if (operation.kind === "get") {
    replyInteger(x, old);
    return;
  }
  const next = nextNumber(operation, old);
  if (next === undefined) {
    x.out.null();
    return;
  }
  if (next !== old) value.write(operation, next);
  replyInteger(x, operation.kind === "set" ? old : next);
}

/** The number that SET or INCRBY stores. Undefined if it overflows and the mode is FAIL. */
function nextNumber(operation: Operation, old: Int64): Int64 | undefined {
  const { kind, isSigned, width, given, overflow } = operation;
  const wanted = kind === "set" ? given : sumOf(old, given);
  const maximum = largest(isSigned ? width - 1 : width);
  const minimum = !isSigned ? 0 : typeof maximum === "number" ? -maximum - 1 : -maximum - 1n;
  if (wanted <= maximum && wanted >= minimum) return wanted;
  if (overflow === "fail") return undefined;
  if (overflow === "sat")
    return toInt64(BigInt(saturatesToMax(operation, wanted, maximum) ? maximum : minimum));
  return toInt64((isSigned ? BigInt.asIntN : BigInt.asUintN)(width, BigInt(wanted)));
}

function sumOf(a: Int64, b: Int64): Int64 {
  const sum = typeof a === "number" && typeof b === "number" ? a + b : 0.5;
  return Number.isSafeInteger(sum) ? sum : toInt64(BigInt(a) + BigInt(b));
}

/** The largest unsigned number that fits in `bits` bits. */
function largest(bits: number): Int64 {
  return bits <= 52 ? 2 ** bits - 1 : 2n ** BigInt(bits) - 1n;
}

/**
 * Whether SAT clamps an overflowing number to the maximum. Redis also does so when SET gives a number below
 * the range of an unsigned field, or so far below that of a signed field that the difference needs more than
 * 63 bits.
 */
function saturatesToMax({ kind, isSigned, width }: Operation, wanted: Int64, most: Int64): boolean {
  if (wanted > most) return true;
  if (kind !== "set") return false;
  return !isSigned || (width < 64 && BigInt(most) - BigInt(wanted) >= 2n ** 63n);
}

/** Reads all operations. Replies with an error and returns undefined on invalid input. */
function readOperations(x: Execution): Operation[] | undefined {
  const { args } = x;
  const found: Operation[] = [];
  let overflow: Overflow = "wrap";
  for (let i = 2; i < args.count; i++) {
    const left = args.count - i - 1;
    if (args.is(i, "overflow") && left >= 1) {
      i++;
      const named = overflows.find((name) => args.is(i, name));
      if (named === undefined) return reject(x, "ERR Invalid OVERFLOW type specified");
      overflow = named;
      continue;
    }
    const kind = kinds.find((name) => args.is(i, name));
    if (kind === undefined || left < (kind === "get" ? 2 : 3)) return rejectSyntax(x);
    const operation = readOperation(x, i, kind, overflow);
    if (operation === undefined) return undefined;
    found.push(operation);
    i += kind === "get" ? 2 : 3;
  }
  return found;
}

const overflows: readonly Overflow[] = ["wrap", "sat", "fail"];
const kinds: readonly Operation["kind"][] = ["get", "set", "incrby"];

function readOperation(
  x: Execution,
  i: number,
  kind: Operation["kind"],
  overflow: Overflow,
): Operation | undefined {
  const width = readWidth(x, i + 1);
  if (width === 0) return undefined;
  const bits = Math.abs(width);
  // The last bit of a written field must be within the maximum value length.
  const maximum = kind === "get" ? readBitsMax : writtenBitsMax(x) - bits + 1;
  const offset = readBitOffset(x, i + 2, maximum, bits);
  if (offset === undefined) return undefined;
  const given = kind === "get" ? 0 : readInteger(x, i + 3);
  if (given === undefined) return undefined;
  return { kind, isSigned: width < 0, width: bits, offset, given, overflow };
}

const LETTER_I = 105;
const LETTER_U = 117;

/**
 * Parses a field type and returns its width, negative if signed: 8 for u8, -8 for i8. Replies with an error
 * and returns 0 on invalid input.
 */
function readWidth(x: Execution, index: number): number {
  const { bytes, start, end } = x.args;
  const first = start[index]!;
  const letter = first < end[index]! ? bytes[first] : 0;
  const width = parseInt64(bytes, first + 1, end[index]!) ?? 0;
  if (letter === LETTER_U && width >= 1 && width <= 63) return Number(width);
  if (letter === LETTER_I && width >= 1 && width <= 64) return -Number(width);
  x.out.error(
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
  );
  return 0;
}
