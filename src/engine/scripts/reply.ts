import { allocateExternal, spend } from "../../lua/budget.ts";
import { fieldOf } from "../../lua/run/access.ts";
import { Table } from "../../lua/table.ts";
import type { Value } from "../../lua/value.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { singleLine } from "../../protocol/text-bytes.ts";
import { client } from "./redis-library.ts";

/** The maximum nesting depth of a reply. Deeper parts become errors. */
const depthMax = 100;

/**
 * Writes a script's result as the reply to its client. `protocol` is the one that the script chose with
 * redis.setresp, which decides how booleans are written.
 */
export function writeValue(out: ReplyWriter, value: Value, protocol: number, depth = 0): void {
  spend(typeof value === "string" ? 20 + value.length : 20);
  if (typeof value === "string") {
    allocateExternal(value.length);
    out.bulkText(value);
  } else if (typeof value === "number") writeInteger(out, value);
  else if (typeof value === "boolean") writeBoolean(out, value, protocol);
  else if (!(value instanceof Table)) out.null();
  else if (depth > depthMax) out.error("ERR reached lua stack limit");
  else writeTable(out, value, protocol, depth + 1);
}

/** Writes a number truncated to an integer. One that does not fit in 64 bits becomes -2^63, as on x86. */
function writeInteger(out: ReplyWriter, value: number): void {
  if (Number.isSafeInteger(value)) out.integer(value);
  else if (Math.abs(value) < 2 ** 53) out.integer(Math.trunc(value));
  else out.bigInteger(Math.abs(value) < 2 ** 63 ? BigInt(value) : -(2n ** 63n));
}

function writeBoolean(out: ReplyWriter, value: boolean, protocol: number): void {
  if (protocol === 3) out.boolean(value);
  else if (value) out.integer(1);
  else out.null();
}

/**
 * Writes a table as an array, unless it has a special field (err, ok, double, map, set, big_number or
 * verbatim_string). The first of those that is present determines the reply type.
 */
function writeTable(out: ReplyWriter, table: Table, protocol: number, depth: number): void {
  spend(100);
  if (table.isList) {
    writeArray(out, table, protocol, depth);
    return;
  }
  const error = textOf(table, "err");
  if (typeof error === "string") {
    client.writeError(out, table, error);
    return;
  }
  const status = textOf(table, "ok");
  if (typeof status === "string") {
    out.simple(singleLine(status));
    return;
  }
  const double = fieldOf(table, "double");
  if (typeof double === "number") {
    out.double(double);
    return;
  }
  const map = fieldOf(table, "map");
  if (map instanceof Table) {
    writeEntries(out, map, protocol, depth, true);
    return;
  }
  const set = fieldOf(table, "set");
  if (set instanceof Table) {
    writeEntries(out, set, protocol, depth, false);
    return;
  }
  const big = textOf(table, "big_number");
  if (typeof big === "string") {
    out.bigNumber(singleLine(big));
    return;
  }
  const verbatim = fieldOf(table, "verbatim_string");
  if (verbatim instanceof Table) {
    const text = textOf(verbatim, "string");
    const format = fieldOf(verbatim, "format");
    if (typeof text === "string" && typeof format === "string") {
      out.verbatim(format.slice(0, 3).padEnd(3), text);
      return;
    }
  }
  writeArray(out, table, protocol, depth);
}

/** Returns a table field. If it is a string, charges the script's CPU budget for writing it to the reply. */
function textOf(table: Table, name: string): Value {
  const value = fieldOf(table, name);
  if (typeof value === "string") spend(2 * value.length);
  return value;
}

function writeEntries(out: ReplyWriter, table: Table, protocol: number, depth: number, isMap: boolean): void {
  let count = 0;
  for (let at = table.entryFrom(0); at >= 0; at = table.entryFrom(at + 1)) count++;
  if (isMap) out.map(count);
  else out.set(count);
  for (let at = table.entryFrom(0); at >= 0; at = table.entryFrom(at + 1)) {
    writeValue(out, table.keyAt(at), protocol, depth);
    if (isMap) writeValue(out, table.valueAt(at), protocol, depth);
  }
}

/** Writes a table's elements as an array, up to the first nil. */
function writeArray(out: ReplyWriter, table: Table, protocol: number, depth: number): void {
  let size = 0;
  while (table.get(size + 1) !== undefined) size++;
  out.array(size);
  for (let i = 1; i <= size; i++) writeValue(out, table.get(i), protocol, depth);
}
