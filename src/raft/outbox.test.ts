import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "./message.ts";
import { Outbox } from "./outbox.ts";

const acknowledgment: Message = {
  type: "appendReply",
  from: "n2",
  to: "n1",
  term: 2,
  index: 5,
  conflict: undefined,
};
const rejection: Message = { ...acknowledgment, conflict: { term: 1, index: 3 } };
const heartbeatReply: Message = { type: "heartbeatReply", from: "n2", to: "n1", term: 2, round: 0 };

test("an acknowledgment replaces only the one just before it, for the same leader and no later index", () => {
  const sent = (...messages: Message[]): readonly Message[] => {
    const outbox = new Outbox();
    for (const message of messages) outbox.send(message);
    return outbox.take();
  };
  for (const later of [acknowledgment, { ...acknowledgment, index: 6 }])
    assert.deepEqual(sent(rejection, acknowledgment, later), [rejection, later]);
  for (const other of [
    rejection,
    heartbeatReply,
    { ...acknowledgment, term: 3 },
    { ...acknowledgment, to: "n3" },
  ]) {
    const messages: Message[] = [acknowledgment, other, acknowledgment];
    assert.deepEqual(sent(...messages), messages);
  }
  assert.equal(sent(acknowledgment, { ...acknowledgment, index: 4 }).length, 2);
});

test("a held message is released by its own write, and dropped if its term has ended", () => {
  const outbox = new Outbox();
  for (const message of [{ ...acknowledgment, term: 1 }, acknowledgment, rejection]) {
    outbox.hold(message, true);
    outbox.nextWrite();
  }
  assert.deepEqual(outbox.written(2, 2), [acknowledgment]);
  assert.deepEqual(outbox.written(3, 2), [rejection]);
});
