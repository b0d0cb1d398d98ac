import { unsupported } from "../errors.ts";
import { shown } from "../syntax/errors.ts";
import type { RowWork } from "./rows.ts";

/** A day of the calendar. Like all times here, it is in UTC. */
export type Day = Pick<
  Temporal.PlainDate,
  "year" | "month" | "day" | "dayOfWeek" | "dayOfYear" | "weekOfYear" | "yearOfWeek"
>;

/** Returns a part of a time. `time` is the number of seconds since midnight. */
type Reader<Part> = (day: Day, time: number, unix: number) => Part;

export const secondsPerDay = 86_400;
/** The range of Temporal. */
export const secondsMax: number = 100_000_000 * secondsPerDay;

/** Temporal takes microseconds for a date, and most rows of an aggregation share their day with others. */
const recentDays = new Map<number, Day>();
const recentDaysMax = 8_192;
/** The rows of an aggregation usually have the same format. */
let lastFormat: { readonly text: string; readonly parts: readonly Reader<string>[] } | undefined;

/** Steps (engine/costs.ts) to convert a date, to parse one byte of a format, and to format one directive. */
const stepsPerDate = 5_000;
const stepsPerFormatByte = 1_000;
const stepsPerDirective = 150;

/** Returns the day of a Unix time. */
export function dayOf(seconds: number, work: RowWork): Day {
  const days = Math.floor(seconds / secondsPerDay);
  let found = recentDays.get(days);
  if (found === undefined) {
    work.spend(stepsPerDate);
    const date = new Temporal.PlainDate(1970, 1, 1).add({ days });
    const { year, month, day, dayOfWeek, dayOfYear, weekOfYear, yearOfWeek } = date;
    found = { year, month, day, dayOfWeek, dayOfYear, weekOfYear, yearOfWeek };
    if (recentDays.size === recentDaysMax) recentDays.clear();
    recentDays.set(days, found);
  }
  return found;
}

/** Formats a Unix time in whole seconds like strftime in the C locale. */
export function formatTime(seconds: number, format: string, work: RowWork): string {
  work.spend(stepsPerDirective * format.length);
  if (lastFormat?.text !== format) {
    work.spend(stepsPerFormatByte * format.length);
    lastFormat = { text: format, parts: [...expanded(format).matchAll(formatTokens)].map(formatterOf) };
  }
  const day = dayOf(seconds, work);
  const time = seconds - Math.floor(seconds / secondsPerDay) * secondsPerDay;
  return lastFormat.parts.map((part) => part(day, time, seconds)).join("");
}

function formatterOf([token, flag, letter]: RegExpExecArray): Reader<string> {
  if (letter === undefined) return () => token;
  const [width = 0, read] = numbers[letter] ?? [];
  if (read === undefined) return names[letter] ?? rejected(token);
  const padding = flag === "_" || (flag === "" && "ekl".includes(letter)) ? " " : "0";
  return (day, time, unix) => String(read(day, time, unix)).padStart(flag === "-" ? 0 : width, padding);
}

/** Parses the start of a text like strptime in the C locale. Returns the Unix time, or null if the text does not fit. */
export function parseTime(text: string, format: string, work: RowWork): number | null {
  work.spend(stepsPerDate + stepsPerFormatByte * format.length);
  const read: Record<string, number | undefined> = {};
  let rest = text;
  for (const [token, , letter] of expanded(format).matchAll(formatTokens)) {
    if (token !== "%%" && (letter !== undefined || token.trim() === "")) rest = rest.trimStart();
    if (letter === undefined || letter === "%") {
      const literal = letter ?? token.trim();
      if (!rest.startsWith(literal)) return null;
      rest = rest.slice(literal.length);
      continue;
    }
    const [name, pattern, convert] = parsers[letter] ?? rejected(token);
    const match = pattern.exec(rest)?.[0];
    if (match === undefined || Number.isNaN(convert(match))) return null;
    read[name] = convert(match);
    rest = rest.slice(match.length);
  }
  // As in C, the default is the day before 1 January 1900.
  const { year = 1900, month = 1, day = 0, dayOfYear, unix } = read;
  const { hour = 0, clockHour, noon = 0, minute = 0, second = 0, offset = 0 } = read;
  if (unix !== undefined) return unix;
  const hours = clockHour === undefined ? hour : (clockHour % 12) + noon;
  const first = new Temporal.PlainDate(year, dayOfYear === undefined ? month : 1, 1);
  const days = first.since("1970-01-01").days + (dayOfYear ?? day) - 1;
  return days * secondsPerDay + hours * 3_600 + minute * 60 + second - offset;
}

/** Replaces the directives that stand for other text. */
function expanded(format: string): string {
  return format.replace(formatTokens, (token, _, letter: string = "") => abbreviations[letter] ?? token);
}

function rejected(directive: string): never {
  throw unsupported(`the time format \`${shown(directive)}\``, "use the directives of strftime");
}

