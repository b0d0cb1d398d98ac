import assert from "node:assert/strict";
import { appendFileSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { stagingNameOf } from "../../src/protocol/staging-name.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { Following, Store } from "./following.ts";
import { importFrom } from "./source-keys.ts";

test("imports omit the staging keys of a followed server, an RDB file and an AOF", redis, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--dir", folder.path);
  await using target = await LiveServer.start();
  using from = new Store(source);
  using to = new Store(target);
  const [list, stream] = ["list", "stream"].map((key) => stagingNameOf(key, "0123456789abcdef"));
  const keys = async (): Promise<string> => ((await to.call("KEYS *")) as Buffer[]).map(String).sort().join();
  await from.call("SET k v");
  await using following = new Following(from, to);
  await following.caughtUp();
  await from.run(`RPUSH ${list} a`, `XADD ${stream} 1 f v`, "SAVE");
  await following.finishAndVerify();
  assert.equal(await keys(), "k");

  const [rdb, aof] = [join(folder.path, "dump.rdb"), join(folder.path, "appendonly.aof")];
  await to.call("FLUSHALL");
  assert.deepEqual([(await importFrom(rdb, target.port)).stderr, await keys()], ["", "k"]);
  assert.equal((await importFrom(rdb, target.port, "--verify")).code, 0);

  copyFileSync(rdb, aof);
  appendFileSync(aof, encodeRequest(["RENAME", list!, "list"]));
  assert.deepEqual([(await importFrom(aof, target.port)).stderr, await keys()], ["", "k,list"]);
});
