import type { Value } from "../../src/http/api.ts";
import { escaped } from "./bytes.ts";

/** Formats a reply for display. Binary data is escaped. */
export function shown(value: Value | undefined): string {
  if (value === null || value === undefined) return "";
  if (typeof value !== "object") return String(value);
  if ("base64" in value) return escaped(atob(value.base64));
  if ("error" in value) return value.error;
  if ("literal" in value) return value.literal;
  if ("pairs" in value) return value.pairs.map(([name, one]) => `${shown(name)}: ${shown(one)}`).join(", ");
  return value.map(shown).join(" ");
}

export function items(value: Value | undefined): readonly Value[] {
  return Array.isArray(value) ? (value as readonly Value[]) : [];
}

/** Returns the entries of a map reply, which is either a RESP3 map or a flat array of names and values. */
export function pairs(value: Value | undefined): readonly (readonly [Value, Value])[] {
  if (typeof value === "object" && value !== null && "pairs" in value) return value.pairs;
  const all = items(value);
  return Array.from({ length: Math.floor(all.length / 2) }, (_, i) => [all[2 * i]!, all[2 * i + 1]!]);
}

/** Converts a map reply with known field names to an object. */
export function fields(value: Value | undefined): Readonly<Record<string, Value>> {
  return Object.fromEntries(pairs(value).map(([name, one]) => [shown(name), one]));
}
