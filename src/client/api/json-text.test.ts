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

test("a value is serialized as by JSON.stringify", () => {
  class Account {
    readonly name = "Ada";
    get hidden(): number {
      return 1;
    }
  }
  const keyed = { toJSON: (key: unknown) => [typeof key, key] };
  const omitted = [undefined, () => 1, Symbol("a"), { toJSON() {} }];
  const shared = { n: 1 };
  const values: readonly unknown[] = [
    ...[Number.NaN, Number.NEGATIVE_INFINITY, -0, "\ud800 \udc00\u2028", new Date(0), new Date(Number.NaN)],
    ...[Object(1), Object("text"), Object(false), Object(Symbol("a")), new Map([[1, 2]]), new Set([1]), /a/],
    ...[new Account(), new Error("a"), Buffer.from("a"), new Uint8Array(2), new URL("http://localhost/")],
    ...[
      keyed,
      { toJSON: () => keyed },
      { toJSON: 1 },
      Object.assign(() => 1, keyed),
      new Array(2),
      [shared, shared],
    ],
    ...[omitted, { ...omitted }, { [Symbol("a")]: 1 }, Object.create(shared), new Proxy([1], {})],
  ];
  for (const value of values)
    for (const placed of [value, [0, value], { name: value }])
      assert.equal(stringifyJson(placed), JSON.stringify(placed));
  assert.equal(stringifyJson([Object(2n ** 60n), { toJSON: () => 1n }]), "[1152921504606846976,1]");
});

test("a value that JSON cannot hold is rejected with its position", () => {
  const circular: unknown[] = [];
  circular.push(circular, circular);
  const cases: readonly (readonly [unknown, RegExp])[] = [
    [undefined, /^value: JSON cannot hold undefined/],
    [() => 1, /a function/],
    [Symbol("a"), /a symbol/],
    [{ a: [1, { b: 2n ** 64n }] }, /^value\["a"\]\[1\]\["b"\]: the bigint does not fit in 64 bits/],
    [-(2n ** 63n) - 1n, /does not fit in 64 bits/],
    [circular, /circular/],
  ];
  for (const [value, message] of cases) assert.throws(() => stringifyJson(value), { code: "ERR", message });
  const deepest = "[".repeat(limits.jsonDepthMax) + "]".repeat(limits.jsonDepthMax);
  assert.equal(stringifyJson(parseJson(deepest)), deepest);
});
