import assert from "node:assert/strict";
import { test } from "node:test";
import { DeletionGuard } from "./deletion-guard.ts";

function newGuard() {
  const control = {
    ...{ isFinishRequested: false, isDeletionConfirmed: false },
    ...{ status() {}, notice() {}, requestConfirmation() {} },
  };
  const guard = new DeletionGuard(control);
  /** Reports that the source lacks `count` of 100 keys. Returns whether keys may be deleted and overwritten. */
  const review = (count: number): boolean[] => {
    guard.review(count, 100, "source", "destination");
    return [guard.release(), !guard.keepsValues];
  };
  return { control, review };
}

test("the keys of a destination that may be the source are kept until the operator agrees", () => {
  for (const consent of ["isFinishRequested", "isDeletionConfirmed"] as const) {
    const { control, review } = newGuard();
    for (const count of [11, 1]) assert.deepEqual(review(count), [false, false]);
    control[consent] = true;
    assert.deepEqual(review(1), [true, true]);
  }
  assert.deepEqual(newGuard().review(10), [false, true]);
});

test("a later deletion is deferred if the source has lost more than half of the keys", () => {
  const { review } = newGuard();
  for (const count of [0, 50]) assert.deepEqual(review(count), [true, true]);
  assert.deepEqual(review(51), [false, true]);
});
