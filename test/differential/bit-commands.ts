import type { Word } from "./conversation.ts";
import type { Maker, Words } from "./words.ts";

export const bitCommands: readonly Maker[] = [
  {
    name: "SETBIT",
    weight: 25,
    make: (w) => [w.key(), bitOffset(w), w.chance.percent(90) ? bit(w) : w.integer()],
  },
  { name: "GETBIT", weight: 15, make: (w) => [w.key(), bitOffset(w)] },
  { name: "BITCOUNT", weight: 25, make: (w) => [w.key(), ...range(w, 2)] },
  { name: "BITPOS", weight: 30, make: (w) => [w.key(), bit(w), ...range(w, 1)] },
  { name: "BITOP", weight: 25, make: (w) => [operation(w), w.key(), ...w.keys(3)] },
  { name: "BITOP", weight: 5, make: (w) => [w.word("NOT"), w.key(), w.key()] },
  { name: "BITFIELD", weight: 45, make: (w) => [w.key(), ...w.options(5, fieldOperations(w))] },
  { name: "BITFIELD_RO", weight: 8, make: (w) => [w.key(), ...w.options(3, fieldOperations(w).slice(0, 3))] },
];

function bit(w: Words): Word {
  return w.chance.percent(95) ? w.chance.below(2) : w.integer();
}

/** An offset small enough that the value stays reasonably sized. */
function bitOffset(w: Words): Word {
  const share = w.chance.below(100);
  if (share < 90) return w.chance.below(400);
  return w.chance.pick<Word>([-1, "4294967296", "9223372036854775807", "#1", "x", "", "1.5"]);
}

function operation(w: Words): Word {
  return w.word(w.chance.pick(["AND", "OR", "XOR"]));
}

/**
 * A start, an end and a unit, of which trailing ones may be omitted. Returns at least `least` of them, or
 * none.
 */
function range(w: Words, least: number): Word[] {
  const parts = [w.integer(), w.integer(), w.word(w.chance.pick(["BIT", "BIT", "BYTE"]))];
  return w.chance.percent(20) ? [] : parts.slice(0, least + w.chance.below(4 - least));
}

function fieldOperations(w: Words): (() => readonly Word[])[] {
  return [
    () => [w.word("GET"), width(w), fieldOffset(w)],
    () => [w.word("GET"), width(w), fieldOffset(w)],
    () => [w.word("OVERFLOW"), w.word(w.chance.pick(["WRAP", "SAT", "SAT", "FAIL", "FAIL"]))],
    () => [w.word("SET"), width(w), fieldOffset(w), w.integer()],
    () => [w.word("INCRBY"), width(w), fieldOffset(w), w.integer()],
    () => [w.word("INCRBY"), width(w), fieldOffset(w), w.integer()],
  ];
}

function width(w: Words): Word {
  if (w.chance.percent(3)) return w.chance.pick(["u64", "i65", "i0", "u-1", "u", "", "8", "x8", "u08", "I8"]);
  const widths = w.chance.percent(50) ? [1, 2, 8, 16, 31, 32, 33, 53, 62, 63] : [1 + w.chance.below(63)];
  return w.chance.percent(5) ? "i64" : `${w.chance.pick(["u", "i"])}${w.chance.pick(widths)}`;
}

function fieldOffset(w: Words): Word {
  return w.chance.percent(30) ? `#${w.chance.below(8)}` : bitOffset(w);
}
