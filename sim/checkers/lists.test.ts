import assert from "node:assert/strict";
import { test } from "node:test";
import type { Outcome, ReadMode, Reply } from "../history/history.ts";
import { checkList, type Sent } from "./lists.ts";

function sent(words: string, [start, end]: [number, number], outcome: Outcome, reply: Reply): Sent {
  const action = { type: "commands", argument: [words.split(" ")], isWrite: true } as const;
  return { action, outcome, reply, start, end, process: "c1", number: undefined, mode: "linearizable" };
}

function push(entry: string, start: number, end: number, outcome: Outcome = "known"): Sent {
  return sent(`RPUSH l ${entry}`, [start, end], outcome, 1);
}

function pop(reply: string | null, start: number, outcome: Outcome = "known", sequence?: number): Sent {
  const number = sequence === undefined ? undefined : { session: "7", sequence, low: 1 };
  return { ...sent("LPOP l", [start, start + 5], outcome, reply), number };
}

function read(reply: string[], start: number, mode: ReadMode = "linearizable"): Sent {
  return { ...sent("LRANGE l 0 -1", [start, start + 5], "known", reply), mode };
}

/** Returns the violations without their common prefix. */
function wrong(all: readonly Sent[], left: string, isWhole = true): string[] {
  const entries = left === "" ? [] : left.split(" ");
  return checkList("l", all, entries, isWhole).map(({ text }) => text.slice("In the list l, ".length, -1));
}

const pushes = [
  push("a", 0, 10),
  push("b", 5, 15),
  push("c", 20, 30, "unknown"),
  push("d", 20, 30, "failed"),
];

test("what was pushed is there once, in the order of time", () => {
  assert.deepEqual(wrong(pushes, "b a"), []);
  assert.deepEqual(wrong(pushes, "a b c"), []);
  assert.deepEqual(wrong(pushes, "a", false), []);
  assert.deepEqual(wrong(pushes, "a"), ["b: acknowledged, gone, and at most 0 of them taken by somebody"]);
  assert.deepEqual(wrong(pushes, "a b a"), ["a is there twice, and was pushed once"]);
  assert.deepEqual(wrong(pushes, "a b d"), ["d is there, and was not pushed"]);
  assert.deepEqual(wrong(pushes, "c b a"), [
    "b follows an element that was pushed later",
    "a follows an element that was pushed later",
  ]);
});

test("of several attempts to push an entry, one counts that was not refused", () => {
  const attempts = [push("a", 0, 10, "unknown"), push("a", 12, 20, "failed")];
  assert.deepEqual(wrong(attempts, "a"), []);
  assert.deepEqual(wrong(attempts, ""), []);
  assert.equal(wrong([...attempts, push("a", 30, 40)], "").length, 1);
});

test("an entry is taken by one, and is gone then", () => {
  assert.deepEqual(wrong([...pushes, pop("a", 40), pop("b", 50), pop(null, 60)], ""), []);
  assert.deepEqual(wrong([...pushes, pop("a", 40), pop(null, 50, "unknown")], ""), []);
  assert.deepEqual(wrong([...pushes, pop("a", 40)], "a b"), ["a was taken by c1 at 40, and is still there"]);
  assert.deepEqual(wrong([...pushes, pop("a", 40), pop("a", 50)], "b"), [
    "a was taken twice: by c1 at 40 and by c1 at 50",
  ]);
  assert.deepEqual(wrong([...pushes, pop("d", 40)], "a b"), ["d was taken by c1 at 40, and was not pushed"]);
});

test("what is sent again takes one entry, however often it is sent", () => {
  const attempts = [pop(null, 40, "unknown", 3), pop("b", 50, "known", 3)];
  assert.deepEqual(wrong([...pushes, ...attempts], "a"), []);
  assert.deepEqual(wrong([...pushes, ...attempts], ""), [
    "a: acknowledged, gone, and at most 0 of them taken by somebody",
  ]);
});

test("a read sees a first part of the list, with all that was acknowledged before it", () => {
  assert.deepEqual(
    wrong([...pushes, read(["a", "b"], 16), read(["a"], 12), read([], 12, "stale")], "a b c"),
    [],
  );
  assert.deepEqual(wrong([...pushes, read(["a"], 16)], "a b"), [
    "b was acknowledged before 16, when c1 did not see it",
  ]);
  assert.deepEqual(wrong([...pushes, read(["b", "a"], 16, "stale")], "a b"), [
    "b was read by c1 at 16 in a place that it never had",
  ]);
});
