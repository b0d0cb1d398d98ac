import assert from "node:assert/strict";
import { test } from "node:test";
import { majorityHash } from "./majority.ts";

/** Each character is one member's hash; "-" is a member that has not reported. */
function majorityOf(voters: string, learners: string = ""): string | undefined {
  const all = [...voters, ...learners];
  const members = all.map((_, i) => ({ id: `n${i}`, isVoter: i < voters.length, about: "" }));
  return majorityHash(members, new Map(all.flatMap((hash, i) => (hash === "-" ? [] : [[`n${i}`, hash]]))));
}

test("with three or more voters, a majority of all voters decides", () => {
  assert.equal(majorityOf("baa", "bbb"), "a");
  assert.equal(majorityOf("aa-"), "a");
  for (const voters of ["ab-", "abc", "aabb", "aab--"])
    assert.equal(majorityOf(voters, "aaa"), undefined, voters);
});

test("with fewer voters learners count, but cannot outvote all voters", () => {
  assert.equal(majorityOf("ab", "b"), "b");
  assert.equal(majorityOf("a", "ab"), "a");
  assert.equal(majorityOf("a", "b"), undefined);
  assert.equal(majorityOf("a", "bb"), undefined);
});
