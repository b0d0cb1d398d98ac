import assert from "node:assert/strict";
import { test } from "node:test";
import { type End, mayReceive } from "./admission.ts";

/** Builds an end whose configuration, at log index `index`, has these members and incarnations. */
function end(id: string, incarnation: string, index: number, abouts: Record<string, string>): End {
  const members = Object.entries(abouts).map(([name, about]) => ({ id: name, isVoter: true, about }));
  return { id, incarnation, placed: { index, configuration: { members } } };
}

const before = { n1: "1", n2: "1", n3: "1" };
const after = { ...before, n2: "2" };

test("members hear each other, and a node that knows no members hears and is heard", () => {
  const empty = end("n4", "1", 0, {});
  assert.ok(mayReceive(end("n1", "1", 5, before), end("n2", "1", 5, before), false));
  assert.ok(mayReceive(empty, end("n1", "1", 5, before), false));
  assert.ok(mayReceive(end("n1", "1", 5, before), empty, true));
});

test("an empty node under a known name is not asked for its former self's vote, and not heard", () => {
  const again = end("n2", "2", 0, {});
  const other = end("n1", "1", 5, before);
  assert.ok(!mayReceive(again, other, false));
  assert.ok(!mayReceive(other, again, false));
  assert.ok(!mayReceive(other, again, true));
});

test("a member that was away while a node started over learns of it, asks no node of that name, and answers", () => {
  const [away, again] = [end("n3", "1", 5, before), end("n2", "2", 9, after)];
  assert.ok(mayReceive(away, again, false));
  assert.ok(!mayReceive(again, away, false));
  assert.ok(mayReceive(again, away, true));
});

test("the former self is heard by nobody who knows of the new one", () => {
  assert.ok(!mayReceive(end("n1", "1", 9, after), end("n2", "1", 5, before), false));
});
