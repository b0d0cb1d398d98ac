import { limits } from "../../../src/base/limits.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { applyTransaction } from "../../../src/engine/executor/apply-transaction.ts";
import { encodeArguments, encodeTransaction } from "../../../src/engine/executor/transaction.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import type { Arguments } from "../../../src/protocol/arguments.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import type { Word } from "./harness.ts";

/**
 * A command with its arguments. This file builds the longest transactions that a client can queue, for every
 * kind of cost. uncounted-work.slow.test.ts executes them.
 */
export type Words = readonly Word[];

function queuedOf(words: Words): { readonly db: number; readonly bytes: Buffer } {
  const { bytes, from, to } = encodeArguments(
    words.map((word) => (Buffer.isBuffer(word) ? word : Buffer.from(String(word)))),
  );
  return { db: 0, bytes: bytes.subarray(from, to) };
}

export function itemOf(queued: readonly Words[]): Arguments {
  return encodeTransaction([], queued.map(queuedOf));
}

/** Executes a transaction and returns the first 200 bytes of its reply. */
export function execute(engine: Engine, item: Arguments): string {
  const out = new ReplyWriter();
  applyTransaction(engine.executor, item, out, () => {});
  return out.buffer.toString("latin1", 0, Math.min(out.length, 200));
}

const key = (i: number): string => `key:${i}`;
const values: Readonly<Record<string, number>> = {
  tiny: 1,
  page: 100_000,
  large: 1_048_576,
};

/** The time limit under which transactions are measured. The default would only make that take longer. */
export const budgetMs = 20;

/** Returns an engine with keys for `makers`. The largest value is only created if the command `words` names it. */
export function filled(words: Words = []): Engine {
  const engine = new Engine([1, 2]);
  engine.raiseVersion(engineVersionMax);
  engine.advance(1_700_000_000_000, 0);
  const small = Array.from({ length: 10_000 }, (_, i) => [key(i), "v".repeat(32)]);
  execute(engine, itemOf([["MSET", ...small.flat()]]));
  execute(engine, itemOf([["MSET", "a", "ab".repeat(1_000), "b", "ba".repeat(1_000)]]));
  execute(engine, itemOf([["SET", "far", "1e4900"]]));
  for (let part = 0; part < 2; part++) {
    const fields = Array.from({ length: 10_000 }, (_, i) => [`f${part * 10_000 + i}`, "value"]);
    execute(engine, itemOf([["HSET", "hash", ...fields.flat()]]));
  }
  const elements = Array.from({ length: 5_000 }, (_, i) => i);
  execute(engine, itemOf([["PFADD", "sparse", ...elements.slice(0, 1_000)]]));
  execute(engine, itemOf([["PFADD", "dense", ...elements]]));
  for (const [name, size] of Object.entries(values)) {
    execute(engine, itemOf([["SET", name, Buffer.alloc(size, "v")]]));
  }
  if (words.includes("huge"))
    execute(engine, itemOf([["SET", "huge", Buffer.alloc(limits.valueBytesMax, "v")]]));
  engine.scriptTime.setLimit(budgetMs);
  return engine;
}

/**
 * Commands that fill large collections, by key. They are slow to build, so they are created only when a
 * command needs them.
 */
const collections: Readonly<Record<string, (from: number) => Words>> = {
  "many:set": (from) => ["SADD", "many:set", ...thousands(from, (i) => [`m${i}`])],
  "many:list": (from) => ["RPUSH", "many:list", ...thousands(from, (i) => [(i * 7919) % 100_003])],
  "many:zset": (from) => ["ZADD", "many:zset", ...thousands(from, (i) => [(i * 7919) % 100_003, `m${i}`])],
  "many:places": (from) => [
    ...["GEOADD", "many:places"],
    ...thousands(from, (i) => [(i % 331) / 100, (i % 337) / 100, `m${i}`]),
  ],
  "long:set": (from) => ["SADD", "long:set", long(from)],
  "long:list": (from) => ["RPUSH", "long:list", long(from)],
  "long:zset": (from) => ["ZADD", "long:zset", 0, long(from)],
  "long:hash": (from) => ["HSET", "long:hash", from, long(from)],
};
const perPart = 5_000;
const parts = 8;

function thousands(from: number, wordsOf: (i: number) => Words): Word[] {
  return Array.from({ length: perPart }, (_, i) => wordsOf(from + i)).flat();
}

/** Long elements differ only at their ends, which makes them slow to sort. */
function long(number: number): string {
  return `${"x".repeat(200_000)}${number}`;
}

