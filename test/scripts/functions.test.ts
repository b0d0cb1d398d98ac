import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { introducedIn } from "../../src/engine/version.ts";
import { clientWithTimeLimit, EngineClient, newestClient } from "../support/engine/harness.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { lowerLimits } from "../support/with-limits.ts";

const library = `#!lua name=counting
local calls = 0
local function add(by) calls = calls + by return calls end
redis.register_function('count', function(keys, args) return add(1) end)
redis.register_function{function_name='read', description='reads a key', flags={'no-writes'},
  callback=function(keys) return redis.call('get', keys[1]) end}`;

test("library variables are reset for each call, so that all members count the same", () => {
  const client = newestClient();
  client.run("FUNCTION", "LOAD", library);
  assert.equal(client.run("FCALL", "count", 0), "1");
  assert.equal(client.run("FCALL", "count", 0), "1");
});

test("a function that never ends is stopped and leaves nothing behind", () => {
  using _ = lowerLimits({ libraryLoadWorkMax: 10_000_000 });
  const client = clientWithTimeLimit(10);
  const body = "redis.call('set', 'k', 1) while true do end";
  client.run("FUNCTION", "LOAD", `#!lua name=x\nredis.register_function('f', function() ${body} end)`);
  assert.match(client.run("FCALL", "f", 0), /^-TOO_LARGE the script takes longer/);
  assert.equal(client.run("EXISTS", "k"), "0");
  const endless = client.run("FUNCTION", "LOAD", "#!lua name=y\nwhile true do end");
  assert.match(endless, /^-ERR Error registering functions: .*timeout/);
});

test("FUNCTION RESTORE adds all libraries of a payload or none", () => {
  const client = newestClient();
  const other = "#!lua name=other\nredis.register_function('more', function() return 1 end)";
  client.run("FUNCTION", "LOAD", library);
  client.run("FUNCTION", "LOAD", other);
  const payload = client.reply("FUNCTION", "DUMP") as Buffer;
  assert.equal(client.run("FUNCTION", "RESTORE", payload), "-ERR Library counting already exists");
  client.run("FUNCTION", "FLUSH");
  assert.equal(client.run("FUNCTION", "RESTORE", payload), "OK");
  assert.equal(client.run("FCALL", "more", 0), "1");
  // A function of another library conflicts with the second one.
  client.run("FUNCTION", "FLUSH");
  client.run("FUNCTION", "LOAD", other.replace("name=other", "name=third"));
  assert.equal(client.run("FUNCTION", "RESTORE", payload, "REPLACE"), "-ERR Function more already exists");
  assert.equal(client.run("FCALL", "count", 0), "-ERR Function not found");
  assert.equal(client.run("FUNCTION", "RESTORE", payload, "FLUSH"), "OK");
  assert.equal(client.run("FCALL", "count", 0), "1");
});

test("from engine version 8, FUNCTION RESTORE does not count replaced libraries towards the size limit", () => {
  using _ = lowerLimits({ scriptsBytesMax: 2 ** 20 });
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.boundedLibraries - 1);
  const load = (name: string): void => {
    const code = `#!lua name=${name}\nredis.register_function('${name}', function() end) --`;
    assert.equal(
      client.run("FUNCTION", "LOAD", code.padEnd(client.engine.limits.scriptBytesMax, "x")),
      `"${name}"`,
    );
  };
  load("first");
  const payload = client.reply("FUNCTION", "DUMP") as Buffer;
  for (let i = 1; i < limits.scriptsBytesMax / client.engine.limits.scriptBytesMax; i++) load(`other${i}`);
  assert.match(client.run("FUNCTION", "RESTORE", payload, "REPLACE"), /^-TOO_LARGE all libraries/);
  client.engine.raiseVersion(introducedIn.boundedLibraries);
  assert.equal(client.run("FUNCTION", "RESTORE", payload, "REPLACE"), "OK");
});

test("libraries round-trip through a real Redis", redis, async () => {
  await using server = await startRedis();
  using other = await RawClient.connectForBytes(server.port);
  const client = newestClient();
  client.run("FUNCTION", "LOAD", library);
  assert.equal(await other.call("FUNCTION", "RESTORE", client.reply("FUNCTION", "DUMP") as Buffer), "OK");
  await other.call("SET", "k", "v");
  assert.deepEqual(await other.call("FCALL_RO", "read", "1", "k"), Buffer.from("v"));
  const payload = (await other.call("FUNCTION", "DUMP")) as Buffer;
  client.run("FUNCTION", "FLUSH");
  assert.equal(client.run("FUNCTION", "RESTORE", payload), "OK");
  assert.match(client.run("FUNCTION", "LIST"), /"description", "reads a key", "flags", \[no-writes\]/);
});
