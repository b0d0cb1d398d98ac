import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/fast-check.ts";
import { parseDouble, parseTextDouble, readDouble } from "./parse-double.ts";

function parse(text: string): number | undefined {
  // Surround the text with other digits, since real arguments are ranges of a larger buffer.
  return parseDouble(Buffer.from(`7${text}7`, "latin1"), 1, 1 + text.length);
}

test("numbers are read as strtod reads them", () => {
  const values = {
    "0": 0,
    "-0": -0,
    "+5": 5,
    "5.": 5,
    ".5": 0.5,
    "-.5": -0.5,
    "007": 7,
    "3.14": 3.14,
    "1e3": 1000,
    "-1E-3": -0.001,
    "0x10": 16,
    "-0x1.8p1": -3,
    "0x.8": 0.5,
    "0X1P-1074": 5e-324,
    "0x0p5": 0,
    "5e-324": 5e-324,
    inf: Number.POSITIVE_INFINITY,
    "-Infinity": Number.NEGATIVE_INFINITY,
    "+INF": Number.POSITIVE_INFINITY,
    "9007199254740993": 9007199254740992,
    "0.1000000000000000055511151231257827": 0.1,
    "0e5": 0,
    "0.000000000000000000": 0,
  };
  for (const [text, value] of Object.entries(values)) assert.ok(Object.is(parse(text), value), text);
});

test("non-numeric text and values outside the range of a double are rejected", () => {
  const wrong = [
    "",
    "-",
    ".",
    "-.",
    "+",
    "1.2.3",
    "1e",
    "e5",
    " 1",
    "1 ",
    "1x",
    "0x",
    "nan",
    "-nan",
    "nan(1)",
    "infinit",
    "1_0",
    "1\0",
  ];
  for (const text of [...wrong, "1e309", "-1e309", "1e-400", "0x1p2000", "0x1p-2000"]) {
    assert.equal(parse(text), undefined, JSON.stringify(text));
  }
  assert.equal(readDouble("1e309"), Number.POSITIVE_INFINITY);
  assert.equal(readDouble("1e-400"), 0);
});

test("every double round-trips through text", async () => {
  await fc.assert(
    fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
      const text = Object.is(value, -0) ? "-0" : String(value);
      assert.ok(Object.is(parse(text), value));
    }),
  );
  await fc.assert(
    fc.property(fc.integer(), fc.nat(9), (digits, places) => {
      const text = (digits / 10 ** places).toFixed(places);
      assert.ok(Object.is(parse(text), Number(text)));
    }),
  );
});

test("text is parsed as in C: from its first character up to its first NUL byte", () => {
  const read = (text: string) => parseTextDouble(Buffer.from(`7${text}7`, "latin1"), 1, 1 + text.length);
  const values: Readonly<Record<string, number>> = { "": 0, "\0x": 0, " \t5": 5, "5\0x": 5, " -1e3": -1000 };
  for (const [text, value] of Object.entries(values)) assert.equal(read(text), value, JSON.stringify(text));
  for (const text of [" ", "5 ", "x", " \0", "nan", "1e400"]) assert.equal(read(text), undefined, text);
});
