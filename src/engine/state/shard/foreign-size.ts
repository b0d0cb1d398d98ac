import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Ownership } from "./ownership.ts";

/** The size of a sample. It takes about a millisecond, and has a standard error of about 2 % after an even split. */
const sampledKeys = 4_096;
/** Key hashes are sampled in several ranges, since the deletion after an earlier split may have covered only some. */
const ranges = 16;
const hashCount = 2 ** 31;
const hashesPerRange = hashCount / ranges;

type IsForeign = (handle: number) => boolean;

/**
 * Measures the keys that a split has moved to another shard and that await deletion. The count is exact in a small
 * database. Otherwise it is extrapolated from a sample, since the keys are deleted in hash order and hashes are
 * independent of slots. The result differs between members, so log entries must not depend on it.
 */
export class ForeignSize {
  #sampledSlots = "";
  /** The number of foreign keys per hash in each range. */
  #densities: number[] = [];

  measure(
    keyspace: Keyspace,
    { first, last, sweepAt }: Ownership,
    isForeign: IsForeign,
  ): { readonly keys: number; readonly bytes: number } {
    const { records } = keyspace;
    if (sweepAt === undefined || records === 0) return { keys: 0, bytes: 0 };
    const estimate =
      records <= sampledKeys
        ? densityAt(keyspace, 0, sampledKeys + 1, isForeign) * hashCount
        : this.#extrapolate(keyspace, `${first}-${last}`, sweepAt, isForeign);
    const keys = Math.min(records, Math.round(estimate));
    return { keys, bytes: Math.round((keyspace.usedBytes * keys) / records) };
  }

  #extrapolate(keyspace: Keyspace, slots: string, sweepAt: number, isForeign: IsForeign): number {
    const startOf = (range: number): number => Math.max(sweepAt, range * hashesPerRange);
    if (this.#sampledSlots !== slots) {
      this.#sampledSlots = slots;
      this.#densities = Array.from({ length: ranges }, (_, range) =>
        densityAt(keyspace, startOf(range), sampledKeys / ranges, isForeign),
      );
    }
    return this.#densities.reduce((sum, density, i) => sum + density * (startOf(i + 1) - startOf(i)), 0);
  }
}

/** Returns the number of foreign keys per hash, among about `count` keys from `hash` on. */
function densityAt(keyspace: Keyspace, hash: number, count: number, isForeign: IsForeign): number {
  let found = 0;
  const end = keyspace.scan(hash, count, (handle) => {
    if (isForeign(handle)) found++;
  });
  return found / ((end || hashCount) - hash);
}
