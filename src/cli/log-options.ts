import type { Position } from "../backups/replay/replay-cluster.ts";
import { UsageError } from "../base/errors.ts";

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
