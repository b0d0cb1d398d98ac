import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/engine/version.ts";
import { EngineClient } from "../support/engine/harness.ts";

function run(body: string, version: number = introducedIn.linearAppends): string {
  const client = new EngineClient();
  client.engine.raiseVersion(version);
  return client.run("EVAL", `local s = ('x'):rep(300) s = s .. '' ${body}`, 0);
}

test("appending to a variable takes linear time, except in old log entries", () => {
  for (const step of [
    "s = s .. '0123456789'",
    "if s ~= '' and #s > 0 then s = s .. 1 end s = s .. '1234' .. 56789",
    "add('0123456789')",
  ]) {
    const script = `local function add(x) s = s .. x end for i = 1, 1e5 do ${step} end return #s:upper()`;
    assert.equal(run(script), "1000300");
    assert.match(run(script, introducedIn.linearAppends - 1), /takes longer/);
  }
});

test("a string that is read or kept between appends is charged in full", () => {
  for (const use of ["s:byte(1)", "t[i] = s", "local u = s .. ''"])
    assert.equal(
      run(`local t = {} s = s:rep(1000) for i = 1, 100 do s = s .. 'y' ${use} end return os.clock() > 0.015`),
      "1",
    );
});

test("a variable that is appended to behaves like any other", () => {
  for (const body of [
    "s = s .. s return {s, type(s), #s, s == s, s < 'y', not s, ({[s] = 1})[s], (s), s and s, s:len()}",
    "local function f() s = s .. 'a' return 'b' end s = s .. f() return s",
    "local u s, u = s .. 'a', s return {s, u}",
    "s = s .. setmetatable({}, {__concat = function(a) return {#a} end}) return s[1]",
    "coroutine.wrap(function() s = s .. 1.5 end)() return cjson.encode({s})",
    "local function f(p, n) p = p .. n if n == 0 then return p end return (f(p, n - 1)) end return f(s, 400)",
    "pcall(function() s = s .. nil end) s = s .. 'a' return s",
    "local u s = s .. u",
    "s = nil s = s .. 'a'",
    "return s + 1",
    "s()",
    "local u = ('y'):rep(1e7) while true do s = s .. u end",
  ])
    assert.equal(run(body), run(body, introducedIn.linearAppends - 1), body);
});
