import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { clusterClientPortsRecord } from "../../src/engine/state/shard/shard-state.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { call } from "../../src/replica/caller.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { callAt } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const [low] = keysInSlots(0, 4_000) as [string];
const [high, other, last] = keysInSlots(13_000, 16_383, 3) as [string, string, string];

function libraryOf(name: string, result: number): string {
  return `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`;
}

function askAll(cluster: ShardedCluster, ...words: string[]): Promise<Reply[]> {
  return Promise.all([...cluster.nodes.keys()].map((id) => callAt(cluster, id, ...words)));
}

function untilAll(cluster: ShardedCluster, command: string, wanted: Reply): Promise<void> {
  const isWanted = (reply: Reply): boolean => isDeepStrictEqual(reply, wanted);
  return until(async () => (await askAll(cluster, ...command.split(" "))).every(isWanted), 50);
}

async function connect(cluster: ShardedCluster, id: string, ...commands: string[]): Promise<RawClient> {
  const client = await cluster.client(id);
  await client.pipeline(commands.map((command) => command.split(" ")));
  return client;
}

describe("settings and functions", { concurrency: true }, () => {
  test("CONFIG SET at any member reaches all shards, also if shard 0 or another was down", async () => {
    await using cluster = await ShardedCluster.start(1);
    await cluster.split(await cluster.split());
    for (const [at, id] of [...cluster.nodes.keys()].entries()) {
      const setting = ["maxmemory", `${at + 1}000000000`];
      assert.equal(await callAt(cluster, id, "CONFIG", "SET", ...setting), "OK");
      assert.deepEqual(await askAll(cluster, "CONFIG", "GET", "maxmemory"), [setting, setting, setting]);
      const time = ["busy-reply-threshold", `${at + 1}000`];
      assert.equal(await callAt(cluster, id, "CONFIG", "SET", ...time), "OK");
      assert.deepEqual(await askAll(cluster, "CONFIG", "GET", time[0]!), [time, time, time]);
    }
    await Promise.all([cluster.kill("n1"), cluster.kill("n1.1")]);
    assert.equal(await callAt(cluster, "n1.2", "CONFIG", "SET", "maxmemory-policy", "allkeys-lru"), "OK");
    for (const id of ["n1", "n1.1"]) await (await cluster.startNode(id)).ready;
    await untilAll(cluster, "CONFIG GET maxmemory-policy", ["maxmemory-policy", "allkeys-lru"]);
  });

  test("a change of libraries in one shard is copied, and a cluster client can repeat it once", async () => {
    await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
    const change = (id: string, ...words: (string | Buffer)[]): Promise<Reply> =>
      callAt(cluster, id, "FUNCTION", ...words);
    await change("n1", "LOAD", libraryOf("restored", 1));
    using client = await cluster.client("n1");
    const dump = await client.callForBytes("FUNCTION", "DUMP");
    await change("n1", "FLUSH");
    for (const name of ["deleted", "replaced"]) await change("n1", "LOAD", libraryOf(name, 1));
    await cluster.split();
    await cluster.kill("n1.1");
    await change("n1", "DELETE", "deleted");
    await change("n1", "RESTORE", dump);
    await change("n1", "LOAD", "REPLACE", libraryOf("replaced", 2));
    await (await cluster.startNode("n1.1")).ready;
    await change("n1.1", "LOAD", "REPLACE", libraryOf("replaced", 3));
    await change("n1.1", "LOAD", libraryOf("added", 4));
    await untilAll(cluster, "FCALL added 0", 4);
    await untilAll(cluster, "FCALL replaced 0", 3);
    await untilAll(cluster, "FCALL restored 0", 1);
    await untilAll(cluster, "FCALL deleted 0", "-ERR Function not found");

    assert.match(String(await change("n1", "LOAD", libraryOf("added", 5))), /already exists/);
    const repeat = (): Promise<Reply[]> =>
      Promise.all([
        change("n1", "LOAD", libraryOf("added", 4)),
        change("n1.1", "DELETE", "deleted"),
        change("n1.1", "RESTORE", dump),
      ]);
    assert.deepEqual(await repeat(), ["added", "OK", "OK"]);
    for (const reply of await repeat()) assert.match(String(reply), /^-ERR Library/);
  });

  test("libraries without a change time are all kept, and two versions of one raise an alarm", async () => {
    await using cluster = await ShardedCluster.start(1);
    await cluster.split();
    for (const [at, { replica }] of [...cluster.nodes.values()].entries())
      for (const name of ["both", `only${at}`])
        await call(replica, ["KVORUM", "LIBRARY", name, -1, 0, libraryOf(name, at)]);
    const { difference } = await cluster.nodes.get("n1")!.shards!.ask(1, "reconcile");
    assert.match(String(difference), /'both'.* FUNCTION LOAD REPLACE/);
    for (const at of [0, 1]) assert.deepEqual(await askAll(cluster, "FCALL", `only${at}`, "0"), [at, at]);
    assert.deepEqual(await askAll(cluster, "FCALL", "both", "0"), [0, 1]);
    const hasAlarm = async (): Promise<boolean> =>
      String(await callAt(cluster, "n1.1", "KVORUM", "STATUS")).includes(
        "functions differ from those of shard 0",
      );
    await until(hasAlarm, 50);
    await callAt(cluster, "n1", "FUNCTION", "LOAD", "REPLACE", libraryOf("both", 1));
    await until(async () => !(await hasAlarm()), 50);
  });
});

