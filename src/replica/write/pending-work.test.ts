import assert from "node:assert/strict";
import { test } from "node:test";
import { commandOf } from "../../protocol/commands/table.ts";
import { type CallArgument, encodeCall } from "../caller.ts";
import { BatchWork, PendingWork, workSignatureOf } from "./pending-work.ts";

/** Fills and executes one batch for each cost per write. Returns the sizes of the batches. */
function batchSizes(costsMs: readonly number[], nextSignature: () => number): number[] {
  const pending = new PendingWork();
  return costsMs.map((ms) => {
    const work = new BatchWork();
    for (let next = nextSignature(); pending.admits(next); next = nextSignature()) pending.add(work, next);
    work.spentMs = work.total * ms;
    pending.remove(work, true);
    return work.total;
  });
}

test("batches grow while scripts are fast and shrink when they are slow, even if no script repeats", () => {
  let unique = 0;
  for (const next of [() => 1, () => unique++])
    assert.deepEqual(batchSizes([0, 0, 0, 500, 4_000, 0, 0], next), [1, 4, 16, 64, 2, 1, 4]);
});

test("a new script is not repeated until it has been executed once", () => {
  const pending = new PendingWork();
  for (const signature of [1, 2, 2]) {
    const work = new BatchWork();
    assert.ok(pending.admits(signature));
    pending.add(work, signature);
    assert.ok(!pending.admits(signature));
    pending.remove(work, signature === 1);
  }
});

test("scripts are recognized in sessions and transactions", () => {
  const signature = (...words: CallArgument[]): number | undefined => {
    const args = encodeCall(words);
    return workSignatureOf(commandOf(args), args);
  };
  const script = ["EVAL", "return 1", 0];
  const { bytes, from, to } = encodeCall(script);
  const session = ["SESSION", "ID", 1, 1, 1];
  const transaction = ["EXEC", 0, 0, bytes.subarray(from, to)];
  for (const words of [
    [...session, ...script],
    [...session, "KVORUM", "AS", "user", ...script],
    transaction,
    [...session, ...transaction],
  ])
    assert.equal(signature(...words), signature(...script));
  assert.notEqual(signature(...script, 1), signature(...script, 1_000_000));
  assert.notEqual(signature("SUNIONSTORE", "a", "b"), undefined);
  assert.equal(signature(...session, "SET", "a", "b"), undefined);
});
