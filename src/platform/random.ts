import { randomBytes, randomFillSync } from "node:crypto";

/** A source of operating system randomness, for seeds, IDs and jitter. */
export interface Random {
  bytes(count: number): Buffer;
  /** Returns a random integer in [0, 2^32). */
  uint32(): number;
}

/**
 * Pool of random bytes for `uint32`, refilled with one system call. Pooling matters because a leader needs a
 * random number for every message.
 */
const pool: Buffer = Buffer.alloc(4096);
let poolOffset = pool.length;

export const systemRandom: Random = {
  bytes: (count) => randomBytes(count),
  uint32() {
    if (poolOffset === pool.length) {
      randomFillSync(pool);
      poolOffset = 0;
    }
    poolOffset += 4;
    return pool.readUInt32LE(poolOffset - 4);
  },
};
