import assert from "node:assert/strict";
import { test } from "node:test";
import { PrefixTable } from "./prefix-table.ts";
import { TextSpan } from "./text-span.ts";

test("a key is found under exactly the prefixes that it begins with, while they are added and removed", () => {
  const texts = ["aab", "", "a", "aba", "b", "aa", "ab", "a\xff"];
  const keys = [...texts, "\0", "aaa", "abb", "aabb", "ac", "c"];
  const table = new PrefixTable<string>();
  for (let subset = 0; subset < 1 << texts.length; subset++) {
    const prefixes = texts.filter((_, i) => (subset >> i) & 1);
    for (const text of subset % 3 === 0 ? texts : texts.toReversed())
      for (const owner of [text, `${text}!`]) table[prefixes.includes(text) ? "add" : "remove"](text, owner);
    for (const key of keys) {
      const owners: string[] = [];
      table.forEachOwner(new TextSpan().write(key), (owner) => owners.push(owner));
      const expected = prefixes.filter((prefix) => key.startsWith(prefix));
      assert.deepEqual(owners.sort(), expected.flatMap((prefix) => [prefix, `${prefix}!`]).sort());
    }
  }
});
