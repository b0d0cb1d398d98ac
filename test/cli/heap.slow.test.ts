import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, infoNumber } from "../../bench/peers/ask.ts";
import { startKvorum } from "../support/command-line.ts";

const heapMiB = 48;
const script = `
for i = 1, 1000 do
  local id, value = ARGV[1] .. ':' .. i, string.rep('x', 400) .. i
  redis.call('SET', 'string' .. id, value, 'EX', 3600)
  redis.call('HSET', 'hash' .. id, 'field', value)
  redis.call('RPUSH', 'list' .. id, value)
  redis.call('SADD', 'set' .. id, value)
  redis.call('ZADD', 'zset' .. id, i, value)
  redis.call('XADD', 'stream' .. id, '*', 'field', value)
  redis.call('JSON.SET', 'json' .. id, '$', '["' .. value .. '"]')
end`;

test("data of all types fills a maxmemory that is many times the JavaScript heap", async () => {
  await using node = startKvorum(["start", "--memory", "--listen", "127.0.0.1:0", "--maxmemory", "512mb"], {
    nodeOptions: [`--max-old-space-size=${heapMiB}`],
  });
  const serving = /serves on \S+:(\d+) /;
  const port = Number(serving.exec(await node.sees(serving))![1]);
  await assert.rejects(async () => {
    for (let round = 0; round < 500; round++) await ask(port, "EVAL", script, "0", String(round));
  }, /OOM/);
  assert.ok((await infoNumber(port, "used_memory_dataset"))! > 8 * heapMiB * 2 ** 20);
});
