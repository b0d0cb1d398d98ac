import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { limits } from "../base/limits.ts";
import { Receipts } from "./receipts.ts";

test("a member that misses a receipt is not awaited until it confirms one in time", async () => {
  const clock = new TurnClock();
  const receipts = new Receipts(clock);
  const isPending = async (promise: Promise<void>): Promise<boolean> =>
    (await Promise.race([promise, true])) === true;
  const first = receipts.expect();
  assert.equal(await isPending(first), true);
  clock.advance(limits.deliveryReceiptMsMax);
  assert.equal(await isPending(first), false);
  receipts.confirm(1);
  assert.equal(await isPending(receipts.expect()), false);
  receipts.confirm(2);
  const later = [receipts.expect(), receipts.expect()];
  receipts.confirm(3);
  assert.deepEqual(await Promise.all(later.map(isPending)), [false, true]);
});
