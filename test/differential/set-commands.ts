import type { Word } from "./conversation.ts";
import { scanOptions } from "./key-commands.ts";
import type { Maker, Words } from "./words.ts";

export const setCommands: readonly Maker[] = [
  { name: "SADD", weight: 50, make: (w) => [w.keyOf("set"), ...members(w, 6)] },
  { name: "SADD", weight: 15, make: (w) => [w.keyOf("set"), ...numbers(w)] },
  { name: "SADD", weight: 6, make: (w) => [w.keyOf("set"), ...w.crowd()] },
  { name: "SREM", weight: 20, make: (w) => [w.keyOf("set"), ...members(w, 4)] },
  { name: "SREM", weight: 4, make: (w) => [w.keyOf("set"), ...w.crowd()] },
  { name: "SISMEMBER", weight: 10, make: (w) => [w.keyOf("set"), member(w)] },
  { name: "SMISMEMBER", weight: 10, make: (w) => [w.keyOf("set"), ...members(w, 4)] },
  { name: "SCARD", weight: 8, make: (w) => [w.keyOf("set")] },
  { name: "SMEMBERS", weight: 12, make: (w) => [w.keyOf("set")] },
  { name: "SMOVE", weight: 20, make: (w) => [w.keyOf("set"), w.keyOf("set"), member(w)] },
  // More members than any set has, because otherwise the remaining members would be random. The "pop" probe
  // takes fewer.
  { name: "SPOP", weight: 5, make: (w) => [w.keyOf("set"), w.chance.pick([1_000, 0, -1, "x"])] },
  { name: "SRANDMEMBER", weight: 5, make: (w) => [w.keyOf("set")] },
  { name: "SRANDMEMBER", weight: 10, make: (w) => [w.keyOf("set"), draws(w)] },
  ...["SINTER", "SUNION", "SDIFF"].flatMap((name) => [
    { name, weight: 12, make: sets },
    { name: `${name}STORE`, weight: 12, make: (w: Words) => [w.keyOf("set"), ...sets(w)] },
  ]),
  { name: "SINTERCARD", weight: 15, make: countCommon },
  {
    name: "SSCAN",
    weight: 12,
    make: (w) => [w.keyOf("set"), 0, w.word("COUNT"), 1_000, ...w.options(2, scanOptions(w))],
  },
  { name: "SSCAN", weight: 4, make: (w) => [w.keyOf("set"), w.odd(), ...w.options(3, scanOptions(w))] },
  { name: "EXPIRE", weight: 4, make: (w) => [w.keyOf("set"), w.span(1_000)] },
  { name: "DEL", weight: 4, make: (w) => [w.keyOf("set")] },
];

/** Few members, so that commands collide. */
const texts: readonly Word[] = [
  "a",
  "b",
  "",
  "7",
  "-7",
  "07",
  "n:3",
  "n:60",
  "x".repeat(60),
  Buffer.from([0, 255]),
];

function member(w: Words): Word {
  return w.chance.percent(80) ? w.chance.pick(texts) : w.value();
}

function members(w: Words, most: number): Word[] {
  return Array.from({ length: 1 + w.chance.below(most) }, () => member(w));
}

function numbers(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(30) }, () => w.chance.below(60) - 20);
}

function sets(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(4) }, () => w.keyOf("set"));
}

function countCommon(w: Words): Word[] {
  const keys = sets(w);
  const count = w.chance.percent(92) ? keys.length : w.integer();
  return [count, ...keys, ...w.options(1, [() => [w.word("LIMIT"), w.integer()]])];
}

/** A count for SRANDMEMBER. With a large negative count, Redis would draw that many times. */
function draws(w: Words): Word {
  return w.chance.percent(85)
    ? w.chance.below(40) - 20
    : w.chance.pick(["x", "", "-9223372036854775808", "9223372036854775807"]);
}
