import type { Word } from "./conversation.ts";
import type { Maker, Words } from "./words.ts";

const keys = ["a", "b", "c"];
/** Values with their digests. */
const digests = { "1": "65cd25028f98f158", "": "2d06800538d394c2" } as const;

/** MSETEX, DIGEST, the conditions of SET and DELEX, and the operators of BITOP. */
export const stringCommands: readonly Maker[] = [
  {
    name: "MSETEX",
    weight: 20,
    make: (w) => [...pairs(w), ...w.options(2, [...w.flags("NX", "XX", "KEEPTTL"), ...times(w)])],
  },
  {
    name: "SET",
    weight: 30,
    make: (w) => [
      key(w),
      value(w),
      ...condition(w),
      ...w.chance.pick([[], [], ["NX"], ["XX"]]),
      ...w.chance.pick([() => [], ...w.flags("KEEPTTL"), ...times(w)])(),
    ],
  },
  {
    name: "DELEX",
    weight: 15,
    make: (w) => [key(w), ...(w.chance.percent(10) ? ["IFSO", 1] : condition(w))],
  },
  // With GET, Redis 8.8.0 replies with the old value before it validates the digest, so this one is valid.
  {
    name: "SET",
    weight: 5,
    make: (w) => [key(w), value(w), w.chance.pick(["IFDEQ", "IFDNE"]), digests[1], "GET"],
  },
  { name: "DIGEST", weight: 5, make: (w) => [key(w)] },
  { name: "SET", weight: 10, make: (w) => [key(w), bytes(w)] },
  {
    name: "BITOP",
    weight: 20,
    make: (w) => [
      w.word(w.chance.pick(["DIFF", "DIFF1", "ANDOR", "ONE"])),
      ...Array.from({ length: 2 + w.chance.below(4) }, () => key(w)),
    ],
  },
  { name: "SADD", weight: 1, make: () => ["set", 1] },
];

export const stringQuestions: readonly (readonly Word[])[] = keys.flatMap((name) => [
  ["GET", name],
  ["DIGEST", name],
  ["EXPIRETIME", name],
]);

/** INCREX with all its options, on integers and floating-point numbers. */
export const counterCommands: readonly Maker[] = [
  {
    name: "INCREX",
    weight: 30,
    make: (w) => [
      key(w),
      ...w.options(
        1,
        ["BYINT", "BYFLOAT"].map((name) => () => [w.word(name), number(w)]),
      ),
      ...w.options(3, [
        ...["LBOUND", "UBOUND"].map((name) => () => [w.word(name), number(w)]),
        ...w.flags("SATURATE"),
      ]),
      ...w.options(2, [...times(w), ...w.flags("PERSIST", "ENX")]),
    ],
  },
  { name: "SET", weight: 6, make: (w) => [key(w), number(w)] },
  { name: "DEL", weight: 3, make: (w) => [key(w)] },
];

/** Unions and intersections with AGGREGATE COUNT. */
export const countCommands: readonly Maker[] = [
  {
    name: "ZADD",
    weight: 10,
    make: (w) => [w.chance.pick(keys), w.chance.pick([0, 5, "inf"]), w.chance.below(6)],
  },
  {
    name: "ZADD",
    weight: 1,
    make: (w) => [w.chance.pick(keys), ...w.crowd().flatMap((member) => [2, member])],
  },
  { name: "SADD", weight: 2, make: (w) => ["set", w.chance.below(6)] },
  ...["ZUNION", "ZINTER"].flatMap((name): Maker[] => [
    { name, weight: 5, make: (w) => [...counting(w), "WITHSCORES"] },
    { name: `${name}STORE`, weight: 2, make: (w) => ["result", ...counting(w)] },
  ]),
];

export const countQuestions: readonly (readonly Word[])[] = [["ZRANGE", "result", 0, -1, "WITHSCORES"]];

const groups = ["g", "h"];
const consumers = ["ann", "bob", ""];
const hour = 3_600_000;

/**
 * XNACK and XREADGROUP CLAIM, among the commands that change pending entries. Entries are either fresh or
 * have been idle for hours, so that no reply depends on the speed of the servers.
 */
