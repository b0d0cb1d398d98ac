import assert from "node:assert/strict";
import { test } from "node:test";
import { mutationsOf, withSwitches } from "./mutations.ts";

const source = `
let total = 0;
for (const n of [0, 1, 2, 5]) {
  if (!(n < 2) && (n === 5 || total >= 1)) total += Math.min(n, 3) * 2;
  else total = n > 0 ? total - 1 + n * 3 : total + 7;
}
const script = \`
  local n = redis.call('GET', \${total})
  if n and not done then return n + 1 end
\`;
return [total, script, { 0: true }];`;

const evaluate = (code: string, active?: string) =>
  new Function("isMutantActive", code)((id: string) => id === active);

test("each switch has the effect of its mutation, and no effect while it is off", () => {
  const mutations = mutationsOf(source).map((mutation, i) => ({ ...mutation, id: String(i) }));
  const switched = withSwitches(source, mutations);
  assert.deepEqual(evaluate(switched), evaluate(source));
  assert.deepEqual(new Set(mutations.map(({ language }) => language)), new Set(["typescript", "lua"]));
  for (const { id, start, end, text, language } of mutations) {
    const mutated = source.slice(0, start) + (language === "lua" ? text : `(${text})`) + source.slice(end);
    assert.deepEqual(evaluate(switched, id), evaluate(mutated), mutated);
  }
});

test("conditions, operators, constants and statements are mutated", () => {
  assert.deepEqual(
    mutationsOf("if (a < b) n += 1;").map(({ text }) => text),
    ["true", "false", "a <= b", "a >= b", "void 0", "n -= 1", "0"],
  );
});

test("types, property names, assertions and calls of super are not mutated", () => {
  const code =
    "type T = 0 | true; const o = { 1: x }; assert(a < b); class A extends B { constructor() { super(); } }";
  assert.deepEqual(mutationsOf(code), []);
});
