import { encodeDump } from "../../src/rdb/dump.ts";
import { give } from "../support/rdb/collector.ts";
import { examples } from "../support/rdb/examples.ts";
import type { Word } from "./conversation.ts";
import type { Maker, Words } from "./words.ts";

export const keyCommands: readonly Maker[] = [
  { name: "DEL", weight: 12, make: (w) => w.keys() },
  { name: "DEL", weight: 2, make: (w) => w.crowd() },
  { name: "UNLINK", weight: 6, make: (w) => w.keys() },
  { name: "EXISTS", weight: 10, make: (w) => w.keys() },
  { name: "TYPE", weight: 6, make: (w) => [w.key()] },
  { name: "TOUCH", weight: 5, make: (w) => w.keys() },
  { name: "EXPIRE", weight: 25, make: (w) => [w.key(), w.span(1_000), ...conditions(w)] },
  { name: "PEXPIRE", weight: 25, make: (w) => [w.key(), w.span(1), ...conditions(w)] },
  { name: "EXPIREAT", weight: 25, make: (w) => [w.key(), w.point(1_000), ...conditions(w)] },
  { name: "PEXPIREAT", weight: 25, make: (w) => [w.key(), w.point(1), ...conditions(w)] },
  { name: "TTL", weight: 10, make: (w) => [w.key()] },
  { name: "PTTL", weight: 10, make: (w) => [w.key()] },
  { name: "EXPIRETIME", weight: 10, make: (w) => [w.key()] },
  { name: "PEXPIRETIME", weight: 10, make: (w) => [w.key()] },
  { name: "PERSIST", weight: 10, make: (w) => [w.key()] },
  { name: "KEYS", weight: 8, make: (w) => [w.pattern()] },
  { name: "SCAN", weight: 6, make: (w) => [0, w.word("COUNT"), 1_000, ...w.options(2, scanOptions(w))] },
  { name: "SCAN", weight: 4, make: (w) => [w.odd(), ...w.options(3, scanOptions(w))] },
  { name: "RANDOMKEY", weight: 3, make: () => [] },
  { name: "RENAME", weight: 12, make: (w) => [w.key(), w.key()] },
  { name: "RENAMENX", weight: 10, make: (w) => [w.key(), w.key()] },
  { name: "RPUSH", weight: 8, make: (w) => [w.keyOf("number"), ...small(w)] },
  {
    name: "ZADD",
    weight: 4,
    make: (w) => ["zset:number", ...small(w).flatMap((n) => [w.chance.below(9), n])],
  },
  { name: "SADD", weight: 4, make: (w) => ["set:number", ...small(w)] },
  { name: "SET", weight: 8, make: (w) => [`string:${w.chance.below(6)}`, w.value()] },
  { name: "HSET", weight: 8, make: (w) => [`hash:${w.chance.below(6)}`, "f", w.chance.below(50)] },
  { name: "SORT", weight: 30, make: (w) => sorting(w, [() => ["STORE", w.keyOf("list")]]) },
  { name: "SORT_RO", weight: 10, make: (w) => sorting(w, []) },
  { name: "COPY", weight: 25, make: (w) => [w.key(), w.key(), ...w.options(2, copyOptions(w))] },
  { name: "MOVE", weight: 12, make: (w) => [w.key(), w.db()] },
  { name: "DUMP", weight: 3, make: (w) => [w.key()] },
  { name: "RESTORE", weight: 10, make: (w) => [w.key(), ...restored(w)] },
  { name: "OBJECT", weight: 20, make: (w) => [w.word("ENCODING"), w.key()] },
  { name: "OBJECT", weight: 3, make: (w) => [w.word("REFCOUNT"), w.key()] },
  { name: "OBJECT", weight: 3, make: (w) => [w.word("IDLETIME"), w.key()] },
  { name: "OBJECT", weight: 3, make: (w) => [w.word("FREQ"), w.key()] },
  { name: "OBJECT", weight: 1, make: (w) => [w.word("HELP")] },
  { name: "OBJECT", weight: 1, make: (w) => [w.odd(), w.key()] },
  {
    name: "WAIT",
    weight: 2,
    make: (w) => [w.chance.pick<Word>([0, 1, "x", -1]), w.chance.pick<Word>([1, "x", -1])],
  },
];

/** Options for SCAN, also used for full scans. */
export function scanOptions(w: Words): (() => readonly Word[])[] {
  return [
    () => [w.word("MATCH"), w.pattern()],
    () => [w.word("COUNT"), w.chance.percent(80) ? 1 + w.chance.below(20) : w.integer()],
    () => [w.word("TYPE"), w.chance.pick(["string", "STRING", "list", "hash", "x"])],
  ];
}

function conditions(w: Words): Word[] {
  const share = w.chance.below(100);
  if (share < 30) return [];
  if (share < 80) return [w.word(w.chance.pick(["NX", "XX", "GT", "LT"]))];
  return w.options(3, w.flags("NX", "XX", "GT", "LT"));
}

function restored(w: Words): Word[] {
  const payload = w.chance.percent(95) ? w.chance.pick(payloads) : w.value();
  const options = [
    ...w.flags("REPLACE", "REPLACE", "REPLACE"),
    () => [w.word("IDLETIME"), w.integer()],
    () => [w.word("FREQ"), w.integer()],
  ];
  const share = w.chance.below(100);
  if (share < 20) return [4_102_444_800_000, payload, w.word("ABSTTL"), ...w.options(2, options)];
  return [share < 80 ? 0 : w.chance.pick<Word>([-1, "x", 100_000_000]), payload, ...w.options(2, options)];
}

/** Short values in forms that all releases of Redis read. */
const payloads: readonly Buffer[] = examples
  .filter(({ elements }) => elements.length < 20)
  .map((value) => encodeDump(9, (writer) => give(value, writer)));

function copyOptions(w: Words): (() => readonly Word[])[] {
  return [...w.flags("REPLACE", "REPLACE"), () => [w.word("DB"), w.db()]];
}

function small(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(6) }, () => w.chance.below(6));
}

/**
 * Options for SORT. Where the order is undefined, Redis' order is arbitrary. So sets and sorted sets hold
 * only numbers here, and only lists are sorted by strings named with BY, without LIMIT.
 */
function sorting(w: Words, more: readonly (() => readonly Word[])[]): Word[] {
  const kind = w.chance.pick(["number", "number", "list", "set", "zset"]);
  const key = kind === "number" || kind === "list" ? w.keyOf(kind) : `${kind}:number`;
  const limit = (): Word[] => [w.word("LIMIT"), w.integer(), w.integer()];
  const by = (pattern: string): Word[] => [w.word("BY"), pattern];
  const gets = [...w.flags("ASC", "DESC", "DESC"), ...more, () => get(w), () => get(w)];
  const share = w.chance.below(100);
  if (share < 40) return [key, ...w.options(4, [...gets, limit, ...w.flags("ALPHA", "ALPHA")])];
  if (share < 70) return [key, ...by(w.chance.pick(patterns)), ...w.options(3, [...gets, limit])];
  if (kind === "set") return [key, w.word("ALPHA"), ...w.options(3, gets)];
  if (share < 85 || kind === "zset") return [key, ...by("nosort"), ...w.options(3, [...gets, limit])];
  return [key, ...by(w.chance.pick(patterns)), w.word("ALPHA"), ...w.options(3, gets)];
}

const patterns = ["string:*", "hash:*->f", "*", "hash:*->", "list:*"];

function get(w: Words): Word[] {
  return [w.word("GET"), w.chance.pick(["#", "none", ...patterns])];
}
