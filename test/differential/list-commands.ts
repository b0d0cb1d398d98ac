import type { Word } from "./conversation.ts";
import type { Maker, Words } from "./words.ts";

export const listCommands: readonly Maker[] = [
  { name: "RPUSH", weight: 40, make: (w) => [w.keyOf("list"), ...elements(w, 6)] },
  { name: "LPUSH", weight: 30, make: (w) => [w.keyOf("list"), ...elements(w, 6)] },
  { name: "RPUSH", weight: 6, make: (w) => [w.keyOf("list"), ...w.crowd()] },
  { name: "LPUSHX", weight: 6, make: (w) => [w.keyOf("list"), ...elements(w, 2)] },
  { name: "RPUSHX", weight: 6, make: (w) => [w.keyOf("list"), ...elements(w, 2)] },
  { name: "LPOP", weight: 12, make: (w) => [w.keyOf("list")] },
  { name: "RPOP", weight: 12, make: (w) => [w.keyOf("list")] },
  { name: "LPOP", weight: 8, make: (w) => [w.keyOf("list"), w.integer()] },
  { name: "RPOP", weight: 8, make: (w) => [w.keyOf("list"), w.integer()] },
  { name: "LLEN", weight: 8, make: (w) => [w.keyOf("list")] },
  { name: "LRANGE", weight: 25, make: (w) => [w.keyOf("list"), w.integer(), w.integer()] },
  { name: "LINDEX", weight: 15, make: (w) => [w.keyOf("list"), w.integer()] },
  { name: "LSET", weight: 20, make: (w) => [w.keyOf("list"), w.integer(), element(w)] },
  {
    name: "LINSERT",
    weight: 20,
    make: (w) => [w.keyOf("list"), w.word(w.chance.pick(["BEFORE", "AFTER"])), element(w), element(w)],
  },
  { name: "LREM", weight: 20, make: (w) => [w.keyOf("list"), w.integer(), element(w)] },
  { name: "LTRIM", weight: 8, make: (w) => [w.keyOf("list"), w.integer(), w.integer()] },
  { name: "LPOS", weight: 25, make: (w) => [w.keyOf("list"), element(w), ...w.options(3, searches(w))] },
  { name: "LMOVE", weight: 20, make: (w) => [w.keyOf("list"), w.keyOf("list"), end(w), end(w)] },
  { name: "RPOPLPUSH", weight: 10, make: (w) => [w.keyOf("list"), w.keyOf("list")] },
  { name: "LMPOP", weight: 15, make: popFirst },
  { name: "EXPIRE", weight: 4, make: (w) => [w.keyOf("list"), w.span(1_000)] },
  { name: "DEL", weight: 4, make: (w) => [w.keyOf("list")] },
];

/** Few values, so that commands collide. */
const texts: readonly Word[] = [
  "a",
  "b",
  "",
  "7",
  "-7",
  "n:3",
  "n:60",
  "x".repeat(60),
  Buffer.from([0, 255]),
];

function element(w: Words): Word {
  return w.chance.percent(80) ? w.chance.pick(texts) : w.value();
}

function elements(w: Words, most: number): Word[] {
  return Array.from({ length: 1 + w.chance.below(most) }, () => element(w));
}

function end(w: Words): Word {
  return w.chance.percent(96) ? w.word(w.chance.pick(["LEFT", "RIGHT"])) : w.odd();
}

function searches(w: Words): (() => readonly Word[])[] {
  return ["RANK", "COUNT", "MAXLEN"].map((name) => () => {
    const number = w.integer();
    return [w.word(name), name === "RANK" && number === leastInteger ? 1 : number];
  });
}

/** As a RANK, this means something different in Redis 7.0 than in later releases: see differences.ts. */
const leastInteger = "-9223372036854775808";

function popFirst(w: Words): Word[] {
  const keys = Array.from({ length: 1 + w.chance.below(3) }, () => w.keyOf("list"));
  const count = w.chance.percent(92) ? keys.length : w.integer();
  return [count, ...keys, end(w), ...w.options(1, [() => [w.word("COUNT"), w.integer()]])];
}
