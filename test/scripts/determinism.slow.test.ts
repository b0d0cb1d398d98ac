import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { introducedIn } from "../../src/engine/version.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { clientWithTimeLimit, commandOf, EngineClient, newestClient } from "../support/engine/harness.ts";
import { caseFiles, readCases, type ScriptCase, wordsOf } from "./cases.ts";
import { list } from "./extremes.ts";

const library = (name: string, code: string) => `#!lua name=${name}\n${code}`;

test("a pattern that another script has used does not change a match", () => {
  const client = newestClient();
  client.run("EVAL_RO", "for word in string.gmatch('a', 'a') do end", 0);
  assert.equal(client.run("EVAL", "return string.match('xa', ARGV[1])", 0, "\0a"), "nil");
  assert.equal(client.run("EVAL", "return string.match('a', '^a')", 0), '"a"');
  assert.equal(client.run("EVAL", "return string.gmatch('a^a', '^a')()", 0), '"^a"');
});

test("a script takes the same steps whether or not its heap versions are compiled already", () => {
  const script =
    "local function f(n) if n > 0 then f(n - 1) end return math.pi + 1.5 end f(1000) return tostring(os.clock())";
  assert.equal(newestClient().run("EVAL", script, 0), newestClient().run("EVAL", script, 0));
});

test("scripts give the same replies on the heap as on the native stack", () => {
  const below = (calls: number, { script, ...rest }: ScriptCase) => {
    const descend =
      "local function descend(n) if n == 0 then return (body()) end return (descend(n - 1)) end";
    const wrapped = `local function body(...) ${script}\nend ${descend} return {pcall(descend, ${calls})}`;
    return newestClient()
      .run(...wordsOf({ ...rest, script: wrapped }))
      .replace(/script: \w{40}/, "");
  };
  const cases = ["language", "errors"].flatMap((name) =>
    readCases<ScriptCase>(caseFiles.find((file) => file.includes(name))!),
  );
  assert.deepEqual(
    cases.filter((each) => below(400, each) !== below(1, each)),
    [],
  );
});

test("variables beyond the registers of a function keep their values", () => {
  const locals = list(150, (i) => `local a${i} = tonumber('${i}')`, " ");
  const swap = `${list(150, (i) => `a${i}`)} = ${list(150, (i) => `a${149 - i} + 0`)}`;
  const chain = list(150, (i) => `a${i}`, " + ");
  const script = `${locals} ${swap} local x, y x, y = ${chain}, ${chain} + 1 for i, v in ipairs({5}) do a149 = v end return {a0, a149, x, y}`;
  assert.equal(newestClient().run("EVAL", script, 0), "[149, 5, 11175, 11176]");
});

for (const [how, code] of Object.entries({
  "a factory":
    "local function make() local n = 0 return function() n = n + 1 return n end end redis.register_function('count', make())",
  "a function that is called":
    "(function(register) local n = 0 register('count', function() n = n + 1 return n end) end)(redis.register_function)",
})) {
  test(`a function keeps no state from ${how}`, () => {
    const client = newestClient();
    assert.equal(client.run("FUNCTION", "LOAD", library("counter", code)), '"counter"');
    assert.deepEqual([client.run("FCALL", "count", 0), client.run("FCALL", "count", 0)], ["1", "1"]);
  });
}

test("libraries are listed in the same order after a snapshot is loaded", () => {
  const client = newestClient();
  for (const name of ["b", "a"])
    client.run("FUNCTION", "LOAD", library(name, `redis.register_function('${name}', function() end)`));
  const replies = () => [client.run("FUNCTION", "LIST"), client.run("FUNCTION", "DUMP")];
  const before = replies();
  client.engine.reloadTables();
  assert.deepEqual(replies(), before);
});

test("a NaN is packed with the same bytes wherever it came from", () => {
  const script =
    "return struct.pack('>d', (struct.unpack('>d', '\\127\\248\\0\\0\\0\\0\\0\\1'))) == struct.pack('>d', 0/0)";
  assert.equal(newestClient().run("EVAL", script, 0), "1");
});

