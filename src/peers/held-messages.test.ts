import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../base/limits.ts";
import { type AgedPayload, HeldMessages } from "./held-messages.ts";

const text = ({ payload }: AgedPayload): string => String(payload);

test("a member gets each held message once, unless it was sent to that member directly", () => {
  const held = new HeldMessages();
  held.hold(Buffer.from("a"), ["n2"], 0);
  held.hold(Buffer.from("b"), [], 0);
  assert.deepEqual(held.take("n2", 0).map(text), ["b"]);
  held.hold(Buffer.from("c"), [], 0);
  assert.deepEqual(held.take("n2", 0).map(text), ["c"]);
  assert.deepEqual(held.take("n3", 0).map(text), ["a", "b", "c"]);
  assert.deepEqual(held.take("n3", 0), []);
});

test("a held message is returned with its age, and dropped when it is too old", () => {
  const held = new HeldMessages();
  held.hold(Buffer.from("a"), [], 0);
  held.hold(Buffer.from("b"), [], 1);
  assert.deepEqual(held.take("n2", limits.heldMessageMsMax + 1), [
    { payload: Buffer.from("b"), ageMs: limits.heldMessageMsMax },
  ]);
});

test("the oldest messages are evicted to free space, also for the largest message", () => {
  const held = new HeldMessages();
  for (const filling of [1, 2, 3]) held.hold(Buffer.alloc(limits.elementBytesMax, filling), [], 0);
  assert.deepEqual(
    held.take("n2", 0).map(({ payload }) => payload[0]),
    [3],
  );
});
