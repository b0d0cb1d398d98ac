import assert from "node:assert/strict";
import { test } from "node:test";
import { PrefixTable } from "./prefix-table.ts";
import { TextSpan } from "./text-span.ts";

test("a key is found under exactly the prefixes that it begins with", () => {
  const texts = ["", "a", "b", "aa", "ab", "aab", "aba", "a\xff"];
  const keys = [...texts, "\0", "aaa", "abb", "aabb", "ac", "c"];
  for (let subset = 0; subset < 1 << texts.length; subset++) {
    const prefixes = texts.filter((_, i) => (subset >> i) & 1);
    const table = new PrefixTable([...prefixes, ...prefixes].map((prefix) => [prefix, prefix] as const));
    for (const key of keys) {
      const owners: string[] = [];
      table.forEachOwner(new TextSpan().write(key), (owner) => owners.push(owner));
      const expected = prefixes.filter((prefix) => key.startsWith(prefix));
      assert.deepEqual(owners.sort(), [...expected, ...expected].sort());
    }
  }
});
