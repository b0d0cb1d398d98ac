import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { viewOf } from "../../../base/words.ts";
import { kinds, smallHeadBytes, smallShapes } from "./head.ts";
import { Item, Span } from "./item.ts";
import { Pack } from "./pack.ts";
import { indexesFor, PackIndex } from "./pack-index.ts";

const spanOf = (text: string): Span =>
  new Span().set(Buffer.from(`??${text}?`, "latin1"), 2, 2 + text.length);

/** Returns keys that differ in one byte at any position, with the lengths around the limits of a search. */
function similarKeys(): string[] {
  const keys = [0, 1, 2, 3, 4, 5, 9, 252, 253, 300].flatMap((length) =>
    [0, 1, length - 5, length - 4, length - 2, length - 1].flatMap((at) =>
      ["a", "\0", "\xff"].map((byte) => Array.from({ length }, (_, i) => (i === at ? byte : "a")).join("")),
    ),
  );
  return [...new Set(keys)];
}

function packOf(keys: readonly string[], kind: number): Pack {
  const bytes = Buffer.alloc(32_768, 0xff);
  const pack = new Pack();
  pack.open(bytes, viewOf(bytes), smallHeadBytes, smallHeadBytes, 0, smallShapes[kind]!);
  const item = new Item();
  for (const key of keys) {
    item.key.assign(spanOf(key));
    item.value.assign(spanOf("aaaa"));
    pack.insert(item);
    pack.forward();
  }
  return pack;
}

for (const type of ["set", "hash", "zset"] as const)
  test(`a search of a small ${type} finds exactly its keys, with or without an index, also after a move`, () => {
    const chance = new Chance(1);
    for (const percent of [3, 30, 60, 100]) {
      const keys = similarKeys().filter(() => chance.percent(percent));
      const pack = packOf(keys, kinds[type]);
      const index = new PackIndex();
      for (const search of [(key: Span) => pack.search(key), (key: Span) => index.search(pack, key)])
        for (const key of similarKeys()) {
          const slot = keys.includes(key) ? keys.indexOf(key) : keys.length;
          assert.equal(search(spanOf(key)), keys.includes(key));
          const found = [pack.slot, pack.at];
          pack.toSlot(slot);
          assert.deepEqual(found, [slot, pack.at]);
          pack.bytes.copyWithin(pack.first + 1, pack.first, pack.end);
          pack.moveTo(pack.bytes, pack.view, pack.first + 1);
        }
    }
  });

test("a command gets indexes only for many searches, and only for its first collections", () => {
  assert.equal(indexesFor(3, 15).length, 0);
  assert.equal(new Set(indexesFor(3, 16)).size, 3);
  assert.equal(indexesFor(10_000, 16).length, 16);
});
