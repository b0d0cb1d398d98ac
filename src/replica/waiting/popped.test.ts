import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { partsOf } from "./popped.ts";

test("each part is as large as the limits on elements and bytes allow, and has at least one element", () => {
  using _limits = lowerLimits({ elementsAtOnce: 3, elementBytesAtOnce: 6 });
  for (const expected of [
    "a b c | d e f | g",
    "aaa bbb | c",
    "aaa | bbbb cc | d",
    "aaaaaaa | b | ccccccc",
    "a b c | ddddd e | f",
  ]) {
    const elements = expected.match(/\w+/g)!.map((value) => [0, Buffer.from(value)] as const);
    const parts = partsOf(elements).map((part) => part.map(([, value]) => value).join(" "));
    assert.equal(parts.join(" | "), expected);
  }
  assert.deepEqual(partsOf([]), []);
});
