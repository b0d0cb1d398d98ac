import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { InputBuffer } from "./input-buffer.ts";

test("a command of many long arguments is copied a bounded number of times", () => {
  const input = new InputBuffer();
  const read = Buffer.alloc(1_000);
  let copied = 0;
  for (let argument = 1; argument <= 200; argument++)
    for (let i = 0; i < 10; i++) {
      const { length } = input;
      if (input.add(read, 0, read.length, argument * 10 * read.length)) copied += length;
    }
  assert.ok(copied < 2 * input.length, `${copied} bytes were copied for ${input.length}`);
});

test("a large command is not copied again when its last read includes the next commands", () => {
  const input = new InputBuffer();
  const read = Buffer.alloc(limits.receiveBytes);
  const announced = 4 * limits.wholeArgumentBytesMax + 1;
  while (input.length < announced) input.add(read, 0, read.length, announced);
  assert.equal(input.capacity, announced + limits.receiveBytes);
});

test("a pipeline whose commands are split between reads keeps using one buffer", () => {
  const input = new InputBuffer();
  const read = Buffer.alloc(limits.receiveBytes);
  let allocations = 0;
  for (let i = 0; i < 100; i++) {
    if (input.add(read, 0, read.length, 0)) allocations++;
    input.drop(input.length - 500 - i);
  }
  assert.equal(allocations, 2);
});