const formatTokens = /%([-_0]?)[EO]?(.?)|[^%]/gs;
const months = "January February March April May June July August September October November December".split(
  " ",
);
const weekdays = "Monday Tuesday Wednesday Thursday Friday Saturday Sunday".split(" ");

type ByLetter<Entry> = Readonly<Record<string, Entry | undefined>>;

const abbreviations: ByLetter<string> = {
  c: "%a %b %e %H:%M:%S %Y",
  D: "%m/%d/%y",
  F: "%Y-%m-%d",
  h: "%b",
  n: "\n",
  r: "%I:%M:%S %p",
  R: "%H:%M",
  t: "\t",
  T: "%H:%M:%S",
  x: "%m/%d/%y",
  X: "%H:%M:%S",
};

const numbers: ByLetter<readonly [width: number, read: Reader<number>]> = {
  C: [2, ({ year }) => Math.floor(year / 100)],
  d: [2, ({ day }) => day],
  e: [2, ({ day }) => day],
  g: [2, ({ yearOfWeek }) => yearOfWeek! % 100],
  G: [1, ({ yearOfWeek }) => yearOfWeek!],
  H: [2, (_, time) => Math.floor(time / 3_600)],
  I: [2, (_, time) => Math.floor(time / 3_600) % 12 || 12],
  j: [3, ({ dayOfYear }) => dayOfYear],
  k: [2, (_, time) => Math.floor(time / 3_600)],
  l: [2, (_, time) => Math.floor(time / 3_600) % 12 || 12],
  m: [2, ({ month }) => month],
  M: [2, (_, time) => Math.floor(time / 60) % 60],
  s: [1, (_, __, unix) => unix],
  S: [2, (_, time) => time % 60],
  u: [1, ({ dayOfWeek }) => dayOfWeek],
  U: [2, ({ dayOfYear, dayOfWeek }) => Math.floor((dayOfYear + 6 - (dayOfWeek % 7)) / 7)],
  V: [2, ({ weekOfYear }) => weekOfYear!],
  w: [1, ({ dayOfWeek }) => dayOfWeek % 7],
  W: [2, ({ dayOfYear, dayOfWeek }) => Math.floor((dayOfYear + 7 - dayOfWeek) / 7)],
  y: [2, ({ year }) => year % 100],
  Y: [1, ({ year }) => year],
};

const names: ByLetter<Reader<string>> = {
  a: ({ dayOfWeek }) => weekdays[dayOfWeek - 1]!.slice(0, 3),
  A: ({ dayOfWeek }) => weekdays[dayOfWeek - 1]!,
  b: ({ month }) => months[month - 1]!.slice(0, 3),
  B: ({ month }) => months[month - 1]!,
  p: (_, time) => (time < secondsPerDay / 2 ? "AM" : "PM"),
  P: (_, time) => (time < secondsPerDay / 2 ? "am" : "pm"),
  z: () => "+0000",
  Z: () => "GMT",
  "%": () => "%",
};

type Parser = readonly [name: string, pattern: RegExp, convert: (text: string) => number];

function nameParser(name: string, list: readonly string[]): Parser {
  const short = list.map((each) => each.slice(0, 3).toLowerCase());
  const pattern = new RegExp(`^(?:${[...list, ...short].join("|")})`, "i");
  return [name, pattern, (text) => short.indexOf(text.slice(0, 3).toLowerCase()) + 1];
}

function offsetOf(zone: string): number {
  const digits = zone.replace(/\D/g, "").padEnd(4, "0");
  return (zone.startsWith("-") ? -60 : 60) * (60 * Number(digits.slice(0, 2)) + Number(digits.slice(2)));
}

/** Returns a parser of up to as many digits as `max` has. A number out of range is NaN. */
function numberParser(name: string, min: number, max: number): Parser {
  const pattern = new RegExp(`^\\d{1,${String(max).length}}`);
  return [name, pattern, (text) => (Number(text) >= min && Number(text) <= max ? Number(text) : Number.NaN)];
}

const parsers: ByLetter<Parser> = {
  a: nameParser("weekday", weekdays),
  A: nameParser("weekday", weekdays),
  b: nameParser("month", months),
  B: nameParser("month", months),
  d: numberParser("day", 1, 31),
  e: numberParser("day", 1, 31),
  H: numberParser("hour", 0, 23),
  I: numberParser("clockHour", 1, 12),
  j: numberParser("dayOfYear", 1, 366),
  m: numberParser("month", 1, 12),
  M: numberParser("minute", 0, 59),
  p: ["noon", /^[ap]m/i, (text) => (/p/i.test(text) ? 12 : 0)],
  s: numberParser("unix", 0, secondsMax),
  S: numberParser("second", 0, 61),
  y: ["year", /^\d\d?/, (text) => Number(text) + (Number(text) < 69 ? 2000 : 1900)],
  Y: numberParser("year", 0, 9_999),
  z: ["offset", /^(?:Z|[+-]\d\d(?::?[0-5]\d)?)/, offsetOf],
  Z: ["zone", /^(?:UTC|GMT)/, () => 0],
};
