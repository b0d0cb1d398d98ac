import { isDeepStrictEqual } from "node:util";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { formatNumber, isList, type Value } from "../../../src/search/aggregation/rows.ts";
import { SearchError } from "../../../src/search/errors.ts";
import { show } from "../engine/harness.ts";
import { type PlainResult, type Properties, plainAggregation } from "./plain-aggregation.ts";
import type { Words } from "./random-documents.ts";
import type { ReadPoint } from "./read-point.ts";

/** Returns the result that FT.AGGREGATE must have, or undefined if it must fail. */
export function expectedRows({ index, documents }: ReadPoint, words: Words): PlainResult | undefined {
  try {
    return plainAggregation(index.schema, documents, words.slice(2));
  } catch (error) {
    if (error instanceof SearchError) return undefined;
    throw error;
  }
}

/** Describes how a reply of FT.AGGREGATE, without its cursor, differs from the expected one. Returns "" if it does not. */
export function differenceOfRows(words: Words, expected: PlainResult | undefined, reply: Reply): string {
  if (expected === undefined)
    return reply instanceof ReplyError
      ? ""
      : `${JSON.stringify(words)} must fail, but returns ${show(reply)}`;
  const wanted = [expected.total, ...expected.rows.map(flatten)];
  const actual = reply instanceof ReplyError ? [reply.message] : inResp2(reply);
  // The plain evaluation adds the parts of a score in another order.
  for (const [at, row] of actual.entries()) {
    const other = wanted[at];
    if (!Array.isArray(row) || !Array.isArray(other) || row[0] !== "__score") continue;
    if (Math.abs(Number(row[1]) - Number(other[1])) <= 1e-10 * Number(other[1])) row[1] = other[1];
  }
  if (isDeepStrictEqual(actual, wanted)) return "";
  const [command, got, right] = [words, actual, wanted].map((each) => JSON.stringify(each).slice(0, 2_000));
  return `An aggregation has wrong rows.\n  command: ${command}\n  reply: ${got}\n  expected: ${right}`;
}

function flatten(properties: Readonly<Properties> | ReadonlyMap<string, Value>): unknown[] {
  return [...properties].flatMap(([name, value]) => (value === undefined ? [] : [name, textOf(value)]));
}

function textOf(value: Value): unknown {
  if (typeof value === "number") return formatNumber(value);
  if (typeof value === "string" || value === null) return value;
  return isList(value) ? value.map(textOf) : flatten(value);
}

/** Returns the total and the rows, with strings for bytes and arrays for maps. */
function inResp2(reply: Reply): unknown[] {
  const plain = (value: Reply): unknown => {
    if (value instanceof Map) return [...value].flat().map(plain);
    return Array.isArray(value)
      ? value.map(plain)
      : Buffer.isBuffer(value)
        ? value.toString("latin1")
        : value;
  };
  const parts = plain(reply) as unknown[];
  if (!(reply instanceof Map)) return parts;
  const after = (name: string): unknown => parts[parts.indexOf(name) + 1];
  return [after("total_results"), ...(after("results") as unknown[][]).map(([, attributes]) => attributes)];
}
