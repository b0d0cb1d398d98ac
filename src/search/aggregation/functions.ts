import { SearchError } from "../errors.ts";
import { metersBetween } from "../evaluation/locations.ts";
import { counterOf } from "../text/patterns.ts";
import { formatNumber, numberOf, type RowWork, type Value } from "./rows.ts";
import { type Day, dayOf, formatTime, parseTime, secondsMax, secondsPerDay } from "./times.ts";

/** A function of APPLY and FILTER. The caller counts the steps to read its arguments, and `work` any beyond those. */
export type Builtin = readonly [
  argumentsMin: number,
  argumentsMax: number,
  call: (args: readonly Value[], work: RowWork) => Value,
];

const isoFormat = "%FT%TZ";
/** Steps (engine/costs.ts) to create a string or format a number. */
const stepsPerString = 200;

/** The functions whose arguments are all evaluated first. The parser has `exists`, `case` and `matched_terms`. */
export const builtins: ReadonlyMap<string, Builtin> = new Map<string, Builtin>([
  ["abs", numeric(Math.abs)],
  ["ceil", numeric(Math.ceil)],
  ["floor", numeric(Math.floor)],
  ["exp", numeric(Math.exp)],
  ["log", numeric(Math.log)],
  ["log2", numeric(Math.log2)],
  ["sqrt", numeric(Math.sqrt)],
  ["lower", changingCase(0x41, 0x5a)],
  ["upper", changingCase(0x61, 0x7a)],
  ["strlen", [1, 1, ([text]) => stringOf(text).length]],
  ["startswith", [2, 2, ([text, prefix]) => Number(stringOf(text).startsWith(stringOf(prefix)))]],
  ["contains", [2, 2, ([text, part]) => counterOf(stringOf(part))(stringOf(text))]],
  ["substr", [3, 3, substring]],
  ["split", [1, 3, split]],
  ["format", [1, Number.POSITIVE_INFINITY, format]],
  ["to_number", [1, 1, ([value]) => operandOf(value)]],
  ["to_str", [1, 1, ([value]) => textOf(value)]],
  ["timefmt", [1, 2, timeText]],
  ["parsetime", [1, 2, ([text, form = isoFormat], work) => parseTime(stringOf(text), stringOf(form), work)]],
  ["minute", roundingTime(60)],
  ["hour", roundingTime(3_600)],
  ["day", roundingTime(secondsPerDay)],
  ["month", ofDay(({ day }, time) => time - (time % secondsPerDay) - (day - 1) * secondsPerDay)],
  ["dayofweek", ofDay(({ dayOfWeek }) => dayOfWeek % 7)],
  ["dayofmonth", ofDay(({ day }) => day)],
  ["dayofyear", ofDay(({ dayOfYear }) => dayOfYear - 1)],
  ["monthofyear", ofDay(({ month }) => month - 1)],
  ["year", ofDay(({ year }) => year)],
  ["geodistance", [2, 4, geoDistance]],
]);

/** Returns the number for an arithmetic operator. */
export function operandOf(value: Value | undefined): number {
  const number = numberOf(value);
  if (number === undefined)
    throw new SearchError("Invalid numeric value in an expression: remove such rows with FILTER");
  return number;
}

function stringOf(value: Value | undefined): string {
  if (typeof value !== "string")
    throw new SearchError("Invalid type for an argument of a function: expected a string");
  return value;
}

function textOf(value: Value | undefined): string {
  return typeof value === "number" ? formatNumber(value) : value === null ? "(null)" : stringOf(value);
}

/** Copies a part of a string, which in V8 would keep all of the original in memory. */
function detached(part: string): string {
  return part.length < 13 ? part : Buffer.from(part, "latin1").toString("latin1");
}

function numeric(compute: (number: number) => number): Builtin {
  return [1, 1, ([value]) => compute(numberOf(value) ?? Number.NaN)];
}

/** Returns a function that gives the ASCII letters in a range the other case. */
function changingCase(first: number, last: number): Builtin {
  const change = (text: string): string => {
    const bytes = Buffer.from(text, "latin1");
    for (let i = 0; i < bytes.length; i++) if (bytes[i]! >= first && bytes[i]! <= last) bytes[i]! ^= 0x20;
    return bytes.toString("latin1");
  };
  return [1, 1, ([text]) => (typeof text === "string" ? change(text) : null)];
}

function substring([value, offset, count]: readonly Value[]): string {
  const [text, start, length] = [stringOf(value), Math.trunc(operandOf(offset)), operandOf(count)];
  return start < -text.length ? "" : detached(text.slice(start).slice(0, length));
}

function split([value, separators = ",", stripped = " "]: readonly Value[], work: RowWork): Value {
  const text = stringOf(value);
  const [isSeparator, isStripped] = [new Set(stringOf(separators)), new Set(stringOf(stripped))];
  work.spend(20 * text.length);
  const parts: string[] = [];
  for (let from = 0, end = 0; from < text.length; from = ++end) {
    while (end < text.length && !isSeparator.has(text[end]!)) end++;
    let to = end;
    while (from < to && isStripped.has(text[from]!)) from++;
    while (from < to && isStripped.has(text[to - 1]!)) to--;
    work.spend(stepsPerString);
    if (from < to) parts.push(detached(text.slice(from, to)));
  }
  return parts;
}

function format([template, ...values]: readonly Value[], work: RowWork): string {
  let next = 0;
  return stringOf(template).replace(/%.?/gs, (directive) => {
    work.spend(stepsPerString);
    if (directive === "%%") return "%";
    if (directive !== "%s") throw new SearchError("Unknown format specifier passed: use %s or %%");
    if (next === values.length) throw new SearchError("Not enough arguments for format");
    return textOf(values[next++]);
  });
}

/** Returns a Unix time in whole seconds, if the value is one from `min` on. */
function timeOf(value: Value | undefined, min: number): number | undefined {
  const time = numberOf(value);
  return time !== undefined && time >= min && time <= secondsMax ? Math.trunc(time) : undefined;
}

function timeText([value, form = isoFormat]: readonly Value[], work: RowWork): Value {
  const [time, template] = [timeOf(value, -secondsMax), stringOf(form)];
  return time === undefined ? null : formatTime(time, template, work) || null;
}

function ofTime(compute: (time: number, work: RowWork) => number): Builtin {
  const call: Builtin[2] = ([value], work) => {
    const time = timeOf(value, 0);
    return time === undefined ? null : compute(time, work);
  };
  return [1, 1, call];
}

function roundingTime(seconds: number): Builtin {
  return ofTime((time) => time - (time % seconds));
}

function ofDay(read: (day: Day, time: number) => number): Builtin {
  return ofTime((time, work) => read(dayOf(time, work), time));
}

/** Returns the meters between two places, each of which is two numbers or one string. It is NaN for other arguments. */
function geoDistance(args: readonly Value[], work: RowWork): number {
  work.spend(4 * stepsPerString);
  const parts = args.flatMap((value): Value[] =>
    typeof value === "string" ? value.split(/, *| /, 3) : [value],
  );
  if (parts.length !== 4) return Number.NaN;
  const [a, b, c, d] = parts.map((part) => numberOf(part) ?? Number.NaN);
  return Math.round(100 * metersBetween(a!, b!, c!, d!)) / 100;
}
