import { isBigIntObject, isBoxedPrimitive, isDate, isStringObject, isSymbolObject } from "node:util/types";
import { limits } from "../../base/limits.ts";
import { KvClientError } from "../errors.ts";

/** A value that a JSON document can hold. An integer outside the safe range of `number` is a bigint. */
export type JsonValue =
  null | boolean | number | bigint | string | JsonValue[] | { [name: string]: JsonValue };

/** Like `JSON.parse`, but passes the digits of each unsafe integer to `convert` instead of rounding it. */
export function parseJson(text: string, convert: (digits: string) => unknown = BigInt): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  // A reviver sees a number only after it has been rounded, so each is replaced by its index in `numbers`.
  const numbers: unknown[] = [];
  let isInString = false;
  const indexed = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    if (token === '"' || isInString) return token;
    return String(numbers.push(isUnsafeInteger(token) ? convert(token) : Number(token)) - 1);
  });
  return JSON.parse(indexed, (_, value: unknown) => (typeof value === "number" ? numbers[value] : value));
}

export function isUnsafeInteger(text: string): boolean {
  return /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text));
}

/**
 * Like `JSON.stringify`, but also accepts bigints of up to 64 bits. Throws `KvClientError` ERR where that returns
 * undefined, and for a value that is circular or nested too deeply for a document.
 */
export function stringifyJson(value: unknown): string {
  return stringify(value, () => undefined);
}

/** Like `stringifyJson`, but throws for NaN, an infinity or an invalid date, instead of converting it to null. */
export function stringifyStrictly(value: unknown): string {
  return stringify(value, invalidValueError);
}

/**
 * Like `stringifyJson`, for a merge patch. Throws for a value that is not null but would delete a member. An array
 * replaces the old value as a whole, so a null in it deletes nothing.
 */
export function stringifyPatch(patch: unknown): string {
  return stringify(patch, (given, value, path) =>
    JSON.isRawJSON(given) || path.some((step) => typeof step === "number")
      ? undefined
      : (invalidValueError(given, value) ?? "toJSON returns null, which would delete it; pass null to do so"),
  );
}

/** Returns the reason why `given`, which `converted` turns into `value`, may not become null, or undefined if it may. */
type NullCheck = (given: unknown, value: unknown, path: readonly (string | number)[]) => string | undefined;

function invalidValueError(given: unknown, value: unknown): string | undefined {
  if (typeof value === "number") return `JSON cannot hold ${value}; pass a finite number`;
  return isDate(given) ? "JSON cannot hold an invalid Date; pass a valid one" : undefined;
}

function stringify(value: unknown, checkNull: NullCheck): string {
  const text = textOf(value, [], checkNull);
  if (text !== undefined) return text;
  throw unstorable([], "JSON cannot hold undefined, a function or a symbol; pass null instead");
}

/** `path` has the names and indexes that lead to `given`. Returns undefined for a value that JSON omits. */
function textOf(given: unknown, path: (string | number)[], checkNull: NullCheck): string | undefined {
  const value = converted(given, path.at(-1) ?? "");
  if (typeof value === "bigint") {
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return String(value);
    throw unstorable(path, "the bigint does not fit in 64 bits; pass a string instead");
  }
  // An exponent keeps a large number a double. As plain digits, it would be read back as a bigint.
  if (isUnsafeNumber(value)) return value.toExponential();
  if (typeof value === "function") return undefined;
  if (typeof value !== "object" || value === null || JSON.isRawJSON(value)) {
    const text = JSON.stringify(value);
    const reason = text === "null" && given !== null ? checkNull(given, value, path) : undefined;
    if (reason !== undefined) throw unstorable(path, reason);
    return text;
  }
  if (path.length >= limits.jsonDepthMax)
    throw unstorable([], `it is circular or has more than ${limits.jsonDepthMax} levels; flatten it`);
  const childText = (step: string | number): string | undefined => {
    path.push(step);
    const text = textOf((value as Record<string, unknown>)[step], path, checkNull);
    path.pop();
    return text;
  };
  if (Array.isArray(value))
    return `[${Array.from({ length: value.length }, (_, i) => childText(i) ?? "null").join()}]`;
  const members: string[] = [];
  for (const name of Object.keys(value)) {
    const text = childText(name);
    if (text !== undefined) members.push(`${JSON.stringify(name)}:${text}`);
  }
  return `{${members.join()}}`;
}

/** Whether a value is a finite number beyond the safe integers. */
function isUnsafeNumber(value: unknown): value is number {
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}

/**
 * Applies `toJSON` and unwraps a boxed primitive. `BigInt.prototype.toJSON`, which applications define to work around
 * `JSON.stringify`, is ignored, so that the value stays an integer.
 */
function converted(given: unknown, key: string | number): unknown {
  if ((typeof given !== "object" && typeof given !== "function") || given === null) return given;
  const { toJSON } = given as { toJSON?: unknown };
  const value: unknown =
    typeof toJSON === "function" && !isBigIntObject(given) ? toJSON.call(given, String(key)) : given;
  if (!isBoxedPrimitive(value) || isSymbolObject(value)) return value;
  return isStringObject(value) ? String(value) : (value as object).valueOf();
}

/** Replaces the lone surrogates in a result of `stringifyJson` with U+FFFD, as encoding a string in UTF-8 does. */
export function wellFormed(json: string): string {
  if (!json.includes("\\ud")) return json;
  return json.replace(/\\\\|\\ud[89a-f]../g, (sequence) => (sequence.length === 2 ? sequence : "\ufffd"));
}

/** Formats member names and array indexes as JSONPath selectors, such as `["hosts"][0]`. */
export function selectorsOf(path: readonly (string | number)[]): string {
  // A path has no escapes other than these two, so a control character stands for itself.
  return path
    .map((step) => (typeof step === "number" ? `[${step}]` : `["${step.replace(/["\\]/g, "\\$&")}"]`))
    .join("");
}

function unstorable(path: readonly (string | number)[], reason: string): KvClientError {
  return new KvClientError("ERR", `value${selectorsOf(path)}: ${reason}`);
}
