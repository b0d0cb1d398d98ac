import type { Word } from "./conversation.ts";
import { scanOptions } from "./key-commands.ts";
import type { Maker, Words } from "./words.ts";

export const hashCommands: readonly Maker[] = [
  { name: "HSET", weight: 50, make: (w) => [w.keyOf("hash"), ...pairs(w)] },
  {
    name: "HSET",
    weight: 8,
    make: (w) => [w.keyOf("hash"), ...w.crowd().flatMap((name) => [name, w.value()])],
  },
  { name: "HMSET", weight: 10, make: (w) => [w.keyOf("hash"), ...pairs(w)] },
  { name: "HSETNX", weight: 15, make: (w) => [w.keyOf("hash"), field(w), w.value()] },
  { name: "HGET", weight: 25, make: (w) => [w.keyOf("hash"), field(w)] },
  { name: "HMGET", weight: 12, make: (w) => [w.keyOf("hash"), ...fields(w)] },
  { name: "HGETALL", weight: 10, make: (w) => [w.keyOf("hash")] },
  { name: "HKEYS", weight: 6, make: (w) => [w.keyOf("hash")] },
  { name: "HVALS", weight: 6, make: (w) => [w.keyOf("hash")] },
  { name: "HDEL", weight: 20, make: (w) => [w.keyOf("hash"), ...fields(w)] },
  { name: "HDEL", weight: 5, make: (w) => [w.keyOf("hash"), ...w.crowd()] },
  { name: "HEXISTS", weight: 10, make: (w) => [w.keyOf("hash"), field(w)] },
  { name: "HLEN", weight: 10, make: (w) => [w.keyOf("hash")] },
  { name: "HSTRLEN", weight: 10, make: (w) => [w.keyOf("hash"), field(w)] },
  { name: "HINCRBY", weight: 20, make: (w) => [w.keyOf("hash"), field(w), w.integer()] },
  { name: "HINCRBYFLOAT", weight: 20, make: (w) => [w.keyOf("hash"), field(w), w.float()] },
  { name: "HRANDFIELD", weight: 5, make: (w) => [w.keyOf("hash")] },
  {
    name: "HRANDFIELD",
    weight: 12,
    make: (w) => [w.keyOf("hash"), draws(w), ...w.options(1, w.flags("WITHVALUES"))],
  },
  {
    name: "HSCAN",
    weight: 12,
    make: (w) => [w.keyOf("hash"), 0, w.word("COUNT"), 1_000, ...w.options(2, scanOptions(w))],
  },
  { name: "HSCAN", weight: 5, make: (w) => [w.keyOf("hash"), w.odd(), ...w.options(3, scanOptions(w))] },
  { name: "RENAME", weight: 5, make: (w) => [w.keyOf("hash"), w.keyOf("hash")] },
  {
    name: "COPY",
    weight: 8,
    make: (w) => [w.keyOf("hash"), w.keyOf("hash"), ...w.options(1, w.flags("REPLACE"))],
  },
  { name: "DEL", weight: 5, make: (w) => [w.keyOf("hash")] },
  { name: "OBJECT", weight: 8, make: (w) => [w.word("ENCODING"), w.keyOf("hash")] },
];

/**
 * Few fields, so that commands collide. None is long enough for Redis 7.0 and later releases to encode its
 * hash differently.
 */
const names: readonly Word[] = [
  "f",
  "g",
  "field:1",
  "",
  "7",
  "n:3",
  "n:40",
  Buffer.from([0, 255]),
  "x".repeat(60),
];

function field(w: Words): Word {
  return w.chance.pick(names);
}

function fields(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(4) }, () => field(w));
}

function pairs(w: Words): Word[] {
  return fields(w).flatMap((name) => [name, w.value()]);
}

/** A count for HRANDFIELD and ZRANDMEMBER. With a large negative count, Redis would draw that many times. */
export function draws(w: Words): Word {
  return w.chance.percent(85)
    ? w.chance.below(40) - 20
    : w.chance.pick(["x", "", "-9223372036854775808", "9223372036854775807", "4611686018427387904"]);
}
