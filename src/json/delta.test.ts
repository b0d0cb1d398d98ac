import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { applyDelta, DeltaChain, DeltaWriter, isDelta } from "./delta.ts";
import { Patches } from "./patches.ts";

const writer = new DeltaWriter();

/** Returns patches for a value, and the result that they must have. */
function randomChange(random: Prng, value: Buffer): [Patches, Buffer] {
  const patches = new Patches().reset(0, value.length);
  patches.added = Buffer.from(Array.from({ length: 300 }, () => random.below(256)));
  const parts: Buffer[] = [];
  let end = 0;
  while (random.chance(0.7)) {
    const from = Math.min(value.length, end + random.below(200));
    const to = Math.min(value.length, from + random.pick([0, 1, random.below(100)]));
    const addedFrom = random.below(200);
    const addedTo = addedFrom + random.pick([0, 1, random.below(100)]);
    patches.add(from, to, addedFrom, addedTo);
    parts.push(value.subarray(end, from), patches.added.subarray(addedFrom, addedTo));
    end = to;
  }
  return [patches, Buffer.concat([...parts, value.subarray(end)])];
}

test("a chain of deltas repeats or reverts any sequence of changes", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Prng(seed);
    const first = Buffer.from(Array.from({ length: random.below(600) }, () => random.below(256)));
    const [redo, undo] = [new DeltaChain(), new DeltaChain()];
    let value: Buffer = first;
    for (let left = random.below(20); left > 0; left--) {
      const [patches, next] = randomChange(random, value);
      redo.push(writer.redo(patches).finish());
      undo.push(writer.undo(patches, value, 0).finish());
      value = next;
    }
    assert.deepEqual(applyDelta(redo.forward(), first), value, `seed ${seed}`);
    assert.deepEqual(applyDelta(undo.backward(), value), first, `seed ${seed}`);
    assert.ok(isDelta(redo.forward()) && isDelta(undo.backward()));
  }
});

test("repeated changes of the same bytes combine into a delta of constant size", () => {
  const chain = new DeltaChain();
  for (let i = 0; i < 1_000; i++)
    chain.push(writer.keep(5).drop(1).insert(Buffer.of(i), 0, 1).keep(100).drop(3).finish());
  assert.deepEqual([...chain.backward()], [20, 6, 0, 5, 144, 3, 225, 93]);
});

test("an unknown, empty or incomplete operation is not a delta", () => {
  for (const bytes of [[7], [0], [10, 1], [255, 255, 255, 255, 127]]) assert.ok(!isDelta(Buffer.from(bytes)));
});