/** Asserts that a subscriber at n1 gets each event of the keys that are written at `writerId` during `change` once. */
async function checkEvents(
  cluster: ShardedCluster,
  writerId: string,
  change: () => Promise<void>,
): Promise<void> {
  using subscriber = await connect(
    cluster,
    "n1",
    "SUBSCRIBE __keyevent@0__:expired",
    "SUBSCRIBE __keyevent@0__:set",
  );
  using writer = await cluster.client(writerId);
  const expected: string[] = [];
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) {
      const keys = Array.from({ length: 8 }, (_, at) => `k${expected.length + at}`);
      const replies = await writer.pipeline(keys.map((key, at) => ["SET", key, 1, "PX", 1 + 20 * at]));
      assert.deepEqual(new Set(replies), new Set(["OK"]));
      for (const key of keys)
        for (const event of ["set", "expired"]) expected.push(`message,__keyevent@0__:${event},${key}`);
    }
  })();
  try {
    await change();
    const { length } = expected;
    await until(() => expected.length > length + 200);
  } finally {
    isWriting = false;
  }
  await writing;
  assert.deepEqual((await subscriber.replies(expected.length)).map(String).sort(), expected.sort());
}

test("a subscriber gets each event once through a split and the loss of a member", async () => {
  await using cluster = await ShardedCluster.start(3, { "notify-keyspace-events": "Ex$" });
  await checkEvents(cluster, "n2", () => cluster.split().then(() => cluster.kill("n1.1")));
});

test("a subscriber gets each event once through merges, and caches are invalidated", async () => {
  await using cluster = await ShardedCluster.start(1, { "notify-keyspace-events": "Ex$" });
  const shards = cluster.nodes.get("n1")!.shards!;
  await checkEvents(cluster, "n1", async () => {
    await cluster.split(await cluster.split());
    for (const shard of [2, 1]) {
      using tracker = await connect(cluster, "n1", "HELLO 3", "CLIENT TRACKING ON", `GET {${high}}`);
      const plan = { ticket: 10 - shard, into: shard - 1 };
      await until(async () => (await shards.ask(shard, "merge", plan)).phase === "released", 20);
      assert.deepEqual(await tracker.reply(), ["invalidate", [`{${high}}`]]);
    }
  });
});

