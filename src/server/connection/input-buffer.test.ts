import assert from "node:assert/strict";
import { test } from "node:test";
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
