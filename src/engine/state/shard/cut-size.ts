import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { keyLength, valueLength } from "../../storage/memory/record.ts";
import { treeBytesOf } from "../../types/size.ts";
import { slotOfRecord } from "./foreign-size.ts";
import type { Ownership } from "./ownership.ts";

/** The memory of the keys of database 0 that a split would keep and move. */
export type CutSize = Readonly<Record<"keptBytes" | "movedBytes", number>>;

/** A step takes less than 1 ms. Beyond `keysMax`, the visited keys are a sample, since they are in hash order. */
const keysPerStep = 2_000;
const keysMax = 500_000;
/** A record's header and its entry in the index. */
const bytesPerKey = 32;

/**
 * Measures both sides of a split at the slot `cut`, and yields after each step. Memory that a sample does not
 * explain, such as that of a few huge keys, belongs to neither side.
 */
export function* measureCut(
  database: () => Keyspace,
  { first, last }: Ownership,
  cut: number,
): Generator<void, CutSize> {
  let [cursor, keys, all, kept, moved] = [0, 0, 0, 0, 0];
  do {
    yield;
    const keyspace = database();
    const { arena } = keyspace;
    cursor = keyspace.walk(cursor, keysPerStep, (handle) => {
      const slot = slotOfRecord(keyspace, handle);
      const bytes =
        bytesPerKey + keyLength(arena, handle) + valueLength(arena, handle) + treeBytesOf(keyspace, handle);
      keys++;
      all += bytes;
      if (slot >= first && slot < cut) kept += bytes;
      else if (slot >= cut && slot <= last) moved += bytes;
    });
  } while (cursor >= 0 && keys < keysMax);
  const { residentBytes, gapBytes, records } = database();
  const scaleMax = cursor < 0 ? Number.POSITIVE_INFINITY : records / keys;
  const scale = Math.min((residentBytes - gapBytes) / Math.max(1, all), scaleMax);
  return { keptBytes: kept * scale, movedBytes: moved * scale };
}
