import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { Budget } from "../../executor/long/budget.ts";
import { Span } from "../../storage/trees/item.ts";
import { ScoredMembers } from "../sorted-set/scored-members.ts";
import { sortByWords } from "./sort-by-words.ts";

/** Strings that differ in their suffixes, in zero bytes, or not at all. */
function textOf(chance: Chance): Buffer {
  const start = chance.pick(["", "", "member:", "a", "a\0", "a\0\0\0"]);
  return Buffer.from(
    `${start}${chance.pick(["", "\0", `${chance.below(3_000)}`, "\xff".repeat(chance.below(9))])}`,
    "latin1",
  );
}

function scoreOf(chance: Chance): number {
  return chance.pick([
    0,
    -0,
    1,
    -1.5,
    1e300,
    Number.POSITIVE_INFINITY,
    Number.NEGATIVE_INFINITY,
    chance.below(50),
  ]);
}

function finish<T>(steps: Generator<unknown, T>): { readonly result: T; readonly pauses: number } {
  for (let pauses = 0; ; pauses++) {
    const { done, value } = steps.next();
    if (done === true) return { result: value, pauses };
  }
}

test("sorting by score and bytes is stable, wherever it pauses", () => {
  const chance = new Chance(3);
  for (let round = 0; round < 80; round++) {
    const count = chance.pick([0, 1, 15, 40, 500, 6_000]);
    const members = new ScoredMembers();
    const all = Array.from({ length: count }, () => ({ text: textOf(chance), score: scoreOf(chance) }));
    for (const { text, score } of all) members.addScored(new Span().set(text, 0, text.length), score);
    const most = chance.pick([7, 100, Number.POSITIVE_INFINITY]);
    const { result, pauses } = finish(members.order(new Budget({ work: 0 }, most / 20)));
    const expected = all.map((_, i) => i);
    expected.sort((a, b) => {
      const [one, other] = [all[a]!, all[b]!];
      return (
        (one.score === other.score ? 0 : one.score - other.score) || one.text.compare(other.text) || a - b
      );
    });
    assert.deepEqual([...result], expected, `round ${round}`);
    if (Number.isFinite(most)) assert.ok((pauses + 1) * most >= count, `${pauses} pauses for ${count}`);
  }
});

test("sorting in reverse is stable too", () => {
  const numbers = Array.from({ length: 3_000 }, (_, i) => (i * 7919) % 100);
  const things = {
    minWords: 1,
    wordAt: (index: number, place: number) => (place === 0 ? numbers[index]! : 0),
  };
  const { result } = finish(sortByWords(numbers.length, things, new Budget({ work: 0 }, 5), true));
  const expected = numbers.map((_, i) => i).sort((a, b) => numbers[b]! - numbers[a]! || a - b);
  assert.deepEqual([...result], expected);
});
