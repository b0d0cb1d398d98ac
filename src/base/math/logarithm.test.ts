import assert from "node:assert/strict";
import { test } from "node:test";
import { logOfFraction } from "./logarithm.ts";

test("logarithms equal those computed with 60 digits, and rounded", () => {
  const expected = [
    [0.005, -5.298317366548036],
    [0.25, -1.3862943611198906],
    [0.125, -2.0794415416798357],
    [0.9999999999999999, -1.1102230246251565e-16],
    [0.75, -0.2876820724517809],
    [0.7499999999999999, -0.28768207245178107],
    [5e-324, -744.4400719213812],
    [1e-300, -690.7755278982137],
    [0.000123456789, -8.99961934976053],
  ] as const;
  for (const [fraction, logarithm] of expected)
    assert.equal(logOfFraction(fraction), logarithm, `${fraction}`);
});
