import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { reloadFault } from "../../src/engine/snapshot/reload.ts";
import { introducedIn } from "../../src/engine/version.ts";
import { clientWithTimeLimit, EngineClient, newestClient } from "../support/engine/harness.ts";
import { withLimits } from "../support/with-limits.ts";

/** Counts as about a millisecond for each thousand of its argument, and takes far less. */
const busy = "for i = 1, ARGV[1] do string.rep('a', 2000) end return 1";

/** Counts as the given number of milliseconds under any engine version, and takes far less. */
const counted = (ms: number): string[] => ["EVAL", `for i = 1, ${ms} do ${idle} end return 1`, "0"];
const idle = `for j = 1, 1000 do if i == 0 then ${"i = i ".repeat(247)} end end`;

/** Returns a client of an engine at the version of release 0.1.0. */
function legacyClient(ms?: number): EngineClient {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.applications);
  if (ms !== undefined) client.run("KVORUM", "SCRIPTTIME", ms);
  return client;
}

test("a script may take five seconds by default, and up to a minute if configured", () => {
  const client = newestClient();
  assert.equal(client.run(...counted(4_900)), "1");
  assert.match(
    client.run(...counted(5_100)),
    /^-TOO_LARGE .* 5000 ms \(busy-reply-threshold\).* up to 60000$/,
  );
  client.run("KVORUM", "SCRIPTTIME", 0);
  assert.equal(client.engine.scriptTime.limitMs, 60_000);
  assert.equal(client.run(...counted(5_100)), "1");
});

test("the scripts and other commands of a transaction share one budget", () => {
  const client = clientWithTimeLimit(50);
  client.run("SETRANGE", "long", 8_000_000, "x");
  const copies = Array.from({ length: 4 }, () => ["COPY", "long", "copy", "REPLACE"]);
  assert.deepEqual(client.transaction(...copies), ["1", "1", "1", "1"]);
  assert.deepEqual(client.transaction(counted(30)), ["1"]);
  client.transaction(["SET", "k", 1], counted(30), ...copies);
  assert.match(client.engine.budget.error, /^TOO_LARGE the transaction takes longer than 50 ms/);
  assert.equal(client.run("EXISTS", "k"), "0");
});

test("each abort reduces the limit of the calls that are already in the log, but not of later ones", () => {
  const client = clientWithTimeLimit(320);
  const limitOfEndless = () => /longer than (\d+) ms/.exec(client.run(...counted(1e9)))![1];
  assert.deepEqual([limitOfEndless(), limitOfEndless()], ["320", "80"]);
  assert.equal(reloadFault(client.engine), "");
  client.engine.reloadTables();
  assert.deepEqual(Array.from({ length: 4 }, limitOfEndless), ["20", "5", "2", "2"]);
  assert.equal(client.run(...counted(1)), "1");
  client.now += 32;
  assert.equal(client.run(...counted(300)), "1");
});

test("an upgrade keeps a lowered limit, and replaces the old default and maximum with the new default", () => {
  for (const [before, after] of [
    [undefined, 5_000],
    [5_000, 5_000],
    [30, 30],
  ]) {
    const client = legacyClient(before);
    assert.match(client.run(...counted(160)), /^-TOO_LARGE/);
    client.engine.raiseVersion(introducedIn.sharedTimeLimit);
    assert.equal(client.engine.scriptTime.limitMs, after);
    assert.equal(client.run(...counted(25)), "1");
  }
});

for (const write of ["'set', i, 1", "'publish', 'news', i", "'setrange', i, 300000, 'x'"])
  test(`what a script holds for a rollback is limited, whatever its time limit: ${write}`, () => {
    const client = newestClient();
    const reply = withLimits({ transactionWriteWorkMax: 2_000_000 }, () =>
      client.run("EVAL", `for i = 1, 2000 do redis.pcall(${write}) end`, 0),
    );
    assert.match(reply, /^-TOO_LARGE .* more than can be held for a rollback/);
    assert.equal(client.run("DBSIZE"), "0");
  });

test("in old log entries, scripts have their own budget, which those of one transaction share", () => {
  const client = legacyClient();
  assert.equal(client.run("EVAL", busy, 0, 80_000), "1");
  const half = ["EVAL", busy, 0, 40_000];
  assert.deepEqual(client.transaction(half, ["SET", "k", 1], half), ["1", "OK", "1"]);
  assert.match(client.transaction(["SET", "k", 2], half, half, half).at(-1)!, /^-TOO_LARGE .* 100 ms/);
  assert.equal(client.run("GET", "k"), '"1"');
  // The last script of that transaction was not to blame.
  assert.equal(client.run(...half), "1");
});

