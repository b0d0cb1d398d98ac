import { limits } from "../../base/limits.ts";
import { KvClientError } from "../errors.ts";

/** A value that a JSON document can hold. An integer outside the safe range of `number` is a bigint. */
export type JsonValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | JsonValue[]
  | { [name: string]: JsonValue };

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
 * Like `JSON.stringify`, but accepts bigints, and throws `KvClientError` ERR for a value that would be dropped
 * or read back as something else.
 */
export function stringifyJson(value: unknown): string {
  return textOf(value, []);
}

/** `path` has the names and indexes that lead to `value`. */
function textOf(value: unknown, path: (string | number)[]): string {
  if (typeof value === "bigint") {
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return String(value);
    throw unstorable(path, `${value} does not fit in 64 bits; pass a string instead`);
  }
  if (!isJson(value)) {
    const what = typeof value === "object" ? `an instance of ${value!.constructor?.name}` : described(value);
    throw unstorable(path, `JSON cannot hold ${what}; convert it, or leave it out`);
  }
  // An exponent keeps a large number a double. As plain digits, it would be read back as a bigint.
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) return value.toExponential();
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (path.length >= limits.jsonDepthMax)
    throw unstorable([], `it is circular or has more than ${limits.jsonDepthMax} levels; flatten it`);
  const childText = (child: unknown, step: string | number): string => {
    path.push(step);
    const text = textOf(child, path);
    path.pop();
    return text;
  };
  if (Array.isArray(value)) return `[${Array.from(value, childText).join()}]`;
  const members = Object.entries(value).map(
    ([name, child]) => `${JSON.stringify(name)}:${childText(child, name)}`,
  );
  return `{${members.join()}}`;
}

/** Whether JSON has a notation for a value. The contents of arrays and objects are not checked. */
export function isJson(value: unknown): boolean {
  if (typeof value !== "object")
    return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
  if (value === null || Array.isArray(value)) return true;
  // A plain object from another realm, as in Jest, has a different `Object.prototype`.
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Formats member names and array indexes as JSONPath selectors, such as `["hosts"][0]`. */
export function selectorsOf(path: readonly (string | number)[]): string {
  // A path has no escapes other than these two, so a control character stands for itself.
  return path
    .map((step) => (typeof step === "number" ? `[${step}]` : `["${step.replace(/["\\]/g, "\\$&")}"]`))
    .join("");
}

function described(value: unknown): string {
  return typeof value === "function" || typeof value === "symbol" ? `a ${typeof value}` : String(value);
}

function unstorable(path: readonly (string | number)[], reason: string): KvClientError {
  return new KvClientError("ERR", `value${selectorsOf(path)}: ${reason}`);
}
