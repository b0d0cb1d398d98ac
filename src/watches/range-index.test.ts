import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../test/support/chance.ts";
import { prefixEnd } from "../base/prefix-end.ts";
import type { KeyRange } from "./contract.ts";
import { isWithin, RangeIndex } from "./range-index.ts";

type Entry = { readonly range: KeyRange };

test("exactly the ranges that contain a key are found while ranges are added and removed", () => {
  const chance = new Chance(1);
  const anyKey = (): Buffer => Buffer.from(String(chance.below(60)).padEnd(chance.percent(20) ? 1_200 : 0));
  const index = new RangeIndex<Entry>();
  for (let round = 0; round < 500; round++) {
    const from = anyKey();
    const to = [anyKey(), prefixEnd(from), Buffer.concat([from, Buffer.alloc(1)]), undefined][
      chance.below(4)
    ];
    const range = { db: 0, from, to };
    const known = index.get(range);
    if (known === undefined) index.add({ range });
    else index.delete(known);
    const key = anyKey();
    const found: Entry[] = [];
    index.some(key, (entry) => found.push(entry) < 0);
    const expected = [...index.all()].filter((entry) => isWithin(key, entry.range));
    assert.equal(found.length, expected.length);
    assert.ok(expected.every((entry) => found.includes(entry)));
  }
});
