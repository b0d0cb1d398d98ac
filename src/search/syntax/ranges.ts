import { readDouble } from "../../base/math/parse-double.ts";
import { SearchError, unsupported } from "../errors.ts";
import type { Query } from "../query.ts";
import type { NumericField } from "../schema.ts";
import type { SearchArguments } from "./arguments.ts";
import { parseVectorRange } from "./clauses.ts";
import type { FieldName, QueryContext } from "./context.ts";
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

interface Bound {
  readonly value: number;
  readonly isExclusive: boolean;
}

/** Parses the brackets after a field: a number, a range, a circle or VECTOR_RANGE. */
export function parseRange(context: QueryContext, field: FieldName): Query {
  const { lexer } = context;
  context.countCondition();
  lexer.nextValue();
  if (shapeOperators.some((keyword) => lexer.isKeyword(keyword)))
    throw unsupported(`the GEOSHAPE operator ${lexer.text}`, "use [longitude latitude radius unit]");
  const query = lexer.isKeyword("VECTOR_RANGE")
    ? parseVectorRange(context, field.name)
    : parseNumbers(context, field);
  lexer.expect("]");
  return query;
}

function parseNumbers(context: QueryContext, field: FieldName): Query {
  const { lexer } = context;
  const first = parseBound(context);
  const second = lexer.is("]") && !first.isExclusive ? first : parseBound(context);
  if (!lexer.is("term") || first.isExclusive || second.isExclusive)
    return between(context, field, first, second);
  const radius = numberOf(context, numberText(context));
  lexer.nextValue();
  const unit = context.tokenValue();
  lexer.nextValue();
  return circleOf(context, field, [first.value, second.value, radius], unit);
}

/** Makes a condition of FILTER or GEOFILTER, once the dialect is known. */
export type Filter = (context: QueryContext) => Query;

/** Parses the arguments of FILTER or GEOFILTER. */
export function parseFilter(args: SearchArguments, option: "FILTER" | "GEOFILTER"): Filter {
  const field = { name: args.text(option) };
  const number = (text: string = args.text(option)): number => {
    const value = readDouble(text);
    if (value === undefined) throw badArgument(option, `a number instead of \`${shown(text)}\``);
    return value;
  };
  if (option === "GEOFILTER") {
    const [numbers, unit] = [[number(), number(), number()] as const, args.text(option)];
    return (context) => circleOf(context, field, numbers, unit);
  }
  const bound = (text: string): Bound => ({
    value: number(text.replace(/^\(/, "")),
    isExclusive: text.startsWith("("),
  });
  const [min, max] = [bound(args.text(option)), bound(args.text(option))];
  return (context) => between(context, field, min, max);
}

function between(context: QueryContext, field: FieldName, min: Bound, max: Bound): Query {
  return rangeOf(
    context.typedField(field, "NUMERIC"),
    min.isExclusive ? above(min.value) : min.value,
    max.isExclusive ? -above(-max.value) : max.value,
  );
}

function parseBound(context: QueryContext): Bound {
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
export function parseComparison(context: QueryContext, name: FieldName, operator: string): Query {
  const field = context.typedField(name, "NUMERIC");
  context.countCondition();
  context.lexer.nextValue();
  const value = numberOf(context, numberText(context));
  context.lexer.next();
  if (operator[0] === ">") return rangeOf(field, operator === ">" ? above(value) : value, Infinity);
  if (operator[0] === "<") return rangeOf(field, -Infinity, operator === "<" ? -above(-value) : value);
  const equal = rangeOf(field, value, value);
  return operator === "==" ? equal : { kind: "not", operand: equal };
}

function rangeOf(field: NumericField | undefined, min: number, max: number): Query {
  // Adding 0 turns -0 into 0.
  return field !== undefined && min <= max ? { kind: "range", field, min: min + 0, max: max + 0 } : none;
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

function circleOf(
  context: QueryContext,
  name: FieldName,
  [longitude, latitude, radius]: readonly [number, number, number],
  unitName: string,
): Query {
  const unit = metersPerUnit.get(unitName.toLowerCase());
  if (unit === undefined) throw badArgument("a circle", "the unit m, km, mi or ft");
  if (Math.abs(longitude) > 180 || Math.abs(latitude) > 90)
    throw badArgument("a circle", "a longitude from -180 to 180, and then a latitude from -90 to 90");
  if (radius < 0) throw badArgument("a circle", "a radius that is not negative");
  const field = context.typedField(name, "GEO");
  return field === undefined ? none : { kind: "circle", field, longitude, latitude, meters: radius * unit };
}
