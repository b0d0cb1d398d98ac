import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { requireRight } from "../support/programs.ts";
import { redis, startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { until } from "../support/until.ts";
import { Following, Load, Store } from "./following.ts";
import { startCluster } from "./redis-cluster.ts";

const programs = {
  "Redis 7.0": redis.path,
  "Redis 8.8": process.env.KVORUM_TESTS_REDIS_8 ?? "",
  "Valkey 9": process.env.KVORUM_TESTS_VALKEY_9 ?? "",
};
const passwordHash = createHash("sha256").update("secret").digest("hex");
const library = (name: string): string =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`;

/** Writes a hash and a stream that are read in pages. */
async function writeLargeValues(store: Store): Promise<void> {
  const value = "x".repeat(50_000);
  for (let i = 0; i < 30; i++)
    await store.run(`HSET large-hash ${i} ${value}`, `XADD large-stream * f ${value}`);
}

for (const [name, program] of Object.entries(programs)) {
  const hasFieldTtls = program !== redis.path;
  const installed = requireRight(
    existsSync(program),
    `follow ${name} unless it is installed: see KVORUM_TESTS_REDIS_8 and KVORUM_TESTS_VALKEY_9`,
    "the other servers are tested",
  );

  test(`a standalone ${name} is followed into kvorum and back`, installed, async () => {
    await using server = await startRedisFrom(program);
    await using node = await LiveServer.start();
    using theirs = new Store(server);
    using ours = new Store(node);
    await theirs.call("SET first 1");
    for (const [from, to, group] of [
      [theirs, ours, "a"],
      [ours, theirs, "b"],
    ] as const) {
      await to.call("SET stale 1", 9);
      await writeLargeValues(from);
      if (hasFieldTtls) await from.call("HEXPIRE large-hash 9000 FIELDS 1 7");
      await using following = new Following(from, to);
      await following.caughtUp();
      const load = new Load(from, { databases: [0, 3, 15], hasFieldTtls });
      await load.progress();
      await load.stop();
      await from.run(
        `XGROUP CREATE large-stream ${group} 0`,
        `XREADGROUP GROUP ${group} c COUNT 2 STREAMS large-stream >`,
        `XGROUP CREATE empty-${group} g 0 MKSTREAM`,
      );
      await following.finishAndVerify();
    }
  });

  test(`a consumer that only a blocked read has created in ${name} is copied`, installed, async () => {
    await using server = await startRedisFrom(program);
    await using node = await LiveServer.start();
    using theirs = new Store(server);
    using consumer = new Store(server);
    await theirs.call("XGROUP CREATE s g $ MKSTREAM");
    await using following = new Following(theirs, new Store(node));
    await following.caughtUp();
    consumer.call("XREADGROUP GROUP g idle BLOCK 0 STREAMS s >").catch(() => {});
    await until(async () => String(await theirs.call("INFO clients")).includes("blocked_clients:1"), 20);
    consumer.nodes.close("the application has stopped");
    await following.finishAndVerify();
  });

  test(`a cluster of ${name} is followed into shards and back, while slots move`, installed, async () => {
    const nodes = await startCluster(program);
    await using first = nodes[0];
    await using second = nodes[1];
    const args = ["--redirect", name === "Valkey 9" ? "moved" : "forward"];
    await using shards = await ShardedProcesses.start({ machines: 1, shards: 2, args });
    using theirs = new Store(first);
    using other = new Store(second);
    using ours = new Store(shards.addressOf("n1.1"));
    await theirs.call("SET b moves");
    await using forward = new Following(theirs, ours);
    let load = new Load(theirs, { hasFieldTtls });
    await forward.caughtUp();
    await moveKey("b", theirs, other);
    await forward.caughtUp("slots of the source have moved");
    await load.progress();
    await load.stop();
    await forward.finishAndVerify();

    await using back = new Following(ours, theirs);
    load = new Load(ours, { hasFieldTtls });
    await back.caughtUp();
    await moveKey("b", other, theirs);
    await ours.run(
      "SET b changed",
      `ACL SETUSER app on #${passwordHash} ~* +set +del +incr +@read +@connection -@dangerous`,
    );
    await ours.nodes.askAll(0, ["FUNCTION", "LOAD", "REPLACE", library("one")]);
    if (!hasFieldTtls) await shards.split();
    await load.progress();
    await load.stop();
    await back.finishAndVerify();
    assert.equal(await other.call("FCALL one 1 a"), 1);
    for (const store of [theirs, other]) await store.nodes.askOrThrow(0, ["AUTH", "app", "secret"]);
  });
}

/** Moves the slot of a key between two nodes of a Redis Cluster. */
async function moveKey(key: string, from: Store, to: Store): Promise<void> {
  const call = async (node: Store, line: string): Promise<string> =>
    String(await node.nodes.askOrThrow(0, line.split(" ")));
  const slot = await call(from, `CLUSTER KEYSLOT ${key}`);
  const id = await call(to, "CLUSTER MYID");
  await call(to, `CLUSTER SETSLOT ${slot} IMPORTING ${await call(from, "CLUSTER MYID")}`);
  await call(from, `CLUSTER SETSLOT ${slot} MIGRATING ${id}`);
  await call(from, `MIGRATE ${to.address.replace(":", " ")} ${key} 0 5000`);
  for (const node of [to, from]) await call(node, `CLUSTER SETSLOT ${slot} NODE ${id}`);
}
