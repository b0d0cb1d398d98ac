import { shuffled } from "../chance.ts";
import type { Prng } from "../prng.ts";

/** A blocked direction between two nodes. */
export type Cut = readonly [from: string, to: string];

/**
 * The shapes of network partitions.
 *
 * - oneWay: one node cannot reach another, which can still reach it
 * - link: two nodes cannot reach each other
 * - isolate: one node is cut off; mute: it cannot send; deaf: it cannot receive
 * - halves: two groups of any size
 * - bridge: two groups, and one node that reaches both
 * - ring: each node reaches only its two neighbours, so every node sees a different subset
 */
export type PartitionShape = "oneWay" | "link" | "isolate" | "mute" | "deaf" | "halves" | "bridge" | "ring";

export const partitionShapes: readonly PartitionShape[] = [
  "oneWay",
  "link",
  "isolate",
  "mute",
  "deaf",
  "halves",
  "bridge",
  "ring",
];

/** Returns the links to cut. Nodes other than `first` get their roles at random. */
export function cutsOf(
  shape: PartitionShape,
  ids: readonly string[],
  random: Prng,
  first: string = random.pick(ids),
): Cut[] {
  const others = ids.filter((id) => id !== first);
  const order = [first, ...shuffled(random, others)];
  const place = (id: string) => order.indexOf(id);
  const split = 1 + random.below(Math.max(1, ids.length - 1));
  const isCut = rules[shape];
  return ids.flatMap((from) =>
    ids
      .filter((to) => to !== from && isCut(place(from), place(to), split, ids.length))
      .map((to): Cut => [from, to]),
  );
}

/**
 * Whether the node at position `from` cannot reach the one at position `to`. The second group starts at
 * `split`.
 */
type Rule = (from: number, to: number, split: number, count: number) => boolean;

const rules: Readonly<Record<PartitionShape, Rule>> = {
  oneWay: (from, to) => from === 0 && to === 1,
  link: (from, to) => from + to === 1,
  isolate: (from, to) => from === 0 || to === 0,
  mute: (from) => from === 0,
  deaf: (_from, to) => to === 0,
  halves: (from, to, split) => from < split !== to < split,
  bridge: (from, to, _split, count) =>
    from > 0 && to > 0 && from <= (count - 1) / 2 !== to <= (count - 1) / 2,
  ring: (from, to, _split, count) => {
    const distance = Math.abs(from - to);
    return distance !== 1 && distance !== count - 1;
  },
};