export const claimCommands: readonly Maker[] = [
  { name: "XADD", weight: 12, make: () => ["s", "1-*", "f", "v"] },
  { name: "XGROUP", weight: 5, make: (w) => ["CREATE", "s", w.chance.pick(groups), 0, "MKSTREAM"] },
  { name: "XGROUP", weight: 1, make: (w) => ["DESTROY", "s", w.chance.pick(groups)] },
  { name: "XGROUP", weight: 1, make: (w) => ["SETID", "s", w.chance.pick(groups), id(w)] },
  { name: "XGROUP", weight: 2, make: (w) => ["DELCONSUMER", "s", ...member(w)] },
  {
    name: "XREADGROUP",
    weight: 25,
    make: (w) => [
      "GROUP",
      ...member(w),
      w.word("CLAIM"),
      w.chance.percent(95) ? w.chance.pick([0, hour]) : w.chance.pick([-1, "x"]),
      ...w.options(2, [() => ["COUNT", w.chance.below(4)], ...w.flags("NOACK")]),
      "STREAMS",
      "s",
      w.chance.percent(90) ? ">" : 0,
    ],
  },
  {
    name: "XNACK",
    weight: 25,
    make: (w) => {
      const ids = Array.from({ length: 1 + w.chance.below(3) }, () => id(w));
      return [
        w.chance.percent(95) ? "s" : "text",
        w.chance.pick(groups),
        w.word(w.chance.pick(["SILENT", "FAIL", "SILENT", "FAIL", "FATAL", "LOUD"])),
        "IDS",
        w.chance.percent(92) ? ids.length : w.chance.pick([0, 1, 9, "x"]),
        ...ids,
        ...w.options(2, [() => ["RETRYCOUNT", w.chance.below(5) - 1], ...w.flags("FORCE")]),
      ];
    },
  },
  {
    name: "XCLAIM",
    weight: 6,
    make: (w) => ["s", ...member(w), hour, id(w), "TIME", 1 + w.chance.below(3), "JUSTID"],
  },
  { name: "XAUTOCLAIM", weight: 2, make: (w) => ["s", ...member(w), hour, 0, "COUNT", 2] },
  { name: "XACK", weight: 4, make: (w) => ["s", w.chance.pick(groups), id(w)] },
  { name: "XACKDEL", weight: 2, make: (w) => ["s", w.chance.pick(groups), "DELREF", "IDS", 1, id(w)] },
  { name: "XDEL", weight: 2, make: (w) => ["s", id(w)] },
];

export const claimQuestions: readonly (readonly Word[])[] = groups.flatMap((name) => [
  ["XPENDING", "s", name],
  ["XPENDING", "s", name, "-", "+", 100],
]);

function key({ chance }: Words): Word {
  return chance.percent(95) ? chance.pick(keys) : "set";
}

function value({ chance }: Words): Word {
  return chance.pick(Object.keys(digests));
}

function bytes({ chance }: Words): Word {
  return Buffer.from(
    Array.from({ length: chance.below(chance.pick([20, 300, 3_000])) }, () => chance.below(256)),
  );
}

function number({ chance }: Words): Word {
  if (chance.percent(80)) return chance.below(21) - 10;
  return chance.pick([
    "9223372036854775807",
    "-9223372036854775808",
    "0.1",
    "-2.5",
    "1e30",
    "inf",
    "-inf",
    "x",
  ]);
}

/** Only absolute times, which must be equal on both servers. */
function times(w: Words): (() => Word[])[] {
  const seconds = (): number => (w.chance.percent(90) ? 4_000_000_000 + w.chance.below(9) : 0);
  return [() => [w.word("EXAT"), seconds()], () => [w.word("PXAT"), seconds() * 1_000]];
}

function condition(w: Words): Word[] {
  if (w.chance.percent(30)) return [w.word("IFNE"), value(w)];
  const digest = w.chance.pick([...Object.values(digests), digests[1].toUpperCase(), "short"]);
  return [w.word(w.chance.pick(["IFDEQ", "IFDNE"])), digest];
}

function pairs(w: Words): Word[] {
  const count = 1 + w.chance.below(3);
  const words = Array.from({ length: count }, () => [w.chance.pick(keys), value(w)]).flat();
  return [w.chance.percent(90) ? count : w.chance.pick([0, -1, 1, 40, "x", 2 ** 31]), ...words];
}

function counting(w: Words): Word[] {
  const sources = Array.from({ length: 1 + w.chance.below(3) }, () => w.chance.pick([...keys, "set"]));
  const weights = w.chance.percent(50) ? ["WEIGHTS", ...sources.map(() => w.chance.below(4))] : [];
  return [sources.length, ...sources, ...weights, "AGGREGATE", w.word("COUNT")];
}

function member({ chance }: Words): Word[] {
  return [chance.pick(groups), chance.pick(consumers)];
}

function id({ chance }: Words): Word {
  return chance.percent(98) ? `1-${chance.below(16)}` : "x";
}
