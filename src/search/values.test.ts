import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { blob, fieldOf, hashOf, jsonOf, utf8 } from "../../test/support/search/fixtures.ts";
import { firstSeed } from "../../test/support/seed.ts";
import { testSize } from "../../test/support/test-size.ts";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { Meter } from "../base/meter.ts";
import type { Document } from "./document.ts";
import { SearchError } from "./errors.ts";
import { readValues } from "./values.ts";

const vector = "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";

/** The values of a field, undefined if it is missing, or a pattern of the error. */
type Expected = (string | number)[] | undefined | RegExp;

function check(field: string, document: Document, expected: Expected): void {
  const read = () => readValues(fieldOf(field), document);
  if (expected instanceof RegExp)
    assert.throws(read, (error) => error instanceof SearchError && expected.test(error.message), field);
  else {
    const values = read();
    assert.deepEqual(values && [...values.texts, ...values.numbers], expected, field);
  }
}

function checkHash(type: string, cases: readonly [string, Expected][]): void {
  for (const [f, expected] of cases) check(`f AS g ${type}`, hashOf({ f }), expected);
  check(`f AS g ${type}`, hashOf({ g: "1" }), undefined);
}

function checkJson(field: string, cases: readonly [string, Expected][]): void {
  for (const [value, expected] of cases) check(field, jsonOf(`{"f":${value}}`), expected);
  for (const text of ["{}", '{"f":null}', "1"]) check(field, jsonOf(text), undefined);
}

test("any bytes of a hash are text or tags", () => {
  for (const type of ["TEXT", "TAG"])
    checkHash(type, [
      ["A, \xff\0", ["A, \xff\0"]],
      ["", [""]],
    ]);
});

test("a number in a hash is parsed as in Redis", () => {
  checkHash("NUMERIC", [
    ["-2.5e3", [-2500]],
    ["+7", [7]],
    ["-0", [0]],
    ["inf", [Number.POSITIVE_INFINITY]],
    ["-Infinity", [Number.NEGATIVE_INFINITY]],
    ["x", /^Invalid value in the NUMERIC field `g`: 'x' is not a number$/],
    ["\xff\r".repeat(33), /'\?{64}\.\.\.' is/],
    ...["", "nan", " 1", "1 ", "1e999"].map((text): [string, Expected] => [text, /not a number/]),
  ]);
});

test("a location is a longitude and a latitude on the map", () => {
  const invalid = ["", "1", "1, ", "1,2,3", "x,1", "1,nan", "-180.1,0", "0,-85.06", "181,0"];
  checkHash("GEO", [
    ...["13.4,52.5", "13.4, 52.5", "13.4 52.5"].map((text): [string, Expected] => [text, [13.4, 52.5]]),
    ["1,", [1, 0]],
    [",1", [0, 1]],
    ["-180,85.05112878", [-180, 85.05112878]],
    ...invalid.map((text): [string, Expected] => [text, /not a valid longitude,latitude pair/]),
  ]);
  checkJson("$.f GEO", [
    ['["1,2",null,"3,4"]', [1, 2, 3, 4]],
    ['"1"', /not a valid/],
    ["[1,2]", /JSON integer has the wrong type/],
  ]);
});

test("a vector in a hash has the exact size, and any numbers", () => {
  checkHash(vector, [
    [blob(1, -0.5), [1, -0.5]],
    [blob(1, 2).slice(1), /7 bytes instead of 8/],
    [blob(1, 2, 3), /12 bytes instead of 8/],
    [blob(Number.NaN, 1), [Number.NaN, 1]],
    [blob(1, Number.NEGATIVE_INFINITY), [1, Number.NEGATIVE_INFINITY]],
  ]);
});