test("a subscriber gets the misses of another shard, and the expirations that follow its restart", async () => {
  await using cluster = await ShardedCluster.start(1, { "notify-keyspace-events": "Kx$m" });
  await cluster.split();
  await callAt(cluster, "n1", "SET", other, 1);
  using subscriber = await connect(cluster, "n1", "PSUBSCRIBE __keyspace@0__:*");
  const next = async (): Promise<string> =>
    ((await subscriber.reply()) as string[]).slice(2).join(" ").slice(15);
  await untilAll(cluster, "PUBSUB NUMPAT", 1);
  await callAt(cluster, "n1", "GET", high);
  assert.equal(await next(), `${high} keymiss`);
  await callAt(cluster, "n1", "SET", high, 1, "PX", 30);
  await cluster.kill("n1.1");
  await (await cluster.startNode("n1.1")).ready;
  assert.deepEqual([await next(), await next()], [`${high} set`, `${high} expired`]);
});

test("tracking covers the keys of another shard in every mode", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split();
  const track = (options: string, ...commands: string[]): Promise<RawClient> =>
    connect(cluster, "n1", "HELLO 3", `CLIENT TRACKING ${options}`, ...commands);
  const [readHigh, readOther, readLast] = [`GET ${high}`, `GET ${other}`, `GET ${last}`];
  using optIn = await track(
    "ON OPTIN",
    "CLIENT CACHING YES",
    readHigh,
    readOther,
    "CLIENT CACHING YES",
    readLast,
  );
  using optOut = await track("ON OPTOUT", readHigh, "CLIENT CACHING NO", readOther, readLast);
  using plain = await track("ON", `MGET ${low} ${high}`, "MULTI", readLast, "EXEC");
  using noLoop = await track("ON NOLOOP", readHigh, readOther, readLast);
  using broadcast = await track("ON BCAST NOLOOP", readHigh);
  using target = await connect(cluster, "n1", "HELLO 3");
  using _redirected = await track(`ON REDIRECT ${await target.call("CLIENT", "ID")}`, readHigh, readLast);
  const clients = [optIn, optOut, plain, noLoop, target];
  for (const client of [...clients, broadcast]) assert.equal(await client.call("PING"), "PONG");

  assert.equal(await noLoop.call("SET", other, 1), "OK");
  assert.deepEqual(await broadcast.reply(), ["invalidate", [other]]);
  for (const value of [1, 2]) assert.equal(await broadcast.call("SET", high, value), "OK");
  assert.deepEqual((await broadcast.pipeline([["MULTI"], ["INCR", high], ["EXEC"]]))[2], [3]);
  await callAt(cluster, "n1.1", "SET", last, 1);
  for (const client of clients) assert.deepEqual(await client.reply(), ["invalidate", [high]]);
  for (const client of [...clients, broadcast])
    assert.deepEqual(await client.reply(), ["invalidate", [last]]);

  // The reply to GET waits for that of the paused write, so the change overtakes it.
  await cluster.split(0);
  using racing = await track("ON", readLast);
  await callAt(cluster, "n1.2", "CLIENT", "PAUSE", 60_000, "WRITE");
  await callAt(cluster, "n1.1", "CONFIG", "RESETSTAT");
  const replies = racing.pipeline([
    ["SET", keysInSlots(5_000, 8_000)[0]!, 1],
    ["GET", high],
  ]);
  await until(async () => String(await callAt(cluster, "n1.1", "INFO", "stats")).includes("keyspace_hits:1"));
  await callAt(cluster, "n1.1", "SET", high, 4);
  await until(() => broadcast.take().some((reply) => isDeepStrictEqual(reply, ["invalidate", [high]])));
  await callAt(cluster, "n1.2", "CLIENT", "UNPAUSE");
  assert.deepEqual([...(await replies), await racing.reply()], ["OK", "3", ["invalidate", [high]]]);

  using retrying = await track("ON");
  const session = String(await retrying.call("SESSION", "OPEN", 60_000));
  await retrying.call("SESSION", "ID", session, 1, 1, "EVAL", "return redis.call('GET', KEYS[1])", 1, high);
  assert.deepEqual(
    await retrying.call("PING"),
    ["invalidate", [high]],
    "a numbered reply may be a stored one",
  );

  await cluster.kill("n1.1");
  assert.deepEqual(await racing.reply(), ["invalidate", [last]]);
});

