import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Ownership } from "./ownership.ts";

/** The size of a sample. It takes about a millisecond, and has a standard error of about 2 % after an even split. */
const sampledKeys = 4_096;
/** The number of different key hashes. */
const hashCount = 2 ** 31;

/**
 * Measures the keys that a split has moved to another shard and that await deletion. The count is exact in a small
 * database. Otherwise it is extrapolated from one sample per split, since the keys are deleted in hash order and
 * hashes are independent of slots. The result differs between members, so log entries must not depend on it.
 */
export class ForeignSize {
  #sampledSlots = "";
  #keysPerHash = 0;

  measure(
    keyspace: Keyspace,
    { first, last, sweepAt }: Ownership,
    isForeign: (handle: number) => boolean,
  ): { readonly keys: number; readonly bytes: number } {
    const { records } = keyspace;
    if (sweepAt === undefined || records === 0) return { keys: 0, bytes: 0 };
    const slots = `${first}-${last}`;
    if (slots !== this.#sampledSlots || records <= sampledKeys) {
      let found = 0;
      const end = keyspace.scan(sweepAt, sampledKeys, (handle) => {
        if (isForeign(handle)) found++;
      });
      this.#keysPerHash = found / ((end || hashCount) - sweepAt);
      this.#sampledSlots = slots;
    }
    const keys = Math.min(records, Math.round(this.#keysPerHash * (hashCount - sweepAt)));
    return { keys, bytes: Math.round((keyspace.usedBytes * keys) / records) };
  }
}
