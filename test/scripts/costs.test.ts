import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/engine/version.ts";
import { EngineClient } from "../support/engine/harness.ts";

/** Runs a script with a time limit of 20 ms, before and with `accurateScriptCosts`. */
function repliesTo(script: string): string[] {
  return [introducedIn.boundedScripts, introducedIn.accurateScriptCosts].map((version) => {
    const client = new EngineClient();
    client.engine.raiseVersion(version);
    client.run("KVORUM", "SCRIPTTIME", 20);
    return client.run("EVAL", script, 0);
  });
}

const setup = "local s, e, t = ('line\\n'):rep(2e5), '', {} local a, b = 'a' .. s, 'b' .. s";

/** Loop bodies that take a few microseconds at most. */
const bodies: readonly string[] = [
  "assert(s ~= e)",
  "assert(a ~= b)",
  "assert(a < b)",
  "assert(s:find(s:sub(1, 200), 5 * i, true) == 5 * i + 1)",
  "t[100000 + i .. s:sub(1, 345)] = true",
  "redis.call('HINCRBYFLOAT', 'h', 'f', 0.1)",
  "redis.call('HINCRBYFLOAT', 'h', i, 1.5)",
  "redis.call('INCRBYFLOAT', i, 0)",
  "redis.call('FLUSHDB')",
  "redis.pcall('INCRBYFLOAT', 'k', 'item1')",
  "if i == 1 then redis.call('SET', 'k', s) end redis.pcall('INCRBYFLOAT', 'k', 1)",
  "if i % 3 == 0 then redis.call('INCREX', 'k', 'BYFLOAT', 1.5) end",
  "if i == 1 then redis.call('SET', 'k', s) end redis.call('BITPOS', 'k', 0)",
];

for (const body of bodies)
  test(`only old log entries are overcharged for: ${body}`, () => {
    // 1,600 iterations in 20 ms correspond to 400,000 within the default limit.
    const [before, now] = repliesTo(`${setup} for i = 1, 1600 do ${body} end return 1`);
    assert.match(before!, /^-TOO_LARGE/);
    assert.equal(now, "1");
  });

test("work that reads whole strings is still charged", () => {
  for (const body of [
    "e = x == y",
    "e = x < y",
    "s:find(s:sub(1, 200) .. '!', 1, true)",
    "t[x], t[y] = 1, 2",
  ])
    assert.match(
      repliesTo(`${setup} local x, y = s .. 1, s .. 2 for i = 1, 1600 do ${body} end`)[1]!,
      /^-TOO_LARGE/,
    );
});

test("a long key is hashed once, however often it is used", () => {
  assert.deepEqual(repliesTo(`${setup} for i = 1, 100 do t[s] = i end return t[s]`), ["100", "100"]);
});

test("long keys have the order of Redis 8, except in old log entries", () => {
  const [before, now] = repliesTo(`local t, order = {}, {}
    for i = 1, 12 do t[i .. ('ab'):rep(40) .. i] = i end
    for _, i in pairs(t) do order[#order + 1] = i end
    return table.concat(order, ' ')`);
  assert.equal(before, '"7 1 12 3 5 11 6 8 4 2 10 9"');
  assert.equal(now, '"7 8 10 4 2 1 12 5 11 9 3 6"');
});

test("a long field name finds the same entry as an equal string", () => {
  const script = `local t = {} for i = 1, 200 do t[('f'):rep(i)] = i end return t.${"f".repeat(40)} + t.${"f".repeat(200)}`;
  assert.deepEqual(repliesTo(script), ["240", "240"]);
});
