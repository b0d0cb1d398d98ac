import { limits } from "../../src/base/limits.ts";
import { journalKey, queueKey } from "../checkers/lists.ts";
import type { Commands } from "../history/wire.ts";
import { epochMs } from "../machine/machine.ts";
import type { Prng } from "../prng.ts";
import type { Numbers, WorkloadOptions } from "./workload.ts";

/**
 * Generates collection commands of all kinds, on keys that other workloads do not use. Their replies are not
 * checked, but all members must end up with the same state. Two lists with unique entries are checked by
 * checkers/lists.ts.
 */
export class CollectionSource {
  readonly #random: Prng;
  readonly #padding: string;
  /** Only runs with long elements use the long list, since it is slow to send and to compare. */
  readonly #hasLongList: boolean;
  readonly #ttlsMs: readonly number[];
  readonly #numbers: Numbers;
  /** Whether this client has created the long list and has not trimmed or moved it since. */
  #hasMadeLongList = false;

  constructor(random: Prng, { elementBytes = 0, ttlsMs }: WorkloadOptions, numbers: Numbers) {
    this.#random = random;
    this.#padding = "-".repeat(elementBytes);
    this.#hasLongList = elementBytes > 64;
    this.#ttlsMs = ttlsMs;
    this.#numbers = numbers;
  }

  saw(): void {}

