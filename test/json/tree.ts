import type { Prng } from "../../sim/prng.ts";

/** A JSON value in the model. Integers are bigints, and doubles are numbers. */
export type Value = null | boolean | bigint | number | string | Value[] | Map<string, Value>;

export interface Format {
  readonly indent: string;
  readonly newline: string;
  readonly space: string;
}

const compact: Format = { indent: "", newline: "", space: "" };

export function print(value: Value, format: Format = compact, depth = 0): string {
  if (typeof value === "number") return printDouble(value);
  if (typeof value === "bigint") return String(value);
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  const line = (level: number): string => format.newline + format.indent.repeat(level);
  const children = childrenOf(value).map(([key, child]) => {
    const name = typeof key === "string" ? `${JSON.stringify(key)}:${format.space}` : "";
    return line(depth + 1) + name + print(child, format, depth + 1);
  });
  const body = children.length === 0 ? "" : children.join() + line(depth);
  return Array.isArray(value) ? `[${body}]` : `{${body}}`;
}

function printDouble(value: number): string {
  if (Object.is(value, -0)) return "-0.0";
  const [digits, exponent] = value.toExponential().split("e");
  if (Number(exponent) >= 16 || Number(exponent) < -5) return `${digits}e${Number(exponent)}`;
  return Number.isInteger(value) ? value.toFixed(1) : String(value);
}

export function childrenOf(value: Value): [key: string | number, child: Value][] {
  return Array.isArray(value) || value instanceof Map ? [...value.entries()] : [];
}

export function isNumber(value: Value): value is number | bigint {
  return typeof value === "number" || typeof value === "bigint";
}

/** The order of members does not matter, and an integer never equals a double. */
export function areEqual(a: Value, b: Value): boolean {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((element, i) => areEqual(element, b[i]!));
  if (a instanceof Map && b instanceof Map)
    return a.size === b.size && [...a].every(([name, child]) => b.has(name) && areEqual(child, b.get(name)!));
  return a === b;
}

/** Few names, so that paths often match. */
export const names: readonly string[] = ["a", "a", "a", "b", "b", "c", "1", "__proto__", 'é "'];

export function randomValue(random: Prng, depth: number): Value {
  const kind = random.below(depth > 0 ? 12 : 5);
  if (kind === 0) return random.pick([null, true, false, true]);
  if (kind < 3) return randomNumber(random);
  if (kind < 5) return randomString(random);
  // A long array of short elements crosses the size boundaries of the stored form in small steps.
  if (random.chance(0.03)) return Array.from({ length: 120 + random.below(10) }, (_, i) => BigInt(i % 10));
  const children = Array.from({ length: random.below(5) }, () => randomValue(random, depth - 1));
  return kind < 9 ? children : new Map(children.map((child) => [random.pick(names), child]));
}

export function randomNumber(random: Prng): number | bigint {
  if (random.chance(0.6)) return BigInt(random.below(7) - 2);
  if (random.chance(0.5)) return random.pick([0, 1, 2, -1.5, 0.1, 1e-7, 1e15, 1e16, 1e308]);
  return random.pick([99n, 120n, 10n ** 14n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)]);
}

/** The stored form of a string changes above 127 and above 255 bytes, and that of a container above 255. */
export function randomString(random: Prng): string {
  const end = random.pick(["", "a", "a", "b", "ab", "é", "😀", '"', "\n", "\x01"]);
  return "x".repeat(random.chance(0.8) ? 0 : random.pick([120, 124, 240, 250]) + random.below(6)) + end;
}
