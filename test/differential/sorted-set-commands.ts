import type { Word } from "./conversation.ts";
import { draws } from "./hash-commands.ts";
import { scanOptions } from "./key-commands.ts";
import type { Maker, Words } from "./words.ts";

export const sortedSetCommands: readonly Maker[] = [
  { name: "ZADD", weight: 60, make: (w) => [key(w), ...pairs(w)] },
  { name: "ZADD", weight: 40, make: (w) => [key(w), ...w.options(3, addOptions(w)), ...pairs(w)] },
  {
    name: "ZADD",
    weight: 6,
    make: (w) => [key(w), ...w.crowd().flatMap((name) => [w.chance.below(20), name])],
  },
  { name: "ZINCRBY", weight: 30, make: (w) => [key(w), score(w), member(w)] },
  { name: "ZREM", weight: 15, make: (w) => [key(w), ...members(w)] },
  { name: "ZREM", weight: 3, make: (w) => [key(w), ...w.crowd()] },
  { name: "ZSCORE", weight: 15, make: (w) => [key(w), member(w)] },
  { name: "ZMSCORE", weight: 10, make: (w) => [key(w), ...members(w)] },
  { name: "ZCARD", weight: 8, make: (w) => [key(w)] },
  { name: "ZRANK", weight: 15, make: (w) => [key(w), member(w)] },
  { name: "ZREVRANK", weight: 10, make: (w) => [key(w), member(w)] },
  { name: "ZCOUNT", weight: 12, make: (w) => [key(w), bound(w), bound(w)] },
  { name: "ZRANGE", weight: 20, make: (w) => [key(w), rank(w), rank(w), ...w.options(2, rangeOptions(w))] },
  {
    name: "ZRANGE",
    weight: 20,
    make: (w) => [key(w), bound(w), bound(w), w.word("BYSCORE"), ...w.options(3, rangeOptions(w))],
  },
  {
    name: "ZREVRANGE",
    weight: 8,
    make: (w) => [key(w), rank(w), rank(w), ...w.options(1, w.flags("WITHSCORES"))],
  },
  ...["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"].map((name) => ({
    name,
    weight: 12,
    make: (w: Words): Word[] => [key(w), bound(w), bound(w), ...w.options(2, listOptions(w))],
  })),
  {
    name: "ZRANGESTORE",
    weight: 12,
    make: (w) => [key(w), key(w), rank(w), rank(w), ...w.options(1, w.flags("REV"))],
  },
  {
    name: "ZRANGESTORE",
    weight: 12,
    make: (w) => [key(w), key(w), bound(w), bound(w), w.word("BYSCORE"), ...w.options(2, rangeOptions(w))],
  },
  { name: "ZREMRANGEBYRANK", weight: 6, make: (w) => [key(w), rank(w), rank(w)] },
  { name: "ZREMRANGEBYSCORE", weight: 6, make: (w) => [key(w), bound(w), bound(w)] },
  ...["ZPOPMIN", "ZPOPMAX"].map((name) => ({
    name,
    weight: 8,
    make: (w: Words): Word[] => [key(w), ...w.options(1, [() => [w.chance.below(12) - 1]])],
  })),
  {
    name: "ZMPOP",
    weight: 12,
    make: (w) => [
      ...counted(w),
      w.word(w.chance.pick(["MIN", "MAX"])),
      ...w.options(1, [() => [w.word("COUNT"), w.chance.below(9)]]),
    ],
  },
  { name: "ZRANDMEMBER", weight: 4, make: (w) => [key(w)] },
  { name: "ZRANDMEMBER", weight: 8, make: (w) => [key(w), draws(w), ...w.options(1, w.flags("WITHSCORES"))] },
  ...["ZUNION", "ZINTER", "ZDIFF"].map((name) => ({
    name,
    weight: 14,
    make: (w: Words): Word[] => [...sources(w), ...w.options(1, w.flags("WITHSCORES", "WITHSCORES"))],
  })),
  ...["ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE"].map((name) => ({
    name,
    weight: 12,
    make: (w: Words): Word[] => [key(w), ...sources(w)],
  })),
  {
    name: "ZINTERCARD",
    weight: 10,
    make: (w) => [...counted(w), ...w.options(1, [() => [w.word("LIMIT"), w.chance.below(5) - 1]])],
  },
  {
    name: "ZSCAN",
    weight: 10,
    make: (w) => [key(w), 0, w.word("COUNT"), 1_000, ...w.options(2, scanOptions(w))],
  },
  { name: "ZSCAN", weight: 5, make: (w) => [key(w), w.odd(), ...w.options(3, scanOptions(w))] },
  { name: "DEL", weight: 5, make: (w) => [key(w)] },
  { name: "OBJECT", weight: 8, make: (w) => [w.word("ENCODING"), key(w)] },
  // Redis promises the order of members only where all have the same score.
  { name: "ZADD", weight: 15, make: (w) => [even(w), ...members(w).flatMap((name) => [0, name])] },
  { name: "ZADD", weight: 3, make: (w) => [even(w), ...w.crowd().flatMap((name) => [0, name])] },
  { name: "ZLEXCOUNT", weight: 12, make: (w) => [even(w), end(w), end(w)] },
  ...["ZRANGEBYLEX", "ZREVRANGEBYLEX"].map((name) => ({
    name,
    weight: 10,
    make: (w: Words): Word[] => [even(w), end(w), end(w), ...w.options(1, listOptions(w))],
  })),
  {
    name: "ZRANGE",
    weight: 10,
    make: (w) => [even(w), end(w), end(w), w.word("BYLEX"), ...w.options(2, rangeOptions(w))],
  },
  { name: "ZREMRANGEBYLEX", weight: 5, make: (w) => [even(w), end(w), end(w)] },
];