test("FLUSHALL invalidates a cache once, unless the client reads between the flushes of two shards", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split();
  using client = await connect(cluster, "n1", "HELLO 3", "CLIENT TRACKING ON", `GET ${other}`);
  using broadcast = await connect(
    cluster,
    "n1",
    "HELLO 3",
    "CLIENT TRACKING ON BCAST PREFIX none",
    `GET ${other}`,
  );
  const everything = ["invalidate", null];
  const expectOne = async (): Promise<void> => {
    assert.deepEqual([await broadcast.reply(), await broadcast.call("PING")], [everything, "PONG"]);
    assert.deepEqual([await client.call("PING"), await client.reply()], [everything, "PONG"]);
  };
  for (const keys of [[low, high], [low, high], [high], [low], []]) {
    for (const key of keys) await callAt(cluster, "n1", "SET", key, 1);
    await callAt(cluster, "n1", "FLUSHALL");
    await expectOne();
  }
  await callAt(cluster, "n1", "SET", high, 1);
  for (const { replica } of cluster.nodes.values()) {
    assert.equal(await client.call("GET", other), null);
    await call(replica, ["FLUSHALL"]);
    await expectOne();
  }
});

test("a BCAST client gets one invalidation for its own flush, before the reply", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split();
  using client = await connect(cluster, "n1", "HELLO 3", "CLIENT TRACKING ON BCAST", `GET ${other}`);
  for (const command of ["FLUSHALL", "FLUSHDB", "FLUSHALL"]) {
    assert.deepEqual([await client.call(command), await client.reply()], [["invalidate", null], "OK"]);
    for (const key of [low, high]) {
      await callAt(cluster, "n1", "SET", key, 1);
      assert.deepEqual(await client.reply(), ["invalidate", [key]]);
    }
  }
  await callAt(cluster, "n1", "FLUSHALL");
  assert.deepEqual(await client.reply(), ["invalidate", null]);
  await client.call("SELECT", 1);
  await client.call("SET", low, 1);
  await client.reply();
  const replies = [await client.call("FLUSHDB"), await client.call("PING")];
  assert.deepEqual(new Set(replies), new Set([["invalidate", null], "OK"]));
});

test("each split and merge invalidates a cache once, and later changes are reported once", async () => {
  await using cluster = await ShardedCluster.start(1);
  const shards = cluster.nodes.get("n1")!.shards!;
  const merge = (shard: number): Promise<void> => {
    const plan = { ticket: 10 - shard, into: shard - 1 };
    return until(async () => (await shards.ask(shard, "merge", plan)).phase === "released", 20);
  };
  for (const change of [() => cluster.split(0), () => cluster.split(1), () => merge(2), () => merge(1)]) {
    const ids = [...cluster.nodes].filter(([, { replica }]) => replica.store.shard.phase !== "merged");
    const clients = await Promise.all(
      ids.map(([id]) => connect(cluster, id, "HELLO 3", "CLIENT TRACKING ON BCAST")),
    );
    await change();
    for (const client of clients) assert.deepEqual(await client.reply(), ["invalidate", null]);
    for (const key of [high, low, other]) {
      await callAt(cluster, "n1", "SET", key, 1);
      for (const client of clients) assert.deepEqual(await client.reply(), ["invalidate", [key]]);
    }
    for (const client of clients) client[Symbol.dispose]();
  }
});

test("a split invalidates each key of a large cache by name", async () => {
  await using cluster = await ShardedCluster.start(1);
  const keys = keysInSlots(0, 16_383, 2_500);
  using client = await connect(cluster, "n1", "HELLO 3", "CLIENT TRACKING ON", `MGET ${keys.join(" ")}`);
  await cluster.split();
  assert.deepEqual(
    await client.replies(keys.length),
    keys.map((key) => ["invalidate", [key]]),
  );
});

