import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf } from "../../../../test/support/engine/harness.ts";
import { kinds } from "../../storage/trees/head.ts";
import { RowKey } from "../tables/row-key.ts";
import { groupClaimers, type Waiter } from "./waiter.ts";
import { readWaiter, writeWaiter } from "./waiter-row.ts";
import { assertTransition, confirmed, offeredKeys, queued, reserved, served } from "./waiter-state.ts";

const words = ["BLPOP", "a$", "b", "0"];
const shares = new Map([
  [1, 30],
  [2, 31],
]);
const offers = [reserved(20, shares), reserved(21, shares, 1), served(22, [2]), served(23, [1, 2])];
const plain: Waiter = {
  ...{ id: 7, db: 3, kind: kinds.list, deadline: 2 ** 47, member: "nœud", session: 8, sequence: 9 },
  ...{ args: argumentsOf(words), firstKey: 1, endKey: 3, minIdle: 0, retryAt: 0, term: 0, proposer: 0 },
  state: queued,
};

test("every field of a waiter is read back from its row, in every state", () => {
  for (const state of [queued, ...offers, ...offers.map(confirmed)])
    for (const claim of [{}, { kind: groupClaimers, minIdle: 10, retryAt: 11 }])
      for (const proof of [{}, { term: 1 }, { proposer: 1 }, { term: 12, proposer: 13 }]) {
        const waiter = { ...plain, ...claim, ...proof, state };
        const found = readWaiter(waiter.id, writeWaiter(new RowKey(), waiter));
        assert.deepEqual({ ...found, args: found.args.copiesOf().map(String) }, { ...waiter, args: words });
      }
});

test("a row has no bytes for a missing proof or offer, as in the releases before them", () => {
  const lengthOf = (other: Partial<Waiter>) => writeWaiter(new RowKey(), { ...plain, ...other }).length;
  const base = 33 + Buffer.byteLength(plain.member) + plain.args.to - plain.args.from;
  assert.deepEqual([{}, { term: 1 }, { state: offers[2]! }].map(lengthOf), [base, base + 12, base + 36]);
});

test("an offer names its keys, and a served command can only return to the queue", () => {
  assert.deepEqual(offers.map(offeredKeys), [[1, 2], [1, 2], [2], [1, 2]]);
  const held = offers[2]!;
  assertTransition(held, queued);
  for (const next of offers) assert.throws(() => assertTransition(held, next));
});