/** Creates the collections that the command `words` names. Each has 40,000 short elements or 8 long ones. */
export function addCollections(engine: Engine, words: Words): void {
  for (const [name, make] of Object.entries(collections)) {
    if (!words.includes(name)) continue;
    for (let part = 0; part < parts; part++) execute(engine, itemOf([make(part * perPart)]));
  }
}

/** Commands that iterate over whole collections. "SIZE" is replaced by "many" or "long". */
const passing: readonly string[] = [
  ...["SUNIONSTORE to SIZE:set", "SDIFFSTORE to SIZE:set", "SINTER SIZE:set SIZE:set", "SMEMBERS SIZE:set"],
  ...["ZUNIONSTORE to 1 SIZE:set", "ZINTER 2 SIZE:zset SIZE:set WITHSCORES", "ZRANGESTORE to SIZE:zset 0 -1"],
  ...["ZRANGE SIZE:zset 0 -1 WITHSCORES", "LRANGE SIZE:list 0 -1", "COPY SIZE:list to REPLACE"],
  ...["SORT SIZE:set ALPHA STORE to", "SORT SIZE:list BY key:* ALPHA GET key:*", "DUMP SIZE:zset"],
];

export const passingCommands: readonly string[] = [
  ...["many", "long"].flatMap((size) => passing.map((line) => line.replaceAll("SIZE", size))),
  ...["SORT many:list", "SRANDMEMBER many:set 9000", "ZRANDMEMBER long:zset -1000", "HGETALL long:hash"],
  ...["SPOP many:set 9000", "ZPOPMIN many:zset 30000", "ZREMRANGEBYRANK many:zset 1 -1"],
  "GEOSEARCH many:places FROMLONLAT 1 1 BYRADIUS 900 km ASC WITHDIST WITHCOORD",
  "GEOSEARCHSTORE to many:places FROMLONLAT 1 1 BYRADIUS 900 km",
];

/** Creates all collections that `passingCommands` use. */
export function addAllCollections(engine: Engine): void {
  addCollections(engine, Object.keys(collections));
}

/**
 * Common commands of each family. A transaction with the maximum number of them must stay within the work
 * limit.
 */
export const ordinary: Readonly<Record<string, (i: number) => Words>> = {
  "SET with a deadline": (i) => ["SET", `session:${i}`, "v".repeat(64), "EX", 60, "NX"],
  EXPIRE: (i) => ["EXPIRE", key(i), 60],
  SETBIT: (i) => ["SETBIT", "bits", i, 1],
  HSET: (i) => ["HSET", "fields", `field:${i}`, "v".repeat(32)],
  HINCRBY: (i) => ["HINCRBY", "counters", `field:${i}`, 1],
  HDEL: (i) => ["HDEL", "hash", `f${i}`],
  RPUSH: (i) => ["RPUSH", "queue", `job:${i}`],
  LPOP: () => ["LPOP", "many:list"],
  SPOP: () => ["SPOP", "many:set"],
  ZPOPMIN: () => ["ZPOPMIN", "many:zset"],
  SADD: (i) => ["SADD", "members", `member:${i}`],
  ZADD: (i) => ["ZADD", "scores", (i * 7919) % 10_007, `member:${i}`],
  ZINCRBY: (i) => ["ZINCRBY", "scores", i, `member:${i % 1_000}`],
  GEOADD: (i) => ["GEOADD", "places", 13.361389 + (i % 97), 38.115556 - (i % 89), `place:${i}`],
  PFADD: (i) => ["PFADD", "visitors", `visitor:${i}`],
  XADD: (i) => ["XADD", "events", "*", "field", i],
};

const hundreds = (i: number): string[] => Array.from({ length: 300 }, (_, j) => `f${(i * 300 + j) % 20_000}`);

