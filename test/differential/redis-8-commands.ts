import type { Word } from "./conversation.ts";
import { timeOptions } from "./string-commands.ts";
import type { Maker, Words } from "./words.ts";

/** Options of HSETEX that Redis rejects. */
const valkeyOptions = /^(nx|xx)$/i;
const hashes = ["h1", "h2"];
const names: readonly Word[] = ["f", "g", "7", "", Buffer.from([0, 255])];

/** Commands for field expiry, and older commands that keep, drop or copy field TTLs. */
export const fieldCommands: readonly Maker[] = [
  expiring("HEXPIRE", (w) => w.span(1_000)),
  expiring("HPEXPIRE", (w) => w.span(1)),
  expiring("HEXPIREAT", (w) => w.point(1_000)),
  expiring("HPEXPIREAT", (w) => w.point(1)),
  ...["HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST", "HGETDEL"].map(
    (name): Maker => ({ name, weight: 5, make: (w) => [hash(w), ...fields(w)] }),
  ),
  {
    name: "HGETEX",
    weight: 15,
    make: (w) => [hash(w), ...around(w, options(w, [...timeOptions(w), ...w.flags("PERSIST")]), fields(w))],
  },
  {
    name: "HSETEX",
    weight: 25,
    make: (w) =>
      [
        hash(w),
        ...options(w, w.flags("FNX", "FXX")),
        ...around(w, options(w, [...timeOptions(w), ...w.flags("KEEPTTL")]), pairs(w)),
      ].filter((word) => !valkeyOptions.test(String(word))),
  },
  { name: "HSET", weight: 15, make: (w) => [hash(w), field(w), value(w), field(w), value(w)] },
  { name: "HSET", weight: 1, make: (w) => [hash(w), ...w.crowd().flatMap((name) => [name, value(w)])] },
  { name: "HSETNX", weight: 2, make: (w) => [hash(w), field(w), value(w)] },
  { name: "HINCRBY", weight: 3, make: (w) => [hash(w), field(w), 1] },
  { name: "HINCRBYFLOAT", weight: 3, make: (w) => [hash(w), field(w), "0.5"] },
  { name: "HDEL", weight: 3, make: (w) => [hash(w), field(w)] },
  { name: "COPY", weight: 1, make: () => ["h1", "h2", "REPLACE"] },
  { name: "RENAME", weight: 1, make: () => ["h2", "h1"] },
];

/** Queries that show the contents of the hashes. */
export const fieldQuestions: readonly (readonly Word[])[] = hashes.flatMap((key) => [
  ["HLEN", key],
  ["HMGET", key, ...names],
  ["HPEXPIRETIME", key, "FIELDS", names.length, ...names],
]);

const groups = ["g", "h"];

/** XDELEX and XACKDEL, and commands that give them entries and groups in every state. */
export const deletionCommands: readonly Maker[] = [
  { name: "XDELEX", weight: 15, make: (w) => [stream(w), ...deletion(w)] },
  { name: "XACKDEL", weight: 25, make: (w) => [stream(w), group(w), ...deletion(w)] },
  { name: "XTRIM", weight: 4, make: (w) => [stream(w), ...trimming(w)] },
  { name: "XADD", weight: 4, make: (w) => ["s", ...trimming(w), "1-*", "f", "v"] },
  { name: "XADD", weight: 25, make: () => ["s", "1-*", "f", "v"] },
  { name: "XGROUP", weight: 10, make: (w) => ["CREATE", "s", group(w), w.chance.pick([0, "$"]), "MKSTREAM"] },
  { name: "XGROUP", weight: 1, make: (w) => ["DESTROY", "s", group(w)] },
  { name: "XGROUP", weight: 2, make: (w) => ["SETID", "s", group(w), id(w)] },
  {
    name: "XREADGROUP",
    weight: 15,
    make: (w) => ["GROUP", group(w), "ann", "COUNT", 3, "STREAMS", "s", ">"],
  },
  { name: "XACK", weight: 4, make: (w) => ["s", group(w), id(w)] },
  { name: "XDEL", weight: 2, make: (w) => ["s", id(w)] },
  { name: "DEL", weight: 2, make: () => ["s"] },
];

