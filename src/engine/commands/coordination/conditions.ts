import { type Int64, parseInt64 } from "../../../base/int64.ts";
import { parseDouble } from "../../../base/math/parse-double.ts";
import { viewOf } from "../../../base/words.ts";
import { type Condition, readConditions } from "../../../protocol/conditions.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { KeyVersion } from "../../state/history/key-version.ts";
import { kinds } from "../../storage/trees/head.ts";
import { findKey } from "../shared/lookup.ts";

/** IF and ELSE, which decide which commands of a transaction are executed. */
export const conditionCommands: EngineCommands = {
  if: { run: decide, since: 7, allocates: "none", event: "none" },
  else: { run: switchBranch, since: 7, allocates: "none", event: "none" },
};

/** IF key property comparison operand [AND …]: replies with 1 if all conditions hold, else 0. */
function decide(x: Execution): void {
  const { state, out } = x;
  if (!state.isInTransaction) {
    out.error("ERR IF without MULTI");
    return;
  }
  const conditions = readConditions(x.args);
  if (typeof conditions === "string") {
    x.executor.branch.takeNone();
    out.error(conditions);
    return;
  }
  const holds = conditions.every((condition) => isFulfilled(x, condition));
  x.executor.branch.decide(holds);
  out.integer(holds ? 1 : 0);
}

/** ELSE: replies with 1 if the commands after it are executed, else 0. */
function switchBranch({ state, executor, out }: Execution): void {
  if (!state.isInTransaction) {
    out.error("ERR ELSE without MULTI");
    return;
  }
  executor.branch.enterElse();
  out.integer(executor.branch.isSkipping ? 0 : 1);
}

function isFulfilled(x: Execution, condition: Condition): boolean {
  version.readRecord(x.keyspace, findKey(x, condition.key));
  const order = orderOf(x, condition);
  return order !== undefined && condition.allows(order);
}

/**
 * Compares a property of the key that was read into `version` with the condition's operand. Returns a
 * negative number, 0 or a positive number if the property is less, equal or greater, and undefined if the key
 * lacks the property. A missing key has no value, but counts as the number 0, as for INCR. A collection has
 * neither a value nor a number. The value of a JSON document is its text, and it has no number.
 */
function orderOf(x: Execution, { attribute, operand, number }: Condition): number | undefined {
  const { args } = x;
  const { exists, value, lease } = version;
  const from = args.start[operand]!;
  const to = args.end[operand]!;
  if (attribute === "number") {
    const operandNumber = numberIn(args.bytes, from, to);
    // A chunked string is too long to be a number, and yields only a prefix here.
    const isWhole = version.kind === kinds.string && value.comparable(0).length === value.length;
    const actual = !exists ? 0 : isWhole ? numberIn(value.bytes, value.from, value.to) : undefined;
    return actual === undefined || operandNumber === undefined ? undefined : compare(actual, operandNumber);
  }
  if (attribute === "value") {
    if (!exists || !version.hasText) return undefined;
    x.work += value.stepsToFormat(to - from);
    return value.comparable(to - from).compare(args.bytes, from, to);
  }
  if (!exists) return compare(0, number);
  if (attribute === "lease") return compare(lease === undefined ? 0 : viewOf(lease).getBigInt64(0), number);
  return compare(attribute === "revision" ? version.modified : version[attribute], number);
}

/** Parses a number, without loss of precision if it is an integer. */
function numberIn(bytes: Buffer, from: number, to: number): Int64 | undefined {
  return parseInt64(bytes, from, to) ?? parseDouble(bytes, from, to);
}

function compare(a: Int64, b: Int64): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

const version: KeyVersion = new KeyVersion();
