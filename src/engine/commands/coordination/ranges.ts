import { writeKeyStateFromRange } from "../../../protocol/key-state.ts";
import { stepsPerLookup, stepsPerWalkedKey } from "../../costs.ts";
import { refusesWork } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import {
  countKeys,
  countKeysAt,
  forEachKey,
  forEachKeyAt,
  type KeyRange,
  type VisitKey,
} from "../../state/history/key-range.ts";
import type { KeyVersion } from "../../state/history/key-version.ts";
import { parseKeyRange } from "../../state/history/range-arguments.ts";
import { skipped } from "../../state/history/skipped-rows.ts";
import type { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject, rejectSyntax } from "../shared/errors.ts";
import { withOrderedIndex } from "../shared/key-order.ts";

/** RANGE, which reads keys in byte order. */
export const rangeCommands: EngineCommands = {
  range: {
    run: withOrderedIndex(countedRange),
    since: 5,
    allocates: "none",
    event: "none",
    needsOrder: true,
  },
};

interface RangeOptions {
  range: KeyRange;
  isReversed: boolean;
  /** The revision to read at, or 0 for the current one. */
  revision: number;
  limit: number;
  answer: "values" | "keys" | "count" | "full";
  /**
   * Whether TOTAL was given, which adds the number of keys in the whole range to a reply in the FULL format.
   */
  withTotal: boolean;
}

function countedRange(x: Execution): void {
  const before = skipped.rows;
  range(x);
  addWork(x, (skipped.rows - before) * stepsPerLookup);
}

/** RANGE PREFIX prefix | FROM key [TO key]  [REV] [AT revision] [LIMIT count] [KEYSONLY | COUNT | FULL [TOTAL]] */
function range(x: Execution): void {
  const options = readOptions(x);
  if (options === undefined) return;
  const { state, db, out, scratch } = x;
  const { revision, answer } = options;
  const isPast = revision !== 0 && revision < state.revision;
  if (revision > state.revision) {
    out.error(`ERR revision ${revision} has not come yet: the last one is ${state.revision}`);
    return;
  }
  if (isPast && (!state.history.isKept(db) || revision < state.history.oldest(db))) {
    const oldest = state.history.isKept(db) ? state.history.oldest(db) : state.revision;
    out.error(`COMPACTED revision ${revision} is forgotten: the oldest one that can be read is ${oldest}`);
    return;
  }
  if (answer === "count") {
    out.integer(countOf(x, options, isPast));
    return;
  }
  scratch.truncate(0);
  scratch.bulkBytes = 0;
  scratch.protocol = out.protocol;
  let count = 0;
  let hasMore = false;
  let lacksValue = false;
  let isRefused = false;
  visit(x, options, isPast, (key, version) => {
    hasMore = count === options.limit;
    if (hasMore || scratch.bulkBytes > x.state.limits.listingBytesMax) return false;
    lacksValue = version.isValueOmitted && answer !== "keys";
    if (lacksValue) return false;
    const steps = answer === "keys" ? 0 : version.value.stepsToFormat();
    isRefused = steps > 0 && refusesWork(x, steps);
    if (isRefused) return false;
    x.work += steps;
    writeKey(x, answer, key, version);
    count++;
    return true;
  });
  const isTooLarge = scratch.bulkBytes > x.state.limits.listingBytesMax;
  if (isRefused || lacksValue || isTooLarge) scratch.truncate(0);
  if (isRefused) return;
  x.work += count * stepsPerWalkedKey + scratch.bulkBytes;
  if (lacksValue) {
    out.error(
      `COMPACTED a value at revision ${revision} is too large to be kept: read the current revision, or use KEYSONLY`,
    );
    return;
  }
  if (isTooLarge) {
    out.error(
      `TOO_LARGE RANGE would answer more than ${x.state.limits.listingBytesMax} bytes, use LIMIT${orMoreMemory(x.state.limits, "listingBytesMax")}`,
    );
    return;
  }
  if (answer === "full") {
    out.array(options.withTotal ? 4 : 3);
    out.integer(isPast ? revision : state.revision);
    out.integer(hasMore ? 1 : 0);
    out.array(count);
  } else if (answer === "keys") out.array(count);
  else out.map(count);
  out.raw(scratch.cut(0));
  if (options.withTotal) out.integer(hasMore ? countOf(x, options, isPast) : count);
}

function countOf({ state, keyspace }: Execution, options: RangeOptions, isPast: boolean): number {
  return isPast
    ? countKeysAt(keyspace, state.history, options.range, options.revision)
    : countKeys(keyspace, options.range);
}

function visit(
  { state, keyspace }: Execution,
  { range: wanted, isReversed, revision, answer }: RangeOptions,
  isPast: boolean,
  visitKey: VisitKey,
): void {
  if (isPast)
    forEachKeyAt(keyspace, state.history, wanted, revision, visitKey, { keysOnly: answer === "keys" });
  else forEachKey(keyspace, wanted, isReversed, visitKey);
}

/**
 * Writes a key to `scratch` in the reply format `answer`. For a collection, the name of its type is written
 * in place of a value.
 */
function writeKey(
  { scratch }: Execution,
  answer: RangeOptions["answer"],
  key: Span,
  version: KeyVersion,
): void {
  if (answer === "full") scratch.array(2);
  scratch.bulk(key.bytes, key.from, key.to, key.view);
  if (answer === "full") writeKeyStateFromRange(scratch, version.typeName, version.value, version);
  else if (answer === "values") {
    const { value } = version;
    if (version.hasText) scratch.bulk(value.bytes, value.from, value.to, value.view);
    else scratch.bulkText(`(${version.typeName})`);
  }
}

function readOptions(x: Execution): RangeOptions | undefined {
  const { args } = x;
  const parsed = parseKeyRange(args, 1);
  if (parsed === undefined)
    return reject(x, "ERR syntax error: RANGE wants PREFIX prefix, or FROM key TO key");
  const options: RangeOptions = {
    range: parsed.range,
    isReversed: false,
    revision: 0,
    limit: Number.POSITIVE_INFINITY,
    answer: "values",
    withTotal: false,
  };
  for (let i = parsed.next; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (args.is(i, "rev")) options.isReversed = true;
    else if (args.is(i, "keysonly")) options.answer = "keys";
    else if (args.is(i, "count")) options.answer = "count";
    else if (args.is(i, "full")) options.answer = "full";
    else if (args.is(i, "total")) options.withTotal = true;
    else if (hasNext && (args.is(i, "at") || args.is(i, "limit"))) {
      const isLimit = args.is(i, "limit");
      const number = readInteger(x, ++i);
      if (number === undefined) return undefined;
      if (number < 1) return reject(x, `ERR ${isLimit ? "LIMIT" : "AT"} must be at least 1`);
      if (isLimit) options.limit = Number(number);
      else options.revision = Number(number);
    } else return rejectSyntax(x);
  }
  if (options.withTotal && options.answer !== "full")
    return reject(x, "ERR TOTAL goes with FULL: COUNT gives the number alone");
  if (options.isReversed && options.revision !== 0)
    return reject(x, "ERR REV and AT do not go together: earlier revisions are read forwards");
  return options;
}
