import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { parseJson, stringifyJson } from "./json-text.ts";

test("only unsafe integers become bigints", () => {
  const numbers = "[9007199254740991,9007199254740992,-9223372036854775808,0.1234567890123456,1e16,-0.0]";
  assert.deepEqual(parseJson(numbers), [2 ** 53 - 1, 2n ** 53n, -(2n ** 63n), 0.1234567890123456, 1e16, -0]);
  const strings = { "12345678901234567890": '\\"12345678901234567890\\', "\u2028": "\u0001 7", n: 7 };
  assert.deepEqual(parseJson(JSON.stringify(strings)), strings);
  const named = parseJson('{"__proto__":{"id":9007199254740993}}') as object;
  assert.deepEqual(Object.entries(named), [["__proto__", { id: 9007199254740993n }]]);
});

test("a value is parsed as it was serialized", () => {
  const value = {
    ids: [2n ** 64n - 1n, -(2n ** 63n)],
    doubles: [2 ** 60, -1e300, 0.1],
    'a"b': [{}, [], null],
  };
  assert.deepEqual(parseJson(stringifyJson(value)), value);
});

test("a value that JSON cannot hold is rejected with its position", () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const cases: readonly (readonly [unknown, RegExp])[] = [
    [undefined, /^value: JSON cannot hold undefined/],
    [{ a: [1, { b: undefined }] }, /^value\["a"\]\[1\]\["b"\]: JSON cannot hold undefined/],
    [new Array(1), /^value\[0\]: JSON cannot hold undefined/],
    [[Number.NaN], /NaN/],
    [Number.NEGATIVE_INFINITY, /-Infinity/],
    [{ at: new Date(0) }, /an instance of Date/],
    [new Map(), /an instance of Map/],
    [() => 1, /a function/],
    [Symbol("a"), /a symbol/],
    [2n ** 64n, /does not fit in 64 bits/],
    [-(2n ** 63n) - 1n, /does not fit in 64 bits/],
    [circular, /circular/],
  ];
  for (const [value, message] of cases) assert.throws(() => stringifyJson(value), { code: "ERR", message });
  const deepest = "[".repeat(limits.jsonDepthMax) + "]".repeat(limits.jsonDepthMax);
  assert.equal(stringifyJson(parseJson(deepest)), deepest);
});
