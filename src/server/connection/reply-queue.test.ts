import assert from "node:assert/strict";
import { test } from "node:test";
import { PushMessage } from "../../protocol/push-message.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { ReplyQueue } from "./reply-queue.ts";

test("held replies and repeated invalidations follow the reply that they wait for, and are accounted until then", () => {
  const out = new ReplyWriter();
  const queue = new ReplyQueue(out);
  const invalidate = (key: string): void =>
    queue.repeatAfterReads(PushMessage.published("message", Buffer.from(key)));
  const answer = (): string => {
    queue.answered();
    return String(out.cut(0)).replace(/[^A-Z]/g, "");
  };
  for (const _ of [1, 2]) {
    invalidate("EARLY");
    queue.owe();
    out.simple("HELD");
    queue.hold(0);
    assert.equal(queue.heldBytes, 7 + 192);
    for (let i = 0; i < 3; i++) queue.owe();
    queue.postponeRead(2);
    queue.postponeRead(1);
    invalidate("A");
    invalidate("B");
    queue.postponeRead(3);
    invalidate("C");
    assert.deepEqual([answer(), answer(), answer()], ["HELD", "AB", "C"]);
    invalidate("LATE");
    assert.deepEqual([answer(), queue.heldBytes], ["", 0]);
  }
});
