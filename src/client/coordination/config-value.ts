import { isUnsafeInteger, parseJson, stringifyJson } from "../api/json-text.ts";

/**
 * Parses a configuration value as JSON, falling back to the raw string. A number that would not round-trip
 * stays a string, because it may be a version (1.10) or an ID with too many digits for a JavaScript number.
 */
export function configValue(text: string): unknown {
  const value = parsed(text);
  if (typeof value === "number")
    return [String(value), stringifyJson(value)].includes(text.trim()) ? value : text;
  return typeof value === "object" && /\d{16}/.test(text) ? parseJson(text, String) : value;
}

/**
 * Parses a number in any JSON notation, such as 0.50 or 1e3. Returns undefined if it is not a number or is an
 * unsafe integer.
 */
export function spelledNumber(text: string): number | undefined {
  const value = parsed(text);
  return typeof value === "number" && !isUnsafeInteger(text.trim()) ? value : undefined;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
