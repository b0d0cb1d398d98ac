import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../prng.ts";
import type { Checker } from "../checker.ts";
import { CopyChecker } from "./copies.ts";
import { type Delivery, DeliveryChecker } from "./deliveries.ts";
import { DocumentChecker } from "./documents.ts";
import { ElementChecker } from "./elements.ts";
import { ScriptChecker } from "./scripts.ts";
import { WaitChecker } from "./waits.ts";

function textsOf(checker: Checker): string[] {
  return checker.finish().map(({ text }) => text);
}

test("who waits for a key is served in turn, and gets what is there", () => {
  const waits = new WaitChecker();
  for (const [id, key] of [
    [5, "a"],
    [6, "b"],
    [7, "a"],
    [8, "a"],
  ] as const)
    waits.began(id, [key]);
  waits.served(6);
  waits.served(5);
  // Another member reports the same event.
  waits.began(5, ["a"]);
  waits.served(5);
  assert.deepEqual(textsOf(waits), []);
  waits.served(8);
  waits.ended(7, true);
  assert.deepEqual(textsOf(waits), [
    "Who waits for a since revision 8 is served before who waits since 7.",
    "Who waits for a since revision 7 was not given what is there.",
  ]);
});

test("an element goes to one client, or is left", () => {
  const right = new ElementChecker();
  for (const element of ["1", "2", "3", "4"]) right.added(element);
  right.taken("1", "a");
  right.asked();
  right.judge(["2"], ["3"]);
  assert.deepEqual(textsOf(right), []);
  const wrong = new ElementChecker();
  for (const element of ["1", "2", "3"]) wrong.added(element);
  wrong.taken("1", "a");
  wrong.taken("1", "b");
  wrong.judge(["1", "2"], []);
  assert.deepEqual(textsOf(wrong), [
    "1 went to a and to b.",
    "1 went to b, and is still there.",
    "3 are gone, and at most 0 of them went to clients that do not know it.",
  ]);
});

test("an entry has one owner until another consumer may claim it, or it is done with", () => {
  const of = (who: string, startMs: number, idleMs?: number): Delivery => {
    return { who, startMs, endMs: startMs + 10, idleMs };
  };
  const right = new DeliveryChecker(true);
  for (const value of ["1", "2", "3", "4"]) right.added(value);
  right.delivered("1", of("a", 0));
  right.delivered("1", of("b", 1_000, 1_000));
  right.finishes("1");
  right.done("1", "b", 1_020);
  right.delivered("2", of("a", 0));
  // The acknowledgement was applied, but the consumer got no reply.
  right.finishes("2");
  right.judge({ left: ["4"], pending: ["3"] });
  assert.deepEqual(textsOf(right), []);
  const wrong = new DeliveryChecker(true);
  for (const value of ["1", "2"]) wrong.added(value);
  wrong.delivered("1", of("a", 0));
  wrong.delivered("1", of("b", 100));
  wrong.delivered("1", of("c", 200, 1_000));
  wrong.done("1", "a", 300);
  wrong.done("1", "c", 310);
  wrong.delivered("1", of("b", 2_000, 1_000));
  wrong.judge({ left: [], pending: ["1"] });
  assert.deepEqual(textsOf(wrong), [
    "1 is new to b, and was new to a.",
    "1 went from b to c after 110 ms instead of 1000.",
    "1 was done with by a and by c.",
    "1 comes to b, and c was done with it.",
    "2 is nobody's, and nobody was done with it.",
    "1 waits to be done with, and c was.",
  ]);
});

test("scripts run once and as a whole, and are known everywhere", () => {
  const right = new ScriptChecker();
  right.ran(1, "a");
  right.asked();
  right.saw([5, -5], "b");
  right.judge(2, [-1, 1]);
  assert.deepEqual(textsOf(right), []);
  const wrong = new ScriptChecker();
  wrong.ran(1, "a");
  wrong.ran(1, "b");
  wrong.missed("a");
  wrong.judge(3, [1, 2]);
  assert.deepEqual(textsOf(wrong), [
    "a has loaded a script, and a member does not know it.",
    "Run 1 was that of a, and of b.",
    "The end saw accounts of 1,2, which are 3 together.",
    "3 runs were counted; 1 are known, and 0 may have been.",
  ]);
});

test("a copy has all elements, and no others", () => {
  const copies = new CopyChecker();
  copies.compared("a", "set", ["1", "2"], ["2", "1"]);
  copies.judge();
  assert.deepEqual(textsOf(copies), []);
  copies.compared("a", "set", ["1", "2"], ["1"]);
  copies.compared("a", "set", ["1"], ["1", "2"]);
  copies.judge();
  assert.deepEqual(textsOf(copies), [
    "a has restored a set of 2 elements as one of 1, without 2.",
    "a has restored a set of 1 elements as one of 2.",
  ]);
});

test("a document has each acknowledged write once in both halves, and no rejected write", () => {
  const document = new DocumentChecker("d");
  const random = new Prng(1);
  const write = (name: string, isApplied?: boolean): void => {
    let next = document.nextWrite(random);
    for (; next.words[0] !== name; next = document.nextWrite(random)) next.settle(false);
    if (isApplied !== undefined) next.settle(isApplied);
  };
  const read = (count: number, log: number[], otherCount = count): void =>
    document.saw(JSON.stringify({ left: { count, log }, right: { count: otherCount, log } }));
  document.saw(null);
  write("JSON.SET", true);
  for (const isApplied of [true, undefined, false]) write("JSON.ARRAPPEND", isApplied);
  for (const isApplied of [true, undefined, false]) write("JSON.NUMINCRBY", isApplied);
  read(1, [1]);
  read(2, [2, 1]);
  assert.equal(document.problems.length, 0);
  read(1, [1], 2);
  read(0, [1]);
  read(3, [1]);
  read(1, [1, 1]);
  read(1, [2]);
  read(1, [1, 3]);
  document.saw(null);
  assert.deepEqual(document.problems, [
    "The document d has two different halves.",
    "The document d counts 0 instead of 1 to 2.",
    "The document d counts 3 instead of 1 to 2.",
    "The document d has an entry twice.",
    "The document d has lost entry 1.",
    "The document d has entry 3, which was rejected.",
    "The document d is missing.",
  ]);
});
