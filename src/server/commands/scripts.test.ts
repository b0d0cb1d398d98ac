import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { converse, testBesideRedis } from "../../../test/support/server-harness.ts";

const setKey = "return redis.call('set', 'k', 'v')";

testBesideRedis({
  "corners of scripts": [
    `eval "return select('#', unpack({}, 1, 7997))" 0`,
    `eval "return select('#', unpack({}, 1, 7998))" 0`,
    `eval "local t = {} for i = 1, 7999 do t[i] = i end return select('#', unpack(t))" 0`,
    "sadd letters b c a",
    `eval "return redis.call('sort', 'letters', 'by', 'nosort')" 0`,
    "function flush sync now",
    "del letters",
  ],
  "scripts over maxmemory": [
    `function load replace "#!lua name=l\nredis.register_function('f', function() ${setKey} end)"`,
    "set k old",
    "config set maxmemory 1",
    `eval "${setKey}" 0`,
    `eval "#!lua\nreturn 1" 0`,
    "fcall f 0",
    `eval "return redis.call('get', 'k')" 0`,
    `eval "#!lua flags=no-writes\nreturn 1" 0`,
    `eval "redis.call('del', 'k') ${setKey}" 0`,
    `eval "#!lua flags=allow-oom\n${setKey}" 0`,
    "config set maxmemory 0",
    "fcall f 0",
    "del k",
  ],
});

test("a numbered script is refused over maxmemory, too", async () => {
  await using server = await LiveServer.start({});
  const [, id] = /^:(\d+)/.exec(await converse(server.port, ["session open 60000", "set k old"]))!;
  const replies = await converse(server.port, [
    "config set maxmemory 1",
    `session id ${id} 1 1 eval "${setKey}" 0`,
  ]);
  assert.match(replies, /-OOM command not allowed/);
});
