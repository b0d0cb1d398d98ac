import type { Position } from "../backups/replay/replay-cluster.ts";
import { UsageError } from "../base/errors.ts";

/** Parses an ISO 8601 time with a time zone, such as 2030-01-02T03:04:05.678Z, into Unix milliseconds. */
export function parseTime(option: string, text: string): number {
  const [, day, minute, second = "00", fraction = "", hours = "+00", minutes = "00"] =
    /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:Z|([+-]\d\d)(?::?(\d\d))?)$/i.exec(
      text,
    ) ?? [];
  const ms = Date.parse(
    `${day}T${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}${hours}:${minutes}`,
  );
  // Date.parse accepts February 30.
  if (day !== undefined && !Number.isNaN(ms) && new Date(day).toISOString().startsWith(day)) return ms;
  throw new UsageError(
    `${option}: expected an ISO 8601 time with a time zone, such as 2030-01-02T03:04:05Z or 2030-01-02T04:04:05+01:00, got ${JSON.stringify(text)}`,
  );
}

/** Parses INDEX or SHARD:INDEX. */
export function parsePosition(option: string, text: string): Position {
  const [, shard, index] = /^(?:(\d{1,5}):)?(\d{1,15})$/.exec(text) ?? [];
  if (index === undefined)
    throw new UsageError(`${option}: expected the index of an entry, got ${JSON.stringify(text)}`);
  return { shard: shard === undefined ? undefined : Number(shard), index: Number(index) };
}

/** Collects the values of an option that may be repeated. */
export function repeated(value: string, previous: readonly string[] = []): string[] {
  return [...previous, value];
}
