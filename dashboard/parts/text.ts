import type { Text, Value } from "../../src/http/api.ts";

/** Formats a key or value for display. Binary data is shown in hexadecimal. */
export function shown(value: Value): string {
  if (value === null) return "";
  if (typeof value !== "object") return String(value);
  if ("base64" in value) return `\\x${hex(value.base64)}`;
  if ("error" in value) return value.error;
  if ("pairs" in value) return value.pairs.map(([name, one]) => `${shown(name)}: ${shown(one)}`).join(", ");
  return value.map(shown).join(" ");
}

/** Converts a reply element that is known to be a string to `Text`. */
export function asText(value: Value | undefined): Text {
  if (typeof value === "object" && value !== null && "base64" in value) return value;
  return typeof value === "string" ? value : String(value ?? "");
}

/** Returns a string that identifies `text`, for use as a list or set key. Equal bytes give equal strings. */
export function nameOf(text: Text): string {
  return typeof text === "string" ? `text ${text}` : `bytes ${text.base64}`;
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

function hex(base64: string): string {
  return Array.from(atob(base64), (char) => char.charCodeAt(0).toString(16).padStart(2, "0")).join("");
}
