import type { Prng } from "../../sim/prng.ts";
import { size, times } from "./values.ts";

/** Returns a Lua program with one construct that is very long or deeply nested. */
export function largeSource(random: Prng): string {
  const construct = random.pick(constructs);
  const operator = random.pick(["or", "and", "+", "-", "*", "^", "%", "..", "==", "<"]);
  let count = size(random, random.chance(0.5) ? 260 : 100_000);
  while (construct(count, operator).length > 260_000) count = Math.floor(count * 0.7);
  return `${prelude} ${construct(count, operator)}`;
}

const prelude =
  "local x, t = #KEYS + 1, {} t.t = t t[1] = t local function f(...) return f, ... end t.m = function() return t end";

function list(count: number, item: (i: number) => string, separator = ","): string {
  return times(count, item).join(separator);
}

function nested(count: number, open: string, inner: string, close: string): string {
  return open.repeat(count) + inner + close.repeat(count);
}

const constructs: readonly ((n: number, operator: string) => string)[] = [
  (n, operator) => `return ${list(n, () => "x", ` ${operator} `)}`,
  (n, operator) => `return ${list(n, () => "f(1)", ` ${operator} `)}`,
  (n, operator) => `return ${nested(n, `x ${operator} (`, "x", ")")}`,
  (n, operator) => `return ${nested(Math.min(n, 150), "(", "x", `${` ${operator} x`.repeat(n / 150 + 1)})`)}`,
  (n) => `if ${list(n, (i) => `x == ${i + 2}`, " or ")} then return 1 end`,
  (n) => `return ${"not ".repeat(n)}x`,
  (n) => `return ${"- ".repeat(n)}x`,
  (n) => `return ${nested(n, "(", "x", ")")}`,
  (n) => `return ${nested(n, "{", "x", "}")}`,
  (n) => `return ${nested(n, "{a=", "x", "}")}`,
  (n) => `return type(${nested(n, "f(", "x", ")")})`,
  (n) => `return type(${nested(n, "t[", "1", "]")})`,
  (n) => `return ${nested(n, "(function() return ", "x", " end)()")}`,
  (n) => `return type(t${".t".repeat(n)})`,
  (n) => `t${".t".repeat(n)}.y = 1`,
  (n) => `function t${".t".repeat(n)}:g() end`,
  (n) => `return type(t${"[1]".repeat(n)})`,
  (n) => `return type(t${":m()".repeat(n)})`,
  (n) => `return type(f${"()".repeat(n)})`,
  (n) => `return type(f${"''".repeat(n)})`,
  (n) => nested(n, "do ", "x = 1", " end"),
  (n) => nested(n, "if x then ", "x = 1", " end"),
  (n) => nested(n, "if not x then else ", "x = 1", " end"),
  (n) => nested(n, "while x do ", "x = nil", " end"),
  (n) => nested(n, "repeat ", "x = 1", " until x"),
  (n) => nested(n, "for i = 1, 1 do ", "x = 1", " end"),
  (n) => nested(n, "for k in next, {1} do ", "x = 1", " end"),
  (n) => `if x == 0 then ${list(n, (i) => `elseif x == ${n - i} then return ${i}`, " ")} end`,
  (n) => `return #{${list(n, String)}}`,
  (n) => `return #{${list(n, () => "x")}, f(1, 2)}`,
  (n) => `return #{${list(n, (i) => `k${i}=x`)}}`,
  (n) => `return #{${list(n, (i) => `[${i}]={}`)}}`,
  (n) => `return select('#', ${list(n, () => "x")})`,
  (n) => `return ${list(n, () => "x")}`,
  (n) => `local ${list(n, (i) => `v${i}`)} = f() return 1`,
  (n) => `${list(n, () => "t.y")} = ${list(n, () => "x")}`,
  (n) => `for ${list(n, (i) => `v${i}`)} in pairs({1}) do end`,
  (n) => `return (function(${list(n, (i) => `v${i}`)}) return v0 end)(1)`,
  (n) =>
    `${list(n, (i) => `local v${i} = x`, " ")} return (function() return ${list(n, (i) => `v${i}`, "+")} end)()`,
  (n) => list(n, (i) => `do local v${i} = f(x) end`, " "),
  (n) => `return #{${list(n, () => "function() return x end")}}`,
  (n) => "x = x + 1 ".repeat(n),
  (n) => `return #"${"\\0".repeat(n)}"`,
  (n) => `return #[${"=".repeat(n)}[${"]=".repeat(n)}x]${"=".repeat(n)}]`,
  (n) => `return ${"9".repeat(n)}${n % 2 === 0 ? "" : "e"}`,
  (n) => `return ${"v".repeat(n)}`,
];
