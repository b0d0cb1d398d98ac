import type { Word } from "./conversation.ts";
import { counts, end, id, ids, stream } from "./stream-commands.ts";
import type { Maker, Words } from "./words.ts";

/** Commands of consumer groups. Times of deliveries are not compared: exceptions.ts. */
export const streamGroupCommands: readonly Maker[] = [
  {
    name: "XGROUP",
    weight: 20,
    make: (w) => [w.word("CREATE"), stream(w), group(w), start(w), ...w.options(2, creations(w))],
  },
  { name: "XGROUP", weight: 6, make: (w) => [w.word("SETID"), stream(w), group(w), start(w)] },
  { name: "XGROUP", weight: 3, make: (w) => [w.word("DESTROY"), stream(w), group(w)] },
  { name: "XGROUP", weight: 6, make: (w) => [w.word("CREATECONSUMER"), stream(w), group(w), consumer(w)] },
  { name: "XGROUP", weight: 4, make: (w) => [w.word("DELCONSUMER"), stream(w), group(w), consumer(w)] },
  {
    name: "XREADGROUP",
    weight: 60,
    make: (w) => [...member(w), ...w.options(2, readings(w)), ...streams(w)],
  },
  { name: "XACK", weight: 20, make: (w) => [stream(w), group(w), ...ids(w)] },
  { name: "XPENDING", weight: 12, make: (w) => [stream(w), group(w)] },
  {
    name: "XPENDING",
    weight: 20,
    make: (w) => [
      stream(w),
      group(w),
      end(w),
      end(w),
      count(w),
      ...(w.chance.percent(30) ? [consumer(w)] : []),
    ],
  },
  {
    name: "XCLAIM",
    weight: 25,
    make: (w) => [stream(w), group(w), consumer(w), idle(w), ...ids(w), ...w.options(3, claims(w))],
  },
  {
    name: "XAUTOCLAIM",
    weight: 20,
    make: (w) => [
      stream(w),
      group(w),
      consumer(w),
      idle(w),
      end(w),
      ...w.options(2, [...counts(w), ...w.flags("JUSTID")]),
    ],
  },
  { name: "XINFO", weight: 8, make: (w) => [w.word("STREAM"), stream(w), ...w.options(1, full(w))] },
  { name: "XINFO", weight: 8, make: (w) => [w.word("GROUPS"), stream(w)] },
  { name: "XINFO", weight: 8, make: (w) => [w.word("CONSUMERS"), stream(w), group(w)] },
];

function group(w: Words): Word {
  return w.chance.percent(95) ? w.chance.pick(["g", "h"]) : w.odd();
}

function consumer(w: Words): Word {
  return w.chance.percent(95) ? w.chance.pick(["ann", "bob", ""]) : w.odd();
}

function start(w: Words): Word {
  const share = w.chance.below(100);
  if (share < 50) return 0;
  return share < 70 ? "$" : id(w);
}

/** Either no entry has been idle that long, or all have. */
function idle(w: Words): Word {
  return w.chance.percent(90) ? w.chance.pick([0, 0, 0, 100_000]) : w.odd();
}

function count(w: Words): Word {
  return w.chance.percent(90) ? w.chance.below(20) : w.integer();
}

function creations(w: Words): (() => readonly Word[])[] {
  return [...w.flags("MKSTREAM"), () => [w.word("ENTRIESREAD"), w.integer()]];
}

function member(w: Words): Word[] {
  return w.chance.percent(97) ? [w.word("GROUP"), group(w), consumer(w)] : [];
}

function readings(w: Words): (() => readonly Word[])[] {
  return [...counts(w), ...w.flags("NOACK")];
}

function streams(w: Words): Word[] {
  const keys = Array.from({ length: w.chance.percent(80) ? 1 : 2 }, () => stream(w));
  return [w.word("STREAMS"), ...keys, ...keys.map(() => (w.chance.percent(75) ? ">" : id(w)))];
}

function claims(w: Words): (() => readonly Word[])[] {
  return [
    ...w.flags("FORCE", "JUSTID"),
    () => [w.word("RETRYCOUNT"), w.integer()],
    () => [w.word("LASTID"), id(w)],
    () => [w.word("IDLE"), w.integer()],
    () => [w.word("TIME"), w.integer()],
  ];
}

function full(w: Words): (() => readonly Word[])[] {
  return [() => [w.word("FULL")], () => [w.word("FULL"), ...counts(w)[0]!()]];
}
