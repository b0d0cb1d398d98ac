import type { Chance } from "../chance.ts";
import type { Word } from "./harness.ts";

/**
 * Returns a random write command on a few keys in three databases. Some values are long enough to get their
 * own buffer.
 */
export function anyWrite(chance: Chance): Word[] {
  const share = chance.below(100);
  if (share < 94) return writeOfKeys(chance);
  if (share < 98) return writeOfFields(chance);
  return chance.pick([["FLUSHDB"], ["FLUSHALL"], ["SWAPDB", chance.below(3), chance.below(3)]]);
}

/** Returns a random write to the field TTLs of a small hash. */
function writeOfFields(chance: Chance): Word[] {
  const key = `k${chance.below(12)}`;
  const field = `f${chance.below(5)}`;
  return chance.pick([
    ["HSETEX", key, "PX", 1 + chance.below(50), "FIELDS", 1, field, "v"],
    ["HEXPIRE", key, 1, "FIELDS", 2, "f0", field],
    ["HPERSIST", key, "FIELDS", 1, field],
  ]);
}

/** Returns a random write on specific keys, as opposed to a whole database. */
export function writeOfKeys(chance: Chance): Word[] {
  const key = (): string => `k${chance.below(12)}`;
  const value = (): Buffer => Buffer.alloc(chance.pick([1, 30, 3_000, 350_000]), "v");
  const makers: readonly (() => Word[])[] = [
    () => ["SET", key(), value()],
    () => ["SET", key(), value(), "PX", 1 + chance.below(50)],
    () => ["MSET", key(), value(), key(), value()],
    () => ["INCR", `n${chance.below(3)}`],
    () => ["APPEND", key(), value()],
    () => ["SETRANGE", key(), chance.below(5_000), "x"],
    () => ["SETBIT", key(), chance.below(40_000), chance.below(2)],
    () => ["BITFIELD", key(), "INCRBY", "u8", chance.below(200), 1],
    () => ["BITOP", chance.pick(["AND", "XOR"]), key(), key(), key()],
    () => ["PFADD", `p${chance.below(2)}`, chance.below(1_000), chance.below(1_000)],
    () => ["PFMERGE", "p0", "p1"],
    () => ["HSET", key(), `f${chance.below(5)}`, "v", `f${chance.below(5)}`, "w"],
    () => ["HDEL", key(), `f${chance.below(5)}`],
    () => ["COPY", key(), key(), "DB", chance.below(3), "REPLACE"],
    () => ["RENAME", key(), key()],
    () => ["MOVE", key(), chance.below(3)],
    () => ["EXPIRE", key(), chance.below(100) - 10],
    () => ["PERSIST", key()],
    () => ["GETDEL", key()],
    () => ["DEL", key(), key()],
  ];
  return chance.pick(makers)();
}
