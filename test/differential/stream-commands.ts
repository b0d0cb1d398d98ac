import type { Word } from "./conversation.ts";
import type { Maker, Words } from "./words.ts";

/** Ids are explicit, because the clocks of the two servers differ. */
export const streamCommands: readonly Maker[] = [
  {
    name: "XADD",
    weight: 60,
    make: (w) => [stream(w), ...w.options(1, additions(w)), newId(w), ...pairs(w)],
  },
  { name: "XLEN", weight: 8, make: (w) => [stream(w)] },
  { name: "XRANGE", weight: 20, make: (w) => [stream(w), end(w), end(w), ...w.options(1, counts(w))] },
  { name: "XREVRANGE", weight: 20, make: (w) => [stream(w), end(w), end(w), ...w.options(1, counts(w))] },
  { name: "XDEL", weight: 20, make: (w) => [stream(w), ...ids(w)] },
  { name: "XTRIM", weight: 15, make: (w) => [stream(w), ...w.chance.pick(bounds(w))()] },
  { name: "XREAD", weight: 25, make: (w) => [...w.options(2, counts(w)), ...streamsAfter(w)] },
  { name: "COPY", weight: 5, make: (w) => [stream(w), stream(w), ...w.options(1, w.flags("REPLACE"))] },
  { name: "RENAME", weight: 3, make: (w) => [stream(w), stream(w)] },
  { name: "DEL", weight: 3, make: (w) => [stream(w)] },
];

export function stream(w: Words): Word {
  return w.keyOf("stream");
}

/** Few values, so that commands collide. */
export function id(w: Words): Word {
  const { chance } = w;
  const share = chance.below(100);
  if (share < 60) return `${chance.below(12)}-${chance.below(4)}`;
  if (share < 80) return chance.below(14);
  return share < 94 ? chance.pick(rareIds) : chance.pick(noIds);
}

export function ids(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(4) }, () => id(w));
}

const greatest = "18446744073709551615";
const rareIds: readonly Word[] = [
  ...["0-0", "0-1", "0-5", "007-01", "4294967296-4294967296", "9007199254740993-9007199254740993"],
  ...[`5-${greatest}`, `${greatest}-0`, `${greatest}-${greatest}`, "1700000000000-0"],
];
const noIds: readonly Word[] = [
  "",
  "-",
  "+",
  "x",
  "5-",
  "-5",
  "5-x",
  "5-1-1",
  "(5",
  "$",
  ">",
  `${greatest}0`,
  "1.5",
];

function newId(w: Words): Word {
  const { chance } = w;
  // Usually higher than the previous ids.
  if (chance.percent(50)) return `${chance.below(30)}-*`;
  return chance.percent(85) ? `${chance.below(30)}-${chance.below(60)}` : id(w);
}

export function end(w: Words): Word {
  const { chance } = w;
  const share = chance.below(100);
  if (share < 40) return chance.pick(["-", "+"]);
  return share < 60 ? `(${id(w)}` : id(w);
}

function pairs(w: Words): Word[] {
  const { chance } = w;
  if (chance.percent(5)) return Array.from({ length: chance.below(300) }, () => w.value());
  const names = chance.percent(70) ? ["field", "other"] : ["7", "-7", "", "x".repeat(70), "field"];
  const count = chance.percent(70) ? 2 : 1 + chance.below(4);
  return Array.from({ length: count }, (_, i) => [names[i % names.length]!, w.value()]).flat();
}

export function counts(w: Words): (() => readonly Word[])[] {
  return [() => [w.word("COUNT"), w.chance.percent(80) ? w.chance.below(6) : w.integer()]];
}

function bounds(w: Words): (() => readonly Word[])[] {
  const { chance } = w;
  const mark = (): Word[] => (chance.percent(50) ? [] : [chance.pick(["~", "="])]);
  const limit = (): Word[] => (chance.percent(80) ? [] : [w.word("LIMIT"), w.integer()]);
  return [
    () => [w.word("MAXLEN"), ...mark(), chance.percent(80) ? chance.below(20) : w.integer(), ...limit()],
    () => [w.word("MINID"), ...mark(), id(w), ...limit()],
  ];
}

function additions(w: Words): (() => readonly Word[])[] {
  return [...bounds(w), () => [w.word("NOMKSTREAM")]];
}

function streamsAfter(w: Words): Word[] {
  const { chance } = w;
  const keys = Array.from({ length: 1 + chance.below(3) }, () => stream(w));
  const after = keys.map(() => (chance.percent(15) ? "$" : id(w)));
  return [w.word("STREAMS"), ...keys, ...(chance.percent(95) ? after : after.slice(1))];
}
