import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { introducedIn } from "../../src/engine/version.ts";
import { clientWithTimeLimit, EngineClient, newestClient } from "../support/engine/harness.ts";

// `string.rep` creates its result lazily, so garbage made with it costs almost no time.
const big = "string.rep('x', 2^24)";
const rounds = Math.ceil(limits.scriptMemoryBytesMax / 2 ** 24) + 1;
const outOfMemory = /^-TOO_LARGE the script uses more than 768 MiB of memory: it was stopped/;

const run = (script: string): string => clientWithTimeLimit(0).run("EVAL", script, 0);
const repeated = (body: string): string => `for i = 1, ${rounds} do ${body} end`;
/** Calls `body` so deep that its frames are on the heap. */
const deep = (body: string): string =>
  `local function deep(n) if n > 0 then deep(n - 1) return end ${body} end deep(1000)`;

const garbage: Readonly<Record<string, string>> = {
  "in a variable": repeated(`local s = ${big}`),
  "in tables": repeated(`local t = {{${big}}}`),
  "in closures": repeated(`local s = ${big} local function f() return s end`),
  "of a function without a loop": `local function f() return #${big} end ${repeated("f()")}`,
  "of a function with a loop": `local function f() for j = 1, 1 do local s = ${big} end end ${repeated("f()")}`,
  "inside pcall": `assert(pcall(function() ${repeated(`local s = ${big}`)} end))`,
  "in deep recursion": deep(repeated(`local s = ${big} local function f() return s end`)),
};

for (const [where, script] of Object.entries(garbage))
  test(`garbage ${where} does not count`, () => assert.equal(run(`${script} return 1`), "1"));

test("a function call refunds garbage at the same steps, whether or not its library was just loaded", () => {
  const client = newestClient();
  const body = `local keep = helper ${repeated(`local s = ${big}`)} return tostring(os.clock())`;
  const library = `#!lua name=l\nlocal function helper() end redis.register_function('f', function() ${body} end)`;
  client.run("FUNCTION", "LOAD", library);
  const steps = client.run("FCALL", "f", 0);
  assert.match(steps, /^"0\.\d+"$/);
  assert.equal(client.run("FCALL", "f", 0), steps);
  client.engine.reloadTables();
  assert.equal(client.run("FCALL", "f", 0), steps);
});

test("a script can create a string as long as a value, except in old log entries", () => {
  const script = "return #(string.rep('x', ARGV[1]) .. 'y')";
  assert.equal(newestClient().run("EVAL", script, 0, 2 ** 26 - 1), String(2 ** 26));
  assert.match(newestClient().run("EVAL", script, 0, 2 ** 26), /not enough memory/);
  const old = new EngineClient();
  old.engine.raiseVersion(introducedIn.applications);
  assert.match(old.run("EVAL", script, 0, 2 ** 23), /not enough memory/);
  assert.match(old.run("EVAL", "return 1".padEnd(300_000), 0), /^-TOO_LARGE a script may have 262144 bytes/);
  assert.equal(newestClient().run("EVAL", "return 1".padEnd(300_000), 0), "1");
});

/** Each keeps all its strings alive. They share one text, so only the count grows and not the real memory. */
const fresh = "shared .. ''";
const holders: Readonly<Record<string, string>> = {
  "a table": `local t = {} ${repeated(`t[i] = ${fresh}`)}`,
  "table keys and metatables": `local t ${repeated(`t = setmetatable({}, {[{${fresh}}] = t or 1})`)}`,
  closures: `local f ${repeated(`local g, s = f, ${fresh} f = function() return g, s end`)}`,
  "variables that only other closures use": `local t = {} ${repeated(`t[i] = function() return i end local s = ${fresh} local function g() return s end`)}`,
  iterators: `local t = {} ${repeated(`t[i] = (${fresh}):gmatch('y')`)}`,
  "a table that only the caller can reach": `local t = {} local function f(box) ${repeated(`local u = box[i] box[i] = nil u[1] = ${fresh}`)} end local box = {} ${repeated("t[i] = {} box[i] = t[i]")} f(box)`,
  "the metatable of such a table": `local t, box = {}, {} ${repeated("t[i] = {} box[i] = t[i]")} local function f() ${repeated(`setmetatable(table.remove(box), {${fresh}})`)} end f()`,
  "an older closure": `local add do local all add = function(s) all = {all, s} end end local function f() ${repeated(`add(${fresh})`)} end f()`,
  "an older closure, in deep recursion": `local all ${deep(repeated(`all = {all, ${fresh}}`))}`,
  "unfinished expressions": `local function f(n) for i = 1, 1 do if n > 0 then return {${fresh}, f(n - 1)} end end end f(${rounds})`,
  "the state of a loop": `local function all() local t = {} return function(_, i) t[i + 1] = ${fresh} return i < ${rounds} and i + 1 or nil end, nil, 0 end for _ in all() do end`,
  "suspended coroutines": `local t = {} ${repeated(`t[i] = coroutine.wrap(function(s) coroutine.yield() end) t[i](${fresh})`)}`,
  "the 100th variable": `local ${Array.from({ length: 99 }, (_, i) => `a${i}`)} local t = {} ${repeated(`t[i] = ${fresh}`)}`,
  "the arguments table": repeated(`ARGV[i] = ${fresh}`),
};

for (const [holder, script] of Object.entries(holders))
  test(`strings in ${holder} count`, () => assert.match(run(`local shared = ${big} ${script}`), outOfMemory));
