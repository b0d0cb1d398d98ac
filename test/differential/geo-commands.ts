import type { Word } from "./conversation.ts";
import type { Maker, Words } from "./words.ts";

export const geoCommands: readonly Maker[] = [
  { name: "GEOADD", weight: 50, make: (w) => [key(w), ...places(w)] },
  {
    name: "GEOADD",
    weight: 10,
    make: (w) => [key(w), ...w.options(2, w.flags("NX", "XX", "CH")), ...places(w)],
  },
  {
    name: "GEODIST",
    weight: 15,
    make: (w) => [key(w), member(w), member(w), ...w.options(1, [() => [unit(w)]])],
  },
  { name: "GEOHASH", weight: 10, make: (w) => [key(w), ...members(w)] },
  { name: "GEOPOS", weight: 15, make: (w) => [key(w), ...members(w)] },
  {
    name: "GEOSEARCH",
    weight: 30,
    make: (w) => [searched(w), ...area(w), ...w.options(3, searchOptions(w))],
  },
  {
    name: "GEOSEARCHSTORE",
    weight: 12,
    make: (w) => [key(w), searched(w), ...area(w), ...w.options(2, commonOptions(w))],
  },
  {
    name: "GEOSEARCHSTORE",
    weight: 4,
    make: (w) => [
      "distances",
      searched(w),
      ...area(w),
      ...w.options(2, commonOptions(w)),
      w.word("STOREDIST"),
    ],
  },
  ...["GEORADIUS", "GEORADIUS_RO"].map((name) => ({
    name,
    weight: 10,
    make: (w: Words): Word[] => [
      searched(w),
      ...place(w),
      radius(w),
      unit(w),
      ...w.options(3, radiusOptions(w)),
    ],
  })),
  ...["GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO"].map((name) => ({
    name,
    weight: 10,
    make: (w: Words): Word[] => [
      searched(w),
      member(w),
      radius(w),
      unit(w),
      ...w.options(3, radiusOptions(w)),
    ],
  })),
];

/** Some of these keys have members whose scores are not geospatial positions. */
function key(w: Words): Word {
  return w.chance.percent(93) ? searched(w) : w.keyOf("zset");
}

/**
 * Redis keeps the order of equidistant members when it sorts fewer than seven, and guarantees no order for
 * more. These keys have at most the six members that `places` adds.
 */
function searched(w: Words): Word {
  return `geo:${w.chance.below(3)}`;
}

const placed: readonly Word[] = "a b c Palermo Catania Rome".split(" ");
const names: readonly Word[] = [...placed, "here", "there", "n:3"];

function member(w: Words): Word {
  return w.chance.pick(names);
}

function members(w: Words): Word[] {
  return Array.from({ length: w.chance.below(5) }, () => member(w));
}

const longitudes: readonly Word[] = [
  ..."13.361389 15.087269 12.496366 -122.4194 0 180 -180 179.9999 -179.9999 90 1e-9 200 inf x 200.0078125".split(
    " ",
  ),
];
const latitudes: readonly Word[] = [
  ..."38.115556 37.502669 41.902782 37.7749 0 85.05112878 -85.05112878 85 -70 66.5 -80.1 86 -86 1e-9".split(
    " ",
  ),
];

/** Usually a position near the others, so that searches match some and miss some. */
function place(w: Words): Word[] {
  const { chance } = w;
  if (chance.percent(35)) return [chance.pick(longitudes), chance.pick(latitudes)];
  const scale = chance.pick([1, 100, 10_000]);
  return [13 + chance.below(40_000) / 10_000 / scale, 38 - chance.below(40_000) / 10_000 / scale];
}

function places(w: Words): Word[] {
  return Array.from({ length: 1 + w.chance.below(6) }, () => [...place(w), w.chance.pick(placed)]).flat();
}

function unit(w: Words): Word {
  return w.word(w.chance.percent(97) ? w.chance.pick(["M", "KM", "FT", "MI"]) : "x");
}

function radius(w: Words): Word {
  const share = w.chance.below(100);
  if (share < 5) return w.chance.pick<Word>([-1, "x", "inf", "1e300", "nan"]);
  return share < 80 ? w.chance.below(1_000) : w.chance.pick<Word>([0, 0.5, 7_000, 15_000, 30_000, 1_000_000]);
}

function area(w: Words): Word[] {
  const from = w.chance.percent(50) ? [w.word("FROMMEMBER"), member(w)] : [w.word("FROMLONLAT"), ...place(w)];
  const by = w.chance.percent(50)
    ? [w.word("BYRADIUS"), radius(w), unit(w)]
    : [w.word("BYBOX"), radius(w), radius(w), unit(w)];
  return w.chance.percent(4) ? from : [...from, ...by];
}

function commonOptions(w: Words): (() => readonly Word[])[] {
  return [
    ...w.flags("ASC", "DESC"),
    () => [w.word("COUNT"), w.chance.below(6)],
    () => [w.word("COUNT"), 1 + w.chance.below(4), w.word("ANY")],
  ];
}

function searchOptions(w: Words): (() => readonly Word[])[] {
  return [...commonOptions(w), ...w.flags("WITHCOORD", "WITHDIST", "WITHHASH")];
}

function radiusOptions(w: Words): (() => readonly Word[])[] {
  return [...searchOptions(w), () => [w.word("STORE"), key(w)], () => [w.word("STOREDIST"), "distances"]];
}