test("a cluster client gets only the events and invalidations of its shard", async () => {
  await using cluster = await ShardedCluster.start(1, { "notify-keyspace-events": "E$m" });
  await cluster.split();
  await cluster.kill("n1");
  const { host } = cluster.addressOf("n1");
  await (await cluster.startNode("n1", { "cluster-client-listen": `${host}:7100` })).ready;
  const commands = ["HELLO 3", "CLIENT TRACKING ON BCAST", "PSUBSCRIBE *"];
  using client = await RawClient.connect(7100, host);
  await client.pipeline(commands.map((command) => command.split(" ")));
  using plain = await connect(cluster, "n1", ...commands);
  await untilAll(cluster, "PUBSUB NUMPAT", 1);
  using _writer = await connect(cluster, "n1.1", `GET ${high}`, `SET ${high} 1`, "PUBLISH end 1");
  assert.equal((await plain.replies(4)).filter((reply) => String(reply).endsWith(high)).length, 3);
  assert.deepEqual(await client.reply(), ["pmessage", "*", "end", "1"]);
  await callAt(cluster, "n1", "SET", low, 1);
  assert.deepEqual(await client.replies(2), [
    ["pmessage", "*", "__keyevent@0__:set", low],
    ["invalidate", [low]],
  ]);
});

describe("a cluster that 0.2.0 has split", { concurrency: true }, () => {
  async function start(): Promise<ShardedCluster> {
    const cluster = await ShardedCluster.start(1, { "notify-keyspace-events": "E$" });
    await cluster.split();
    for (const { replica } of cluster.nodes.values())
      await call(replica, ["KVORUM", "SHARD", "RECORD", clusterClientPortsRecord, "1", ""]);
    return cluster;
  }

  for (const id of ["n1", "n1.1"])
    test(`copies the eviction settings of ${id} only after CONFIG SET names them`, async () => {
      await using cluster = await start();
      const limit = ["maxmemory", "1000000000"];
      const policy = ["maxmemory-policy", "allkeys-lru"];
      await call(cluster.nodes.get(id)!.replica, ["KVORUM", "SETTINGS", "ALWAYS", 1, ...limit, ...policy]);
      const status = async (): Promise<string> => String(await callAt(cluster, "n1.1", "KVORUM", "STATUS"));
      await callAt(cluster, id, "CONFIG", "SET", "maxmemory-samples", "7");
      await untilAll(cluster, "CONFIG GET maxmemory-samples", ["maxmemory-samples", "7"]);
      await until(async () => (await status()).includes("settings differ"), 50);
      for (const setting of [limit, policy]) {
        const [first, second] = await askAll(cluster, "CONFIG", "GET", setting[0]!);
        assert.notDeepEqual(first, second);
        await callAt(cluster, id, "CONFIG", "SET", ...setting);
        await untilAll(cluster, `CONFIG GET ${setting[0]}`, setting);
      }
      await until(async () => !(await status()).includes("settings differ"), 50);
    });

  test("behaves as one store without cluster-client-listen", async () => {
    await using cluster = await start();
    const run = async (...commands: readonly string[]): Promise<string> => {
      using client = await connect(cluster, "n1", "PING", ...commands.slice(0, -1));
      return String(await client.call(...commands.at(-1)!.split(" ")));
    };
    await until(async () => /needs all shards/.test(await run("EVAL return#redis.call('KEYS','*') 0")));
    using subscriber = await connect(cluster, "n1.1", "SUBSCRIBE __keyevent@0__:set");
    for (const key of [low, high, other]) {
      await callAt(cluster, "n1", "SET", key, 1);
      assert.deepEqual(await subscriber.reply(), ["message", "__keyevent@0__:set", key]);
    }
    assert.equal(await run("READONLY", "DBSIZE"), "3");
    assert.match(await run("MULTI", "SCRIPT FLUSH", "SCRIPT EXISTS a", "EXEC"), /needs all shards/);
  });
});
