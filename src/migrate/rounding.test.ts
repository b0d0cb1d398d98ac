import assert from "node:assert/strict";
import { test } from "node:test";
import { hasRoundedNumber } from "./rounding.ts";

test("a number is rounded if its value changes, not its spelling", () => {
  const kept = [
    "[0.0e5,-0,1.10,1E2,5e-324,1.7976931348623157e308,100000000000000000000000]",
    "[18446744073709551615,-9223372036854775808]",
    "[0.30000000000000004,0.10000000000000001,1.50000000000000000000]",
    '{"\\"123456789012345678901234":"1e-400"}',
  ];
  const rounded = [
    "18446744073709551617",
    "-9223372036854775809",
    "9007199254740993.0",
    "0.123456789012345678",
    '{"\\\\":1e-400}',
  ];
  assert.deepEqual(
    [...kept, ...rounded].filter((json) => hasRoundedNumber(Buffer.from(json))),
    rounded,
  );
});
