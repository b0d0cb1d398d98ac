import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Cluster } from "../support/cluster.ts";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { Following, Store } from "./following.ts";
import { startCluster } from "./redis-cluster.ts";

const remedy = /start the members with --redis-mode standalone/;

function importInto(cluster: Cluster, source: string, ...options: readonly string[]): Promise<Ending> {
  return runKvorum(["import", source, "-c", `${cluster.hostOf("n1")}:6379`, ...options]);
}

test("an import warns only if a single server's data goes to members in cluster mode", redis, async () => {
  using folder = new TemporaryFolder();
  await using server = await startRedis("--dir", folder.path);
  using single = new Store(server);
  await single.run("SET greeting hello", "SAVE");
  const url = `redis://${single.address}`;
  const aof = join(folder.path, "a.aof");
  writeFileSync(aof, encodeRequest(["SET", "greeting", "hello"]));
  await using cluster = await Cluster.start("n1", "n2");
  for (const source of [url, join(folder.path, "dump.rdb"), aof]) {
    const { code, stdout, stderr } = await importInto(cluster, source);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /^copied [^\n]*\n$/);
    assert.match(stderr, remedy);
  }
  const asJson = await importInto(cluster, url, "--json");
  assert.match(JSON.parse(asJson.stdout).notes[0], remedy);
  assert.equal(asJson.stderr, "");

  await using following = new Following(single, { address: `${cluster.hostOf("n1")}:6379` });
  await following.caughtUp(`warning: .*${remedy.source}`);
  await following.finishAndVerify();

  const [one, other] = await startCluster(redis.path);
  await using first = one;
  await using _second = other;
  const fromCluster = await importInto(cluster, `redis://127.0.0.1:${first.port}`);
  assert.deepEqual([fromCluster.code, fromCluster.stderr], [0, ""]);

  await using standalone = await Cluster.startWith(["--redis-mode", "standalone"], "n1", "n2");
  const { code, stderr } = await importInto(standalone, url);
  assert.deepEqual([code, stderr], [0, ""]);
});
