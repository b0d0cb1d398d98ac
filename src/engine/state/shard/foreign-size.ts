import { keySlot } from "../../../protocol/key-slot.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, keyLength, keyStart } from "../../storage/memory/record.ts";
import type { Ownership } from "./ownership.ts";

/** The size of a sample. It has a standard error of about 2 % after an even split. */
const sampledKeys = 4_096;
/** Key hashes are sampled in several ranges, since the deletion after an earlier split may have covered only some. */
const ranges = 16;
const hashCount = 2 ** 31;
const hashesPerRange = hashCount / ranges;

/** The slots of all keys in a number of consecutive hashes. */
interface Sample {
  readonly slots: readonly number[];
  readonly hashes: number;
}

/**
 * Measures the keys that a split has moved to another shard and that await deletion. The count is exact in a small
 * database. Otherwise it is extrapolated from one sample per split, since the keys are deleted in hash order and
 * hashes are independent of slots. The result differs between members, so log entries must not depend on it.
 */
export class ForeignSize {
  /** The split for which the samples were taken, and the sample of each range. */
  #ticket = -1;
  #samples: readonly Sample[] = [];
  /** The foreign keys per hash in each range, and the split and slots for which they were computed. */
  #densities = { key: "", values: [] as readonly number[] };

  /** Takes the sample for a split, from the hash `from` on, unless there is one. */
  sample(keyspace: Keyspace, ticket: number, from: number): void {
    if (ticket === this.#ticket) return;
    this.#ticket = ticket;
    this.#samples = Array.from({ length: ranges }, (_, range) =>
      sampleAt(keyspace, startOf(range, from), sampledKeys / ranges),
    );
  }

  measure(keyspace: Keyspace, ownership: Ownership): { readonly keys: number; readonly bytes: number } {
    const { records } = keyspace;
    if (records === 0) return { keys: 0, bytes: 0 };
    const { sweepAt, importing } = ownership;
    const count = sweepAt === undefined ? (importing?.keys ?? 0) : this.#count(keyspace, ownership);
    const keys = Math.min(records, Math.round(count));
    return { keys, bytes: Math.round((keyspace.usedBytes * keys) / records) };
  }

  #count(keyspace: Keyspace, { first, last, lastTicket, split, sweepAt = 0 }: Ownership): number {
    const foreignIn = ({ slots }: Sample): number =>
      slots.filter((slot) => slot < first || slot > last).length;
    if (keyspace.records <= sampledKeys) return foreignIn(sampleAt(keyspace, 0, sampledKeys));
    // The deletion begins again at the end of a split.
    this.sample(keyspace, lastTicket, split === undefined ? sweepAt : 0);
    const key = `${lastTicket} ${first} ${last}`;
    if (key !== this.#densities.key)
      this.#densities = { key, values: this.#samples.map((one) => foreignIn(one) / one.hashes) };
    const hashesLeft = (range: number): number => startOf(range + 1, sweepAt) - startOf(range, sweepAt);
    return this.#densities.values.reduce((sum, density, range) => sum + density * hashesLeft(range), 0);
  }
}

export function slotOfRecord({ arena }: Keyspace, handle: number): number {
  const start = keyStart(arena, handle);
  return keySlot(bytesOf(arena, handle), start, start + keyLength(arena, handle));
}

/** Returns the first hash of a range, but not less than `from`. */
function startOf(range: number, from: number): number {
  return Math.max(from, range * hashesPerRange);
}

function sampleAt(keyspace: Keyspace, hash: number, count: number): Sample {
  const slots: number[] = [];
  const end = keyspace.scan(hash, count, (handle) => slots.push(slotOfRecord(keyspace, handle)));
  return { slots, hashes: (end || hashCount) - hash };
}
