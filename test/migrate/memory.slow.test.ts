import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdit } from "../../src/migrate/redis/atomic-edit.ts";
import { RedisNodes } from "../../src/migrate/redis/redis-nodes.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { Following, Store } from "./following.ts";

/** Adds 6 MB to the key `large`. In `command`, `i` is a counter and `text` is a value. */
function fillLarge(store: Store, command: string): Promise<unknown> {
  const script = `for i = 1, 6000 do local text = string.rep(redis.sha1hex(i), 25) redis.call(${command}) end`;
  return store.nodes.askOrThrow(0, ["EVAL", script, 0]);
}

/** Sets `maxmemory` so that half of the large key fits into the free memory. */
async function limitMemory(store: Store): Promise<void> {
  const used = Number(/used_memory:(\d+)/.exec(String(await store.call("INFO memory")))![1]);
  await store.call(`CONFIG SET maxmemory ${used + 3_000_000}`);
}

test("--follow changes a large hash without room for a copy of it", redis, async () => {
  await using source = await startRedis();
  await using destination = await startRedis();
  using from = new Store(source);
  using to = new Store(destination);
  await fillLarge(from, "'HSET', 'large', i, text");
  await using following = new Following(from, to);
  await following.caughtUp();
  await limitMemory(to);
  await from.call("HSET large new 1");
  await following.finishAndVerify();
  assert.doesNotMatch(String(await to.call("INFO commandstats")), /cmdstat_copy/);
});

test("Redis executes no command of an edit if one is denied or unknown", redis, async () => {
  await using server = await startRedis();
  using store = new Store(server);
  await store.run("SADD k old", "ACL SETUSER app on >pw ~* +@all -srem");
  const app = new RedisNodes(store.address, { username: "app", password: "pw" });
  using _close = { [Symbol.dispose]: () => app.close("the test is over") };
  for (const last of ["SREM", "UNKNOWN"]) {
    const edit = ["SADD", last].map((name) => [name, "k", "new"]);
    assert.equal(await applyEdit((words) => app.link(0).ask(words), Buffer.from("k"), -1, edit), false);
    assert.equal(await store.call("SCARD k"), 1);
  }
});
