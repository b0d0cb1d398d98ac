import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import { IndexMemory } from "./index-memory.ts";
import { OrderedEntries } from "./ordered-entries.ts";

function entriesOf(
  values: readonly (number | string)[],
): (min: number | string, max: number | string) => number[] {
  const entries = new OrderedEntries({ shared: new IndexMemory(newestClient().engine), hashKey: [1, 2] });
  for (const space of [1, 2, 3]) for (const [id, value] of values.entries()) entries.add(space, value, id);
  return (min, max) => {
    const ids: number[] = [];
    Array.from(entries.forEach(2, min, max, (id) => ids.push(id)));
    assert.equal(entries.count(2, min, max), ids.length);
    return ids.sort((a, b) => a - b);
  };
}

test("a range has exactly the numbers between its bounds", () => {
  const numbers = [
    -Infinity,
    -1e300,
    -2,
    -1 - 2 ** -52,
    -1,
    -5e-324,
    -0,
    0,
    5e-324,
    1,
    1 + 2 ** -52,
    1e300,
    Infinity,
  ];
  const between = entriesOf(numbers);
  for (const min of numbers)
    for (const max of numbers)
      assert.deepEqual(
        between(min, max),
        [...numbers.keys()].filter((id) => numbers[id]! >= min && numbers[id]! <= max),
      );
});

test("a prefix has the texts that begin with it, as far as entries hold them", () => {
  const long = "b".repeat(40);
  const between = entriesOf(["a", "ab", `ab${"\xff".repeat(40)}`, "ac", long, `${long}c`]);
  assert.deepEqual(between("ab", "ab"), [1, 2]);
  assert.deepEqual(between("", ""), [0, 1, 2, 3, 4, 5]);
  assert.deepEqual(between(`${long}c`, `${long}c`), [4, 5]);
});