  draw(): Commands {
    const random = this.#random;
    if (this.#hasLongList && random.chance(0.08)) return this.#onLongList();
    if (random.chance(0.25)) return this.#onJudgedList();
    if (random.chance(0.1)) return { type: "commands", argument: [this.#words(reads)], isWrite: false };
    if (random.chance(0.7)) return { type: "commands", argument: [this.#words(writes)], isWrite: true };
    // A transaction that also picks random elements for its reply, and is sometimes rolled back.
    const argument: (readonly string[])[] = [this.#words(writes)];
    while (random.chance(0.6)) argument.push(this.#words(writes));
    argument.push(this.#words(reads));
    if (random.chance(0.3)) argument.push(tooMuch);
    return { type: "commands", argument, isWrite: true };
  }

  /** Creates a list long enough for commands to run in slices, or sends such a command. */
  #onLongList(): Commands {
    const random = this.#random;
    if (!this.#hasMadeLongList) {
      this.#hasMadeLongList = true;
      return { type: "commands", argument: longList, isWrite: true };
    }
    const isWrite = random.chance(0.7);
    const words = this.#words(isWrite ? longWrites : longReads);
    this.#hasMadeLongList = words[0] !== "LTRIM" && words[0] !== "MOVE";
    return { type: "commands", argument: [words], isWrite };
  }

  #onJudgedList(): Commands {
    const random = this.#random;
    if (random.chance(0.1))
      return { type: "commands", argument: [["LRANGE", journalKey, "0", "-1"]], isWrite: false };
    if (random.chance(0.3)) return { type: "commands", argument: [["LPOP", queueKey]], isWrite: true };
    const entry = `${this.#numbers.value()}${this.#padding}`;
    const key = random.pick([journalKey, queueKey]);
    return { type: "commands", argument: [["RPUSH", key, entry]], isWrite: true };
  }

  /** Picks one of these command templates and replaces its lower-case placeholders with random values. */
  #words(commands: readonly string[]): string[] {
    return this.#random
      .pick(commands)
      .split(" ")
      .flatMap((word) => (word === word.toUpperCase() ? word : this.#drawn(word)));
  }

  #drawn(word: string): string[] {
    const random = this.#random;
    switch (word) {
      case "any":
        return this.#drawn(random.pick(["hash", "list", "set", "zset", "bits"]));
      case "element":
        return [this.#element(random.below(elements))];
      case "elements":
        return this.#several((element) => [element]);
      case "pairs":
        return this.#several((element) => [element, String(random.below(1_000))]);
      case "scored":
        return this.#several((element) => [String(random.below(1_000)), element]);
      case "fields": {
        const fields = this.#several((element) => [element]);
        return ["FIELDS", String(fields.length), ...fields];
      }
      case "number":
        return [String(random.below(100))];
      case "offset":
        // Chunked strings this long have no value in the history.
        return [String(random.below(4) * 8 * limits.valueBytesMax + random.below(100))];
      case "ttl":
        return [String(random.pick(this.#ttlsMs) + random.below(1_000))];
      case "time":
        return [String(epochMs + random.below(60_000))];
      default:
        // One of two keys of this kind.
        return [`${word}${random.below(2)}`];
    }
  }

  /** Generates the arguments for one element or for a run of consecutive elements. */
  #several(wordsOf: (element: string) => string[]): string[] {
    const first = this.#random.below(elements);
    const count = this.#random.pick([1, 1, 3, 40]);
    const last = Math.min(first + count, elements);
    return Array.from({ length: last - first }, (_, i) => wordsOf(this.#element(first + i))).flat();
  }

  #element(number: number): string {
    return `${number}${this.#padding}`;
  }
}

/** The number of distinct elements. */
const elements = 100;

const writes: readonly string[] = [
  ...["HSET hash pairs", "HSET hash pairs", "HDEL hash elements", "HINCRBY hash element number"],
  ...["HPEXPIRE hash ttl fields", "HPEXPIREAT hash time fields", "HPERSIST hash fields"],
  ...["HGETEX hash PX ttl fields", "HGETDEL hash fields"],
  ...["RPUSH list elements", "LPUSH list elements", "LPOP list number", "LTRIM list 0 200"],
  ...["LREM list 0 element", "LINSERT list AFTER element element", "LMOVE list list LEFT RIGHT"],
  ...["SADD set elements", "SADD set elements", "SREM set elements", "SPOP set", "SPOP set number"],
  ...["SMOVE set set element", "SUNIONSTORE set set set", "SDIFFSTORE set set set"],
  ...["ZADD zset scored", "ZADD zset scored", "ZADD zset GT scored", "ZINCRBY zset number element"],
  ...["ZREM zset elements", "ZPOPMIN zset number", "ZREMRANGEBYRANK zset 0 number"],
  ...["ZUNIONSTORE zset 2 zset set WEIGHTS 2 3", "ZRANGESTORE zset zset 0 number"],
  ...["SORT set ALPHA STORE list", "PFADD sketch elements", "PFMERGE sketch sketch", "SETBIT bits number 1"],
  ...["SETBIT bits offset 1", "SETBIT bits offset 0", "BITOP XOR bits bits bits"],
  ...["DEL any", "RENAME any any", "COPY any any REPLACE", "COPY any any DB 1 REPLACE"],
  ...["PEXPIRE any ttl", "PERSIST any", "MOVE any 1"],
];

/**
 * Long reads, and reads with a random choice, which must not affect the random numbers that members use for
 * writes.
 */
const reads: readonly string[] = [
  ...["HRANDFIELD hash 3 WITHVALUES", "SRANDMEMBER set", "SRANDMEMBER set -5", "ZRANDMEMBER zset 3"],
  ...["HGETALL hash", "LRANGE list 0 -1", "SINTER set set", "ZRANGE zset 0 -1 WITHSCORES"],
];

const longList: readonly (readonly string[])[] = [
  ["DEL", "LONG"],
  ["RPUSH", "LONG", ...Array.from({ length: limits.elementsAtOnce + 300 }, (_, i) => String(i % elements))],
];
const longWrites: readonly string[] = [
  ...["LREM LONG 0 number", "LINSERT LONG AFTER element number", "LTRIM LONG -9 -1"],
  ...["COPY LONG LONG DB 1 REPLACE", "MOVE LONG 2", "SORT LONG LIMIT 0 50 STORE list"],
];
const longReads: readonly string[] = ["LPOS LONG number COUNT 0", "SORT_RO LONG LIMIT 0 3"];

/**
 * Lua code that exceeds the time limit without using real time or memory, because `table.insert` counts its work before
 * it moves any element. No limit on sizes can reject it first.
 */
export const tooMuchLua = "table.insert({}, -2^30, 0)";

/** A command that rolls its transaction back. */
export const tooMuch: readonly string[] = ["EVAL", tooMuchLua, "1", "set0"];