test("a script that allocates too much is rolled back, and pcall cannot catch that", () => {
  const client = newestClient();
  const script = `redis.call('set', 'k', 'v') pcall(function() local t, s = nil, ('x'):rep(1e6) while true do t = {t, s .. ''} end end)`;
  assert.match(client.run("EVAL", script, 0), /^-TOO_LARGE the script uses more than 768 MiB/);
  assert.equal(client.run("EXISTS", "k"), "0");
});

test("a library whose descriptions are too long is refused", () => {
  const register = (i: number) =>
    `redis.register_function{function_name = 'f${i}', callback = f, description = long}`;
  const code = `local function f() end local long = ('x'):rep(8e6) ${list(100, register, " ")}`;
  assert.match(
    newestClient().run("FUNCTION", "LOAD", library("long", code)),
    /^-TOO_LARGE the names and descriptions/,
  );
});

test("loading libraries and compiling wrong scripts counts as work of a transaction", () => {
  const endless = ["FUNCTION", "LOAD", library("endless", "while true do end")];
  const wrong = ["EVAL", `${"local a ".repeat(100)}${"a = 1 ".repeat(20_000)} wrong`, "0"];
  for (const command of [endless, wrong]) {
    const { engine } = clientWithTimeLimit(100);
    const args = encodeArguments(command.map((word) => Buffer.from(word)));
    let executed = 1;
    const isDone = engine.executor.transaction(new ReplyWriter(), (step) => {
      while (executed < 100 && step(commandOf(command), args, 0)) executed++;
    });
    assert.ok(!isDone && executed < 30, `${executed} commands were executed`);
  }
});

test("old log entries keep the limits of their release", () => {
  const engine = new Engine([1, 2]);
  engine.raiseVersion(introducedIn.applications);
  const client = new EngineClient(engine);
  const depth = "local most local function f(n) most = n f(n + 1) end pcall(f, 1) return most";
  const chain = `local a return ${list(250, () => "a", " or ")} or 1`;
  assert.equal(newestClient().run("EVAL", chain, 0), "1");
  assert.match(client.run("EVAL", chain, 0), /chunk has too many syntax levels/);
  assert.equal(client.run("EVAL", depth, 0), "2063");
  const described =
    "redis.register_function{function_name = 'f', callback = function() end, description = ('a'):rep(4.5e6)}";
  assert.equal(client.run("FUNCTION", "LOAD", library("described", described)), '"described"');
  engine.raiseVersion(introducedIn.boundedScripts);
  assert.equal(client.run("EVAL", chain, 0), "1");
  assert.ok(Number(client.run("EVAL", depth, 0)) > 16_384);
});

test("the functions of math give the same bits as in earlier releases of kvorum", () => {
  const names = "acos asin atan cos cosh exp log log10 sin sinh sqrt tan tanh".replaceAll(/\w+/g, "math.$&,");
  const script = `local bits = {} for i = 1, 2000 do local x = (i * 0.6180339887) % 1 * (i % 3 == 0 and 40 or 1)
    for _, f in ipairs({${names} function(x) return x ^ (i / 77) end, function(x) return math.atan2(x, i / 500) end}) do
    bits[#bits + 1] = struct.pack('d', f(x)) end end return redis.sha1hex(table.concat(bits))`;
  assert.equal(newestClient().run("EVAL", script, 0), '"15d91c333fa295d2885e4a7e22dd11d0a05801ff"');
});

test("a script with too many operators is refused", () => {
  const sum = (terms: number): string => `local x = #KEYS + 1 return 0${"+x".repeat(terms)}`;
  assert.equal(newestClient().run("EVAL", sum(10_000), 0), "10000");
  // Its code would be just within the limit.
  assert.match(newestClient().run("EVAL", sum(600_000), 0), /script is too complex: split it/);
});

test("a script whose generated code is too long is refused, and that counts as work", () => {
  const names = Array.from({ length: 190 }, (_, i) => `a${i}`).join();
  // Each loop lists all variables and temporaries, and the first function makes their names long.
  const complex = `local function g() ${"do local a,a,a,a,a,a,a,a,a,a end ".repeat(10_000)} end
    local function f(${names}) ${names} = 1 g(${"g(),".repeat(64)}1) ${"repeat until''".repeat(275_000)} end`;
  assert.match(newestClient().run("EVAL", complex, 0), /script is too complex/);
  assert.match(clientWithTimeLimit(500).run("EVAL", complex, 0), /^-TOO_LARGE the script takes longer/);
});