test("in old log entries, a script that was stopped gets a small budget for a while, even after a reload", () => {
  const client = legacyClient(30);
  assert.match(client.run("EVAL", busy, 0, 40_000), /longer than 30 ms \(busy-reply-threshold\)/);
  assert.equal(reloadFault(client.engine), "");
  client.engine.reloadTables();
  assert.match(client.run("EVAL", busy, 0, 20_000), /longer than 2 ms.*busy-reply-threshold/);
  assert.equal(client.run("EVAL", busy, 0, 1_000), "1");
  assert.equal(client.run("EVAL", `${busy} -- another one`, 0, 20_000), "1");
  client.now += 10_000;
  assert.equal(client.run("EVAL", busy, 0, 20_000), "1");
  assert.match(client.run("EVAL", busy, 0, 40_000), /longer than 30 ms/);
  // After the second stop, the penalty lasts twice as long.
  client.engine.reloadTables();
  client.now += 10_000;
  assert.match(client.run("EVAL", busy, 0, 20_000), /longer than 2 ms/);
  client.now += 10_000;
  assert.equal(client.run("EVAL", busy, 0, 20_000), "1");
  client.run("KVORUM", "SCRIPTTIME", 50);
  assert.equal(client.run("EVAL", busy, 0, 40_000), "1");
});

test("one run of a script logs a bounded number of lines, and none for an entry that is repeated", () => {
  const client = clientWithTimeLimit(5);
  const lines: string[] = [];
  client.engine.onScriptLog = (_level, line) => void lines.push(line);
  assert.match(client.run("EVAL", "while true do redis.log(redis.LOG_WARNING, 'x') end", 0), /^-TOO_LARGE/);
  assert.equal(lines.length, limits.scriptLogLinesMax + 1);
  assert.match(lines.at(-1)!, /left out/);
  client.engine.changes.isRepeated = true;
  client.run("EVAL", "redis.log(redis.LOG_WARNING, 'x')", 0);
  assert.equal(lines.length, limits.scriptLogLinesMax + 1);
});

test("a function takes the same steps at a member that calls it for the first time", () => {
  const client = newestClient();
  const code = "#!lua name=l\nredis.register_function('f', function() return tostring(os.clock()) end)";
  client.run("FUNCTION", "LOAD", code);
  const steps = client.run("FCALL", "f", 0);
  client.engine.reloadTables();
  assert.equal(client.run("FCALL", "f", 0), steps);
});

const long = "local s = string.rep('aB', 10000)";
const chain = (event: string): string =>
  `local t = {} for i = 1, 90 do t = setmetatable({}, {${event} = t}) end`;
/**
 * The setup, the counted operation, and the minimum steps that it takes, which are a fraction of its measured
 * nanoseconds.
 */
const work: readonly (readonly [string, string, number])[] = [
  ["", "redis.log(redis.LOG_DEBUG, 'x')", 2_000],
  ["local function f() return 1 + f() end", "pcall(f)", 1_000_000],
  [
    `${long} local t = {} for i = 100, 199 do t[s .. i .. 'xx'] = 1 end s = s .. '200xx'`,
    "local x = t[s]",
    2_000,
  ],
  ["", "string.format('%.99f', 1e300)", 3_000],
  ["local t = {}", "for i = 1, 1000 do t[i + 0.5] = i end", 300_000],
  ["", "coroutine.wrap(function() coroutine.yield() end)()", 2_000],
  ["local s = string.rep('%%', 1000)", "string.format(s)", 100_000],
  ["local s = string.rep('\\n', 1000)", "string.format('%q', s)", 50_000],
  [`${long} .. '\\200'`, "s:upper()", 1_000_000],
  ["local s = string.rep('%%', 1000)", "string.gsub('a', 'a', s)", 100_000],
  ["local t = {} for i = 1, 5000 do t[i] = i end for i = 1, 4999 do t[i] = nil end", "next(t)", 10_000],
  [chain("__index"), "local x = t.a", 3_000],
  [chain("__newindex"), "t.a = nil", 3_000],
  ["local s = string.rep(' ', 20000) .. '1'", "cjson.decode(s)", 40_000],
];
for (const [before, counted, least] of work)
  test(`steps are counted for ${counted}`, () => {
    const script = `${before} local from = os.clock() do ${counted} end return (os.clock() - from) * 1e9`;
    const steps = newestClient().run("EVAL", script, 0);
    assert.ok(Number(steps) >= least, steps);
  });

test("long texts in the reply of a script count as its work", () => {
  const script = "local s, t = string.rep('a', 100000), {} for i = 1, 100 do t[i] = s end return t";
  assert.match(clientWithTimeLimit(5).run("EVAL", script, 0).slice(0, 20), /^-TOO_LARGE/);
});

test("a transaction pays again for scripts that cannot all be cached, and for each tiny one", () => {
  const { budget } = newestClient().engine;
  const stepsOfRound = (scripts: number, bytes: number): number => {
    let steps = 0;
    for (let i = 0; i < scripts; i++) steps += budget.stepsToCompile(`script ${i}`, bytes, 0);
    return steps;
  };
  for (const [scripts, bytes, isPaid] of [
    [2, 2_000_000, false],
    [2, 4_000_000, true],
    [500, 10, false],
    [3_000, 10, true],
  ] as const) {
    budget.begin(0, false);
    stepsOfRound(scripts, bytes);
    const steps = stepsOfRound(scripts, bytes);
    assert.ok(isPaid ? steps >= scripts * 100_000 : steps === 0, `${scripts} of ${bytes} bytes: ${steps}`);
  }
});
