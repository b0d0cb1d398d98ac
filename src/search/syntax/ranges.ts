import { readDouble } from "../../base/math/parse-double.ts";
import { SearchError, unsupported } from "../errors.ts";
import type { Query } from "../query.ts";
import type { Field } from "../schema.ts";
import { parseVectorRange } from "./clauses.ts";
import type { QueryContext } from "./context.ts";
import { badArgument, shown } from "./errors.ts";
import { unescaped } from "./lexer.ts";
import { none } from "./operators.ts";

const metersPerUnit: ReadonlyMap<string, number> = new Map([
  ["m", 1],
  ["km", 1_000],
  ["mi", 1_609.34],
  ["ft", 0.3048],
]);
const shapeOperators: readonly string[] = ["WITHIN", "CONTAINS", "INTERSECTS", "DISJOINT"];

/** Parses the brackets after the field `name`: a number, a range, a circle or VECTOR_RANGE. */
export function parseRange(context: QueryContext, name: string): Query {
  const { lexer } = context;
  context.countCondition();
  lexer.nextValue();
  if (shapeOperators.some((keyword) => lexer.isKeyword(keyword)))
    throw unsupported(`the GEOSHAPE operator ${lexer.text}`, "use [longitude latitude radius unit]");
  const query = lexer.isKeyword("VECTOR_RANGE")
    ? parseVectorRange(context, name)
    : parseNumbers(context, context.indexedField(name));
  lexer.expect("]");
  return query;
}

function parseNumbers(context: QueryContext, field: Field | undefined): Query {
  const { lexer } = context;
  const first = parseBound(context);
  if (lexer.is("]") && !first.isExclusive) return rangeOf(field, first.value, first.value);
  const second = parseBound(context);
  if (lexer.is("term") && !first.isExclusive && !second.isExclusive)
    return parseCircle(context, field, first.value, second.value);
  const min = first.isExclusive ? above(first.value) : first.value;
  return rangeOf(field, min, second.isExclusive ? -above(-second.value) : second.value);
}

function parseBound(context: QueryContext): { value: number; isExclusive: boolean } {
  const { lexer } = context;
  let isExclusive = lexer.is("(");
  if (isExclusive) lexer.nextValue();
  let text = numberText(context);
  // The value of a parameter may have the parenthesis.
  if (text.startsWith("(")) {
    isExclusive = true;
    text = text.slice(1);
  }
  const value = numberOf(context, text);
  lexer.nextValue();
  return { value, isExclusive };
}

/** Returns the text of a number, which may be a parameter with a sign before its `$`. */
function numberText(context: QueryContext): string {
  const { text, isPlainTerm } = context.lexer;
  if (!isPlainTerm || !/^[+-]\$/.test(text)) return context.tokenValue();
  const value = context.parameter(text.slice(2));
  if (text[0] === "+") return value;
  return value.startsWith("-") ? value.slice(1) : `-${value.replace(/^\+/, "")}`;
}

function numberOf(context: QueryContext, text: string): number {
  const { lexer } = context;
  // Some libraries escape the sign and the point of a number.
  const value = readDouble(unescaped(text));
  if (value !== undefined) return value;
  if (!lexer.isParameter) lexer.fail();
  throw new SearchError(`Invalid numeric value (${shown(text)}) for parameter \`${shown(lexer.text)}\``);
}

/** Parses the number after an operator, as in `@price>=5`. */
export function parseComparison(context: QueryContext, field: Field | undefined, operator: string): Query {
  context.countCondition();
  context.lexer.nextValue();
  const value = numberOf(context, numberText(context));
  context.lexer.next();
  if (operator[0] === ">") return rangeOf(field, operator === ">" ? above(value) : value, Infinity);
  if (operator[0] === "<") return rangeOf(field, -Infinity, operator === "<" ? -above(-value) : value);
  const equal = rangeOf(field, value, value);
  return operator === "==" ? equal : { kind: "not", operand: equal };
}

function rangeOf(field: Field | undefined, min: number, max: number): Query {
  // Adding 0 turns -0 into 0.
  return field?.type === "NUMERIC" && min <= max
    ? { kind: "range", field, min: min + 0, max: max + 0 }
    : none;
}

const double = new Float64Array(1);
const doubleBits = new BigInt64Array(double.buffer);

/** Returns the smallest double above `value`, or NaN if there is none. */
function above(value: number): number {
  if (value === 0) return Number.MIN_VALUE;
  double[0] = value;
  doubleBits[0]! += value > 0 ? 1n : -1n;
  return double[0];
}

function parseCircle(
  context: QueryContext,
  field: Field | undefined,
  longitude: number,
  latitude: number,
): Query {
  const { lexer } = context;
  const radius = numberOf(context, numberText(context));
  lexer.nextValue();
  const unit = metersPerUnit.get(context.tokenValue().toLowerCase());
  lexer.nextValue();
  if (unit === undefined) throw badArgument("a circle", "the unit m, km, mi or ft");
  if (Math.abs(longitude) > 180 || Math.abs(latitude) > 90)
    throw badArgument("a circle", "a longitude from -180 to 180, and then a latitude from -90 to 90");
  if (radius < 0) throw badArgument("a circle", "a radius that is not negative");
  return field?.type === "GEO" ? { kind: "circle", field, longitude, latitude, meters: radius * unit } : none;
}
