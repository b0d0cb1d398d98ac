import assert from "node:assert/strict";
import { SearchError } from "../../src/search/errors.ts";
import type { Pattern, Query } from "../../src/search/query.ts";
import type { Schema } from "../../src/search/schema.ts";
import { parseSchema } from "../../src/search/syntax/schema.ts";

/** An index of hashes with every type of field. */
export const hashes: Schema = parseSchema(
  [
    "SCHEMA t TEXT INDEXEMPTY u TEXT NOSTEM g TAG c TAG CASESENSITIVE INDEXEMPTY INDEXMISSING a.b TAG n NUMERIC p GEO",
    "hidden TEXT SORTABLE NOINDEX v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
  ].flatMap((line) => line.split(" ")),
);

/** The vector [1.5, -2] as a parameter. */
export const blob: string = Buffer.from(Float32Array.of(1.5, -2).buffer).toString("latin1");

/** Returns the UTF-8 of a text, with one character per byte. */
export function bytesOf(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/** Returns the result of `run`, or the message of its SearchError. */
export function outcomeOf<Result>(run: () => Result): Result | string {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof SearchError)) throw error;
    assert.doesNotMatch(error.message, /[\r\n]/);
    assert.ok(error.message.length < 300, error.message);
    return error.message;
  }
}

/** Asserts that `actual` is the `expected` text, or a text that matches it. */
export function assertText(actual: unknown, expected: string | RegExp, input: string): void {
  if (typeof expected === "string") assert.equal(actual, expected, `${input}\n${actual}\n${expected}`);
  else assert.match(String(actual), expected, `${input}\n${actual}\n${expected}`);
}

/** Describes a parsed query in prefix notation, such as `and(t:red, g{a})`. */
export function describeQuery(query: Query): string {
  switch (query.kind) {
    case "all":
    case "none":
      return query.kind;
    case "and":
    case "or":
      return `${query.kind}(${query.operands.map(describeQuery).join(", ")})`;
    case "not":
    case "optional":
      return `${query.kind}(${describeQuery(query.operand)})`;
    case "weight":
      return `weight(${query.weight}, ${describeQuery(query.operand)})`;
    case "stem":
      return `${namesOf(query.fields)}:${query.word}`;
    case "word":
      return `${namesOf(query.fields)}=${describePattern(query.pattern)}`;
    case "phrase":
      return `${namesOf(query.fields)}="${query.words.join("+")}"`;
    case "tag":
      return `${query.field.name}{${describePattern(query.pattern)}}`;
    case "range":
      return `${query.field.name}[${query.min} ${query.max}]`;
    case "circle":
      return `${query.field.name}[${query.longitude} ${query.latitude} ${query.meters}]`;
    case "missing":
      return `missing(${query.field.name})`;
    case "near": {
      const { field, vector, name } = query.distance;
      return `near(${field.name}, ${query.radius}, [${vector.join(" ")}], ${name})`;
    }
  }
}

function namesOf(fields: readonly { readonly name: string }[]): string {
  return fields.map(({ name }) => name).join("|");
}

function describePattern(pattern: Pattern): string {
  if (pattern.match === "exact") return pattern.text;
  return `${pattern.match}${pattern.match === "fuzzy" ? pattern.edits : ""}<${pattern.text}>`;
}
