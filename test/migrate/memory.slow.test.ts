import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { applyEdit } from "../../src/migrate/redis/atomic-edit.ts";
import { RedisNodes } from "../../src/migrate/redis/redis-nodes.ts";
import { startKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { Following, Store } from "./following.ts";
import { importFrom } from "./source-keys.ts";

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

test("an import deletes its staging key after OOM and after Ctrl-C", redis, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--dir", folder.path);
  await using destination = await startRedis();
  using from = new Store(source);
  using to = new Store(destination);
  await fillLarge(from, "'RPUSH', 'large', text");
  await from.call("SAVE");
  await fillLarge(to, "'LPUSH', 'large', text");
  await limitMemory(to);
  const file = join(folder.path, "dump.rdb");
  for (const name of [file, `redis://${from.address}`]) {
    const { code, stderr } = await importFrom(name, destination.port);
    assert.match(stderr, /OOM .*needs room for both its old and its new value/);
    assert.deepEqual([code, String(await to.call("KEYS *"))], [1, "large"]);
  }

  // The pause holds the script that creates the staging key until the import has been interrupted.
  await to.run("CONFIG SET maxmemory 0", "CLIENT PAUSE 60000 WRITE");
  const running = startKvorum(["import", `redis://${from.address}`, "-c", to.address]);
  await using _stop = { [Symbol.asyncDispose]: () => running.kill() };
  await until(async () => String(await to.call("CLIENT LIST")).includes("cmd=eval "));
  await to.call("CONFIG RESETSTAT");
  running.process.kill("SIGINT");
  await until(async () => String(await from.call("INFO clients")).includes("connected_clients:1\r"));
  await to.call("CLIENT UNPAUSE");
  assert.match((await running.ended).stderr, /interrupted/);
  assert.match(String(await to.call("INFO commandstats")), /cmdstat_del:/);
  assert.equal(String(await to.call("KEYS *")), "large");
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
