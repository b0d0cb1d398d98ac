import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/engine/version.ts";
import { EngineClient } from "../support/engine/harness.ts";

const notAllowed = '"ERR This Redis command is not allowed from script"';
const wrongArity = '"ERR Wrong number of args calling Redis command from script"';
const inherits = "setmetatable({7}, {__index = {1, 2, 3}})";

/** Scripts, each with its result before engine version 8 and its result in Redis. */
const scripts: readonly (readonly [script: string, before: string, inRedis: string])[] = [
  ["return tostring(0^0.3)", '"1"', '"0"'],
  ["return tostring(math.pow(0, -0.3))", '"1"', '"inf"'],
  ["return tostring(2^-1074)", '"0"', '"4.9406564584125e-324"'],
  ["return tostring(tonumber('-0')^-3)", '"inf"', '"-inf"'],
  ["return tostring((-1/0)^0.5 == 1/0)", '"false"', '"true"'],
  [
    "return cmsgpack.unpack(cmsgpack.pack({[1] = 1, [2] = 2, [3] = 3, [4] = 4}))",
    "[1, 2, 4, 3]",
    "[1, 2, 3, 4]",
  ],
  [`local n = 0 for _ in ipairs(${inherits}) do n = n + 1 end return n`, "3", "1"],
  [`local n = 0 table.foreachi(${inherits}, function() n = n + 1 end) return n`, "3", "1"],
  ["local n = 0 table.foreachi({1, nil, 3}, function() n = n + 1 end) return n", "1", "3"],
  ["return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}", '["7.0.15", 458767]', '["8.4.0", 525312]'],
  [
    "return redis.pcall('client', 'capa', 'redirect').err",
    '"ERR Unknown Redis command called from script"',
    notAllowed,
  ],
  ["return redis.pcall('backup', 'begin', 'stale').err", wrongArity, notAllowed],
  ["return redis.pcall('kvorum', 'join', 'a').err", wrongArity, notAllowed],
  [
    "local info = redis.pcall('info', 'server') return info.err or string.match(info, 'redis_version:(%S+)')",
    notAllowed,
    '"8.4.0"',
  ],
];

for (const [script, before, inRedis] of scripts)
  test(`only engine version 8 corrects the result of: ${script}`, () => {
    const client = new EngineClient();
    client.engine.raiseVersion(introducedIn.boundedScripts - 1);
    assert.equal(client.run("EVAL", script, 0), before);
    client.engine.raiseVersion(introducedIn.boundedScripts);
    assert.equal(client.run("EVAL", script, 0), inRedis);
  });

test("a function that was loaded before an upgrade sees the Redis version of the running entry", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.applications);
  const code =
    "local v = redis.REDIS_VERSION redis.register_function('f', function() return {v, redis.REDIS_VERSION} end)";
  client.run("FUNCTION", "LOAD", `#!lua name=lib\n${code}`);
  assert.equal(client.run("FCALL", "f", 0), '["7.0.15", "7.0.15"]');
  client.engine.raiseVersion(introducedIn.redis8Arguments);
  assert.equal(client.run("FCALL", "f", 0), '["8.4.0", "8.4.0"]');
});

test("a script gets an error for the sections of INFO that differ between members", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.boundedScripts);
  assert.match(client.run("EVAL", "return redis.call('info', 'memory')", 0), /only the server section/);
  assert.match(client.run("EVAL", "return redis.call('info')", 0), /redis_version:8\.4\.0/);
});
