import assert from "node:assert/strict";
import { test } from "node:test";
import { skipBytes } from "./parts.ts";

test("skipping any number of bytes leaves the remaining parts, none of them empty", () => {
  const parts = ["", "one", "", "t", "three", ""].map((text) => Buffer.from(text));
  const whole = Buffer.concat(parts);
  for (let count = 0; count <= whole.length; count++) {
    const rest = skipBytes(parts, count);
    assert.equal(String(Buffer.concat(rest)), String(whole.subarray(count)));
    assert.ok(rest.every((part) => part.length > 0));
  }
});