/** XSETID, which checks more since Redis 7.2, among the same commands. */
export const lastIdCommands: readonly Maker[] = [
  ...deletionCommands,
  { name: "XSETID", weight: 40, make: (w) => [stream(w), id(w), ...w.options(2, lastIdOptions(w))] },
];

function lastIdOptions(w: Words): (() => readonly Word[])[] {
  return [() => ["ENTRIESADDED", w.chance.below(40) - 2], () => ["MAXDELETEDID", id(w)]];
}

/** Queries that show the contents of the stream and its groups. */
export const deletionQuestions: readonly (readonly Word[])[] = [
  ["XLEN", "s"],
  ["XRANGE", "s", "-", "+"],
  ...groups.map((name) => ["XPENDING", "s", name]),
];

function expiring(name: string, time: (w: Words) => Word): Maker {
  const conditions = (w: Words): Word[] => options(w, w.flags("NX", "XX", "GT", "LT"));
  return { name, weight: 10, make: (w) => [hash(w), time(w), ...around(w, conditions(w), fields(w))] };
}

/** Puts options before or after the fields. Occasionally the fields appear twice. */
function around({ chance }: Words, chosen: readonly Word[], list: readonly Word[]): Word[] {
  if (chance.percent(80)) return [...chosen, ...list];
  return [...list, ...chosen, ...(chance.percent(10) ? list : [])];
}

function trimming(w: Words): Word[] {
  const bound = w.chance.percent(50) ? ["MAXLEN", w.chance.pick([0, 2, 5])] : ["MINID", id(w)];
  return [w.chance.pick(["KEEPREF", "DELREF", "ACKED"]), ...bound];
}

function deletion(w: Words): Word[] {
  const references = w.flags("KEEPREF", "DELREF", "ACKED", "ACKED");
  const ids = (): Word[] => counted(w, "IDS", () => [id(w)]);
  const trailing = w.chance.percent(15) ? options(w, [...references, ids]) : [];
  return [...options(w, references), ...ids(), ...trailing];
}

/** Mutually exclusive options. Occasionally picks more than one. */
function options(w: Words, choices: readonly (() => readonly Word[])[]): Word[] {
  return w.options(w.chance.percent(15) ? 2 : 1, choices);
}

/** None is just below 2 ** 31: Redis 8.6.2 crashes on those. */
const wrongCounts: readonly Word[] = [
  0,
  -1,
  1,
  2,
  4,
  100,
  "",
  "x",
  "01",
  "1.0",
  "4294967296",
  "9223372036854775808",
];

/**
 * A keyword, a count, and that many items. Occasionally the keyword or the count is wrong, or the end is cut
 * off.
 */
function counted(w: Words, keyword: string, item: () => Word[]): Word[] {
  const { chance } = w;
  const items = Array.from({ length: 1 + chance.below(3) }, item);
  const words = [
    chance.percent(3) ? w.odd() : w.word(keyword),
    chance.percent(8) ? chance.pick(wrongCounts) : items.length,
    ...items.flat(),
  ];
  return chance.percent(5) ? words.slice(0, chance.below(words.length)) : words;
}

function hash({ chance }: Words): Word {
  return chance.pick(chance.percent(95) ? hashes : ["text"]);
}

function field({ chance }: Words): Word {
  return chance.pick(names);
}

function fields(w: Words): Word[] {
  return counted(w, "FIELDS", () => [field(w)]);
}

/** Fields with values. No field comes twice: Redis 8.6.2 may crash on that in HSETEX. */
function pairs(w: Words): Word[] {
  const left = [...names];
  return counted(w, "FIELDS", () => [...left.splice(w.chance.below(left.length), 1), value(w)]);
}

/** A long value makes both servers switch the hash's encoding. */
function value({ chance }: Words): Word {
  return chance.percent(2) ? "long".repeat(500) : chance.below(100);
}

function stream({ chance }: Words): Word {
  return chance.percent(92) ? "s" : chance.pick(["text", "absent"]);
}

function group({ chance }: Words): Word {
  return chance.pick(groups);
}

function id({ chance }: Words): Word {
  return chance.percent(95) ? `1-${chance.below(8)}` : chance.pick(["1", "0", "x", "+", "-", "1-*", ""]);
}