/** Generators of commands with every kind of cost. Each takes the command's position in the transaction. */
export const makers: Readonly<Record<string, (i: number) => Words>> = {
  "SET of a new key": (i) => ["SET", `new:${i}`, "v".repeat(32)],
  "SET with options": (i) => ["SET", key(i), "w".repeat(32), "EX", 1000 + i, "GET"],
  "SET of a large value": (i) => ["SET", `large:${i}`, Buffer.alloc(1_000_000, "v")],
  GET: (i) => ["GET", key(i)],
  "GET of a large value": () => ["GET", "large"],
  "GET of the largest value": () => ["GET", "huge"],
  "GETRANGE of a large value": () => ["GETRANGE", "large", 1, -2],
  INCR: (i) => ["INCR", `n:${i}`],
  INCRBYFLOAT: (i) => ["INCRBYFLOAT", `f:${i}`, "1.5"],
  "INCRBYFLOAT with thousands of digits": (i) => ["INCRBYFLOAT", "f", i % 2 === 0 ? "1e4900" : "-1e4900"],
  "INCRBYFLOAT of copies of such a text": (i) =>
    [
      ["COPY", "far", "f", "REPLACE"],
      ["INCRBYFLOAT", "f", 1],
    ][i % 2]!,
  "MGET of ten": (i) => ["MGET", ...Array.from({ length: 10 }, (_, j) => key(10 * i + j))],
  "MSET of ten": (i) => ["MSET", ...Array.from({ length: 10 }, (_, j) => [key(10 * i + j), "x"]).flat()],
  DEL: (i) => ["DEL", key(i)],
  "EXPIRE and PERSIST": (i) => (i % 2 === 0 ? ["EXPIRE", "page", 100] : ["PERSIST", "page"]),
  APPEND: () => ["APPEND", "page", "x".repeat(100)],
  SETRANGE: (i) => ["SETRANGE", `range:${i}`, 500_000, "x"],
  RENAME: (i) => (i % 2 === 0 ? ["RENAME", "large", "away"] : ["RENAME", "away", "large"]),
  COPY: (i) => ["COPY", "page", `copy:${i}`, "REPLACE"],
  "COPY of the largest value": (i) => ["COPY", "huge", `copy:${i}`, "REPLACE"],
  "SETBIT in a large value": (i) => ["SETBIT", "large", i, 1],
  "BITCOUNT of a large value": () => ["BITCOUNT", "large"],
  "BITPOS in a large value": () => ["BITPOS", "large", 0, -1],
  "BITOP of large values": () => ["BITOP", "AND", "joined", "large", "large"],
  "BITFIELD of ten": (i) => [
    "BITFIELD",
    key(i),
    ...Array(10)
      .fill(["INCRBY", "i64", i % 99, i])
      .flat(),
  ],
  "PFADD to a sparse HyperLogLog": (i) => ["PFADD", "sparse", i % 500],
  "PFADD of hundreds of elements": (i) => ["PFADD", `many:${i}`, ...Array.from({ length: 300 }, (_, j) => j)],
  PFCOUNT: () => ["PFCOUNT", "dense"],
  "PFCOUNT of two": () => ["PFCOUNT", "sparse", "dense"],
  "PFMERGE of sparse HyperLogLogs": (i) => ["PFMERGE", `merged:${i}`, "sparse"],
  "PFDEBUG GETREG": () => ["PFDEBUG", "GETREG", "dense"],
  "HSET in a large hash": (i) => ["HSET", "hash", `f${i}`, "another value"],
  "HSET of new hashes": (i) => ["HSET", `h${i}`, "a", 1, "b", 2, "c", 3],
  "HSET of hundreds of fields": (i) => ["HSET", "hash", ...hundreds(i).flatMap((field) => [field, "x"])],
  "HDEL of hundreds of fields": (i) => ["HDEL", "hash", ...hundreds(i)],
  "HEXPIRE of hundreds of fields": (i) => ["HEXPIRE", "hash", 100 + i, "FIELDS", 300, ...hundreds(i)],
  "HINCRBY and HGET": (i) => (i % 2 === 0 ? ["HINCRBY", "hash", `n${i}`, i] : ["HGET", "hash", `f${i}`]),
  HGETALL: () => ["HGETALL", "hash"],
  HRANDFIELD: () => ["HRANDFIELD", "hash", -1_000],
  HSCAN: () => ["HSCAN", "hash", 0, "COUNT", 20_000],
  LCS: () => ["LCS", "a", "b", "IDX"],
  GETREV: (i) => ["GETREV", key(i)],
  "DELEX of a large value": (i) => ["DELEX", "huge", i % 2 === 0 ? "IFEQ" : "IFNE", "v".repeat(9)],
  "LCS of nothing": () => ["LCS", "none", "such"],
  SCAN: () => ["SCAN", 0, "COUNT", 20_000],
  KEYS: () => ["KEYS", "*"],
  RANDOMKEY: () => ["RANDOMKEY"],
  FLUSHALL: () => ["FLUSHALL"],
};

/** The size at which a transaction of any commands uses most of `budgetMs`. */
export const commandsMax = 10_000;
const bytesMax = 12 * 1_048_576;

/** Returns a transaction of such commands that is as long as `commandsMax` and `bytesMax` allow. */
export function longest(make: (i: number) => Words): Arguments {
  const queued = [];
  let bytes = 0;
  while (queued.length < commandsMax) {
    const command = queuedOf(make(queued.length));
    bytes += command.bytes.length;
    if (bytes > bytesMax) break;
    queued.push(command);
  }
  return encodeTransaction([], queued);
}
