import assert from "node:assert/strict";
import { test } from "node:test";
import { type Ownership, unsplit } from "../../../src/engine/state/shard/ownership.ts";
import type { KeyAction, Operation, Reply } from "../../history/history.ts";
import type { Violation } from "../checker.ts";
import { checkCounterOrder } from "./counter-order.ts";
import { Owners } from "./owners.ts";
import { SessionIds } from "./session-ids.ts";

const split = { ticket: 1, shard: 1, first: 100 };
const prepared: Ownership = { ...unsplit, split };
const frozen: Ownership = { ...unsplit, split: { ...split, founders: [] } };
const released: Ownership = { ...unsplit, last: 99 };
const adopted: Ownership = { ...unsplit, ...split };
const forked: Ownership = { ...adopted, parent: 0 };

function textsOf(violations: readonly Violation[]): string[] {
  return violations.map(({ text }) => text);
}

function judgeOwners(...states: readonly (readonly [number, Ownership])[]): string[] {
  const owners = new Owners();
  for (const [index, ownership] of states) owners.applied(index, ownership, index);
  owners.settled();
  return textsOf(owners.finish());
}

test("a released and a canceled split leave one owner, whatever lagging members have applied", () => {
  assert.deepEqual(judgeOwners([2, frozen], [4, forked], [3, released], [5, adopted], [1, prepared]), []);
  assert.deepEqual(judgeOwners([2, frozen], [3, unsplit], [4, forked]), []);
});

test("the target of a merge must continue above the revision of its source", () => {
  const source = [
    [3, released],
    [8, adopted],
    [9, { ...adopted, last: adopted.first - 1 }],
  ] as const;
  const target = { ...unsplit, lastMerged: adopted.shard };
  assert.deepEqual(judgeOwners(...source, [10, target]), []);
  assert.match(judgeOwners(...source, [4, target]).join(), /at revision 4, but shard 1 had reached 8/);
});

test("two owners of a slot are a violation, even if one gives it up later", () => {
  assert.deepEqual(judgeOwners([1, prepared], [5, adopted], [3, released]), [
    "Two shards serve the same slots: shard 0 has 0 to 16383, and shard 1 has 100 to 16383.",
  ]);
});

test("a slot without an owner is a violation at the end", () => {
  assert.deepEqual(judgeOwners([3, released], [4, forked]), ["No shard serves the slots 100 to 16383."]);
  assert.deepEqual(judgeOwners([5, adopted]), ["No shard serves the slots 0 to 99."]);
});

test("a session ID that is issued twice is a violation", () => {
  const ids = new SessionIds();
  ids.issued("256", "n1");
  ids.issued("257", "n1.1");
  assert.deepEqual(ids.finish(), []);
  ids.issued("256", "n1.1");
  assert.deepEqual(textsOf(ids.finish()), ["The session ID 256 was issued twice: at n1 and at n1.1."]);
});

test("a command that overtakes an earlier one of its connection is a violation", () => {
  const judge = (...steps: readonly (readonly [KeyAction, Reply, process?: string])[]): number => {
    const common = { outcome: "known", start: 0, end: 9, mode: "linearizable" } as const;
    const history = steps.map(
      ([action, reply, process = "c1"], position): Operation => ({
        ...common,
        process,
        position,
        action,
        reply,
      }),
    );
    return checkCounterOrder(history, () => true).length;
  };
  const get: KeyAction = { type: "get", key: "x" };
  const incr: KeyAction = { type: "incr", key: "x", argument: 5 };
  assert.equal(judge([get, null], [incr, 5], [get, "5"], [incr, 10]), 0);
  assert.equal(judge([incr, 5], [get, null, "c2"]), 0);
  assert.equal(judge([incr, 5], [get, null]), 1);
  assert.equal(judge([get, "5"], [incr, 5]), 1);
  assert.equal(judge([incr, 10], [incr, 5]), 1);
});
