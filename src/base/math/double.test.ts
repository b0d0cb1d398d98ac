import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/fast-check.ts";
import { formatDigits, formatDouble } from "./double.ts";

test("numbers are formatted as in Redis 7.2", () => {
  const texts = [
    ..."0 -0 3 -3 0.1 -1.5 0.000001 1e-7 1.5e-7 100000 12345.678901 1.2345678901234e+4 9007199254740993".split(
      " ",
    ),
    ..."1e+19 1e+308 5e-324 4611686018427387904 12345678901234568000000 inf -inf nan".split(" "),
  ];
  for (const text of texts) {
    const value = Number(text.replace("inf", "Infinity"));
    assert.equal(formatDouble(value), text === "9007199254740993" ? "9007199254740992" : text);
  }
});

test("formatted numbers parse back to the same value", async () => {
  await fc.assert(
    fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) =>
      assert.ok(Object.is(Number(formatDouble(value)), value)),
    ),
  );
});

test("with 17 digits, numbers are formatted as by printf", () => {
  const texts = {
    "0.1": "0.10000000000000001",
    "-0.5": "-0.5",
    "1e17": "1e+17",
    "1e16": "10000000000000000",
    "3": "3",
    "1e-5": "1.0000000000000001e-05",
    "0.0001": "0.0001",
    "1.5e300": "1.5000000000000001e+300",
    "0": "0",
    // Ties round to the even digit.
    "2.98023223876953125e-8": "2.9802322387695312e-08",
    "8.94069671630859375e-8": "8.9406967163085938e-08",
    "1234.5": "1234.5",
    "123456789.123456789": "123456789.12345679",
  };
  for (const [value, text] of Object.entries(texts)) assert.equal(formatDigits(Number(value)), text);
});

test("formatDigits with a precision of 12 prints like %.12g", () => {
  const texts = {
    "0.2928932309150696": "0.292893230915",
    "999999999999": "999999999999",
    "1e12": "1e+12",
    "999999999999.5": "1e+12",
    "-1.1920928955078125e-7": "-1.19209289551e-07",
    "0.0001220703125": "0.0001220703125",
    // Ties round to the even digit.
    "1.000244140625": "1.00024414062",
    "1.000732421875": "1.00073242188",
    "1234567890125": "1.23456789012e+12",
    "123456789.25": "123456789.25",
    Infinity: "inf",
  };
  for (const [value, text] of Object.entries(texts)) assert.equal(formatDigits(Number(value), 12), text);
});