test("a JSON value must have the type of its field, and an array holds several", () => {
  checkJson("$.f TEXT", [
    ['"é\\n"', [utf8("é\n")]],
    ['["a",null,""]', ["a", ""]],
    ["[]", []],
    ["true", /JSON boolean has the wrong type/],
    ['["a",1]', /JSON integer/],
    ['[["a"]]', /JSON array/],
    ["{}", /JSON object/],
  ]);
  checkJson("$.f TAG", [
    ["true", ["true"]],
    ['[false,"A"]', ["false", "A"]],
    ["1.5", /JSON number/],
  ]);
  checkJson("$.f NUMERIC", [
    ["[1,2.5,-0.0,null,18446744073709551615]", [1, 2.5, 0, 2 ** 64]],
    ['"5"', /JSON string/],
    ["false", /JSON boolean/],
  ]);
  checkJson("$.f[*].g TAG", [
    ['[{"g":"a"},{"g":null},{},{"g":["b","c"]}]', ["a", "b", "c"]],
    ['[{"g":null},{"g":null}]', undefined],
    ['[{"g":"a"},{"g":1}]', /JSON integer/],
  ]);
});

test("a JSON vector is an array of numbers, and a field may have several", () => {
  checkJson(`$.f ${vector}`, [
    ["[1,-2.5]", [1, -2.5]],
    ["[[1,2],null,[3,4]]", [1, 2, 3, 4]],
    ["[]", /0 elements instead of 2/],
    ["[[1,2],[3,4,5]]", /3 elements instead of 2/],
    ["[[1,2],3]", /JSON integer/],
    ['"12345678"', /JSON string/],
    ...["[null,null]", '[1,"2"]', "[1,[2]]"].map((text): [string, Expected] => [text, /not a number/]),
    ["[1,1e39]", [1, Number.POSITIVE_INFINITY]],
  ]);
  checkJson(`$.f[*] ${vector}`, [["[null,[1,2],[3,4]]", [1, 2, 3, 4]]]);
});

test("each element of a JSON vector is its double rounded to float32", () => {
  const random = new Prng(firstSeed);
  const field = fieldOf(`$ ${vector.replace("DIM 2", "DIM 500")}`);
  function element(): number {
    const value =
      (random.below(2 ** 30) / 2 ** 29 - 1) * 10 ** random.pick([0, 0, 0, 1, 1, -1, -3, -6, -40, 3, 30]);
    // The rounding of a value halfway between two floats depends on its last digits.
    const bits = new Int32Array(Float32Array.of(value, value).buffer);
    bits[1]!++;
    const [below, above] = new Float32Array(bits.buffer);
    const halfway = ((below! + above!) / 2) * (1 + (random.below(3) - 1) * 2 ** -51);
    return random.pick([value, halfway, Number(value.toPrecision(1 + random.below(15))), 1.2345e-100]) + 0;
  }
  for (let round = 0; round < testSize(10, 2_000); round++) {
    const numbers = Array.from({ length: 500 }, element);
    assert.deepEqual(readValues(field, jsonOf(JSON.stringify(numbers)))!.numbers, Float32Array.from(numbers));
  }
});

test("a field has a limited size and number of values", () => {
  using _ = lowerLimits({ searchDocumentBytesMax: 4, searchValuesMax: 3 });
  checkHash("TEXT", [
    ["abcd", ["abcd"]],
    ["abcde", /may have 4 bytes/],
  ]);
  for (const field of ["$.f TAG", "$.f[*] TAG"])
    checkJson(field, [
      ['["a","b","cd"]', ["a", "b", "cd"]],
      ['["a","bc","de"]', /may have 4 bytes/],
      ['["a","b","c","d"]', /more than 3 values/],
    ]);
});

test("the steps and the limit of a path depend only on the field and the document", () => {
  const field = '$.f[?(@=~"a+")] TAG';
  const document = jsonOf('{"f":["a","b"]}');
  const meter = new Meter();
  readValues(fieldOf(field), document, meter);
  const { steps } = meter;
  using _ = lowerLimits({ searchFieldWorkMax: steps });
  readValues(fieldOf(field), document, meter);
  assert.equal(meter.steps, 2 * steps);
  using _less = lowerLimits({ searchFieldWorkMax: steps - 100 });
  assert.throws(() => readValues(fieldOf(field), document, meter), SearchError);
  assert.ok(meter.steps > 3 * steps);
});

test("a pattern in a document that exceeds a limit makes the field invalid", () => {
  const document = jsonOf(JSON.stringify({ f: ["a"], pattern: "(a{1000}){1000}" }));
  check("$.f[?(@=~$.pattern)] TAG", document, /^Invalid value in the TAG field/);
});
