import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/log/harness.ts";
import { Caller, newWriteQueue, words } from "../../../test/support/replica/write-queue.ts";
import { LATER } from "../contract.ts";

test("when all writes are aborted, held replies are delivered and writes without a reply are notified", () => {
  const queue = newWriteQueue(new HandClock());
  const [half, none] = [new Caller(), new Caller()];
  for (const caller of [half, none]) {
    queue.open.addWrite(words("SET a 1"), 0, caller);
    queue.open.addRead(words("GET a"), 0, caller);
    queue.seal(0);
  }
  // Partly applied, with its replies waiting for more voters; the writes after that are aborted.
  const [first, second] = queue.sealed;
  first!.bufferReplies();
  first!.buffered.push(Buffer.from("+OK\r\n"));
  first!.next = 1;
  second!.bufferReplies();
  queue.failAll("UNKNOWN_OUTCOME", "CLUSTERDOWN");
  assert.equal(half.said, "+OK\r\n-CLUSTERDOWN\r\n");
  assert.equal(none.said, "-CLUSTERDOWN\r\n".repeat(2));
  assert.deepEqual([half.answers, none.answers], [2, 2]);
});

test("a write that joins a time-only entry does not time out early", () => {
  const clock = new HandClock();
  const queue = newWriteQueue(clock);
  clock.move(60_000);
  queue.addTick();
  assert.equal(queue.addWrite(words("SET a 1"), 0, new Caller(), 0), LATER);
  const batch = queue.seal(0);
  clock.move(10);
  queue.expire(5_000, false);
  assert.equal(batch.error, undefined);
  clock.move(5_000);
  queue.expire(5_000, false);
  assert.match(batch.error ?? "", /^CLUSTERDOWN/);
});

test("a read is told to retry if the batch that it shares with writes times out", () => {
  const clock = new HandClock();
  const queue = newWriteQueue(clock);
  const caller = new Caller();
  queue.addWrite(words("SET a 1"), 0, caller, 0);
  queue.addRead(words("GET b"), 0, caller);
  queue.seal(0).proposed();
  clock.move(5_001);
  queue.expire(5_000, false);
  queue.answer(() => true);
  assert.match(caller.said, /^-UNKNOWN_OUTCOME .*\r\n-CLUSTERDOWN .* nothing was read/);
});
