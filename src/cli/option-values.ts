import { UsageError } from "../base/errors.ts";

/** Parses the value of `flag` as a whole number from `min` to `max`. Throws UsageError if it is not one. */
export function wholeNumberOf(flag: string, text: unknown, min: number, max: number): number {
  const value = Number(text);
  if (/^\d+$/.test(String(text)) && value >= min && value <= max) return value;
  throw new UsageError(`${flag}: expected a whole number from ${min} to ${max}, got ${JSON.stringify(text)}`);
}
