import { Chance } from "../support/chance.ts";
import { type Conversation, pipeline, step, type Word } from "./conversation.ts";
import { type Maker, Words } from "./words.ts";

/**
 * HyperLogLogs have their own keys, because other commands would usually destroy them. PFCOUNT takes at least
 * two keys, because Redis caches the estimate of a single key in its value.
 */
export const hyperloglogCommands: readonly Maker[] = [
  { name: "PFADD", weight: 30, make: (w) => [sketch(w), ...elements(w, 8)] },
  { name: "PFADD", weight: 5, make: (w) => [sketch(w), ...elements(w, 600)] },
  { name: "PFCOUNT", weight: 15, make: (w) => [sketch(w), sketch(w), ...sketches(w)] },
  { name: "PFCOUNT", weight: 3, make: (w) => [w.key(), sketch(w)] },
  { name: "PFMERGE", weight: 15, make: (w) => [sketch(w), ...sketches(w)] },
  { name: "PFMERGE", weight: 2, make: (w) => [sketch(w), w.key()] },
  {
    name: "PFDEBUG",
    weight: 5,
    make: (w) => [w.word(w.chance.pick(["ENCODING", "DECODE", "x"])), sketch(w)],
  },
  { name: "GET", weight: 10, make: (w) => [sketch(w)] },
  { name: "DEL", weight: 4, make: (w) => [sketch(w)] },
  { name: "EXPIRE", weight: 2, make: (w) => [sketch(w), w.span(1_000)] },
];

function sketch(w: Words): Word {
  return `hll:${w.chance.below(3)}`;
}

function sketches(w: Words): Word[] {
  return Array.from({ length: w.chance.below(3) }, () => sketch(w));
}

/** A few elements out of some thousands, so that registers collide. */
function elements(w: Words, most: number): Word[] {
  const prefix = w.chance.pick(["", "e", "a longer element "]);
  return Array.from({ length: w.chance.below(most + 1) }, () => `${prefix}${w.chance.below(4_000)}`);
}

/** Uses HyperLogLogs of which one byte was changed. Whether a command notices depends on where the byte is. */
export function corruptedSketches(seed: number): Conversation {
  const chance = new Chance(seed);
  const words = new Words(chance);
  return Array.from({ length: 300 }, () => {
    const added = elements(words, chance.pick([5, 100, 600]));
    return pipeline(
      0,
      step("PFADD", "broken", "a", ...added),
      step("SETRANGE", "broken", chance.below(chance.pick([16, 40, 200, 900])), chance.bytes(1)),
      step("PFCOUNT", "broken", "broken"),
      step("PFMERGE", "merged", "broken"),
      // Only one element: if Redis rejects a later element, the earlier ones have already changed the value.
      step("PFADD", "broken", chance.below(4_000)),
      step("GET", "broken"),
      step("PFCOUNT", "broken"),
      step("DEL", "broken"),
    );
  });
}
