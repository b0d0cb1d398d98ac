import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOfKey } from "../cluster/slots.ts";
import { siblingKey } from "./sibling-key.ts";

test("an auxiliary key has a readable name", () => {
  assert.equal(siblingKey("mails", "dead"), "mails:dead{mails}");
  assert.equal(siblingKey("{app}mails", "dead"), "{app}mails:dead");
});

test("an auxiliary key begins with its key and has the same slot", () => {
  for (const key of ["", "a", "a{", "a}", "{}a", "}{", "a{b}c", Buffer.of(255, 0), Buffer.of(255, 125)]) {
    const sibling = siblingKey(key, "delayed:{g}");
    assert.equal(slotOfKey(sibling), slotOfKey(key));
    assert.deepEqual(Buffer.from(sibling).subarray(0, key.length), Buffer.from(key));
  }
});

test("a key with stray braces gets the lowest number that has its slot, so that all releases find the same key", () => {
  assert.equal(siblingKey("a}", "{dead}%"), "a}:%7Bdead%7D%25:4368");
});