function key(w: Words): Word {
  return w.keyOf("zset");
}

/** A sorted set whose members all have the score 0. */
function even(w: Words): Word {
  return `even:${w.chance.below(2)}`;
}

/** Few members, so that commands collide. */
const names: readonly Word[] = [
  ..."a b c aa ab n:3 n:7 n:40 7".split(" "),
  "",
  Buffer.from([0, 255]),
  "x".repeat(64),
  "x".repeat(65),
  "long".repeat(600),
];

function member(w: Words): Word {
  return w.chance.pick(names);
}

function members(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(5) }, () => member(w));
}

const scores: readonly Word[] = [
  ..."0 -0 1 2 3 1.5 -1.5 0.1 0.3 inf -inf +inf 1e3 1e17 1e-7 0x10 3.0 5e-324 1.7976931348623157e308".split(
    " ",
  ),
  ..."4611686018427387904 9007199254740993 123456789.123456789 -Infinity 17.000000000000004".split(" "),
];

function score(w: Words): Word {
  const share = w.chance.below(100);
  if (share < 40) return w.chance.below(10);
  return share < 90 ? w.chance.pick(scores) : w.float();
}

function pairs(w: Words): Word[] {
  return members(w).flatMap((name) => [score(w), name]);
}

function addOptions(w: Words): (() => readonly Word[])[] {
  return w.flags("NX", "XX", "GT", "LT", "CH", "CH", "INCR", "INCR");
}

function rank(w: Words): Word {
  return w.chance.percent(90) ? w.chance.below(30) - 15 : w.integer();
}

function bound(w: Words): Word {
  const found = w.chance.percent(95) ? score(w) : w.chance.pick([" 1", "", "(", "nan", "1e400", "1x"]);
  return w.chance.percent(25) ? `(${found}` : found;
}

function end(w: Words): Word {
  const share = w.chance.below(100);
  if (share < 25) return w.chance.pick(["-", "+"]);
  if (share < 30) return w.chance.pick(["", "a", "-a", "+1"]);
  return Buffer.concat([Buffer.from(w.chance.pick(["[", "("])), Buffer.from(String(member(w)), "latin1")]);
}

function limit(w: Words): Word[] {
  return [w.word("LIMIT"), w.chance.below(8) - 1, w.chance.below(8) - 1];
}

function rangeOptions(w: Words): (() => readonly Word[])[] {
  return [...w.flags("REV", "WITHSCORES"), () => limit(w)];
}

function listOptions(w: Words): (() => readonly Word[])[] {
  return [...w.flags("WITHSCORES"), () => limit(w)];
}

function counted(w: Words): Word[] {
  const keys = Array.from({ length: 1 + w.chance.below(3) }, () => source(w));
  return [w.chance.percent(95) ? keys.length : w.chance.pick<Word>([0, -1, 4, "x"]), ...keys];
}

/** Plain sets take part as well. */
function source(w: Words): Word {
  return w.chance.percent(12) ? w.keyOf("set") : key(w);
}

function sources(w: Words): Word[] {
  const keys = counted(w);
  const weights = [w.word("WEIGHTS"), ...keys.slice(1).map(() => score(w))];
  const aggregate = [w.word("AGGREGATE"), w.word(w.chance.pick(["SUM", "MIN", "MAX"]))];
  return [...keys, ...w.options(2, [() => weights, () => aggregate])];
}
