import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { encodeRequest, type RequestArgument } from "../../src/protocol/request-encoder.ts";
import { call } from "../../src/replica/caller.ts";
import { diskFull } from "../../src/replica/errors.ts";
import type { Member } from "../../src/replica/member.ts";
import { machineOf } from "../../src/shards/control/reports.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { poll, repeatWhile, until } from "../support/until.ts";

const [low] = keysInSlots(0, 4000, 1, "low") as [string];
const [high, high2] = keysInSlots(13_000, 16_383, 2, "high") as [string, string];

function run(client: RawClient, commands: readonly (readonly RequestArgument[])[]): Promise<Reply[]> {
  client.send(Buffer.concat(commands.map(encodeRequest)));
  return client.replies(commands.length);
}

/**
 * Pipelines increments, transactions and reads of its own counters until `isOver`, and checks every reply. A
 * lost, repeated or reordered command, or any error, fails the check.
 */
async function count(client: RawClient, name: string, isOver: () => boolean): Promise<void> {
  const keys = [0, 8192, 12_288].flatMap((first) => keysInSlots(first, first + 4000, 2, name));
  for (let n = 0, isLast = false; !isLast; n += 3) {
    isLast = isOver();
    const commands = keys.flatMap((key) => [
      ["INCR", key],
      ["INCR", key],
      ["MULTI"],
      ["INCR", key],
      ["EXEC"],
    ]);
    const expected = keys.flatMap(() => [n + 1, n + 2, "OK", "QUEUED", [n + 3]]);
    assert.deepEqual(await run(client, [...commands, ["MGET", ...keys]]), [
      ...expected,
      keys.map(() => String(n + 3)),
    ]);
  }
}

/** Like `count`, but with pipelines that can share a link. */
async function countShared(client: RawClient, name: string, isOver: () => boolean): Promise<void> {
  const keys = [8192, 12_288].flatMap((first) => keysInSlots(first, first + 4000, 1, name));
  for (let n = 0; !isOver(); n += 2) {
    const increments = [...keys, ...keys].map((key) => ["INCR", key]);
    assert.deepEqual(await run(client, increments), [n + 1, n + 1, n + 2, n + 2]);
    assert.equal(await client.call("GET", keys[1]!), String(n + 2));
  }
}

async function underLoad(
  cluster: ShardedCluster,
  ids: readonly string[],
  action: () => Promise<unknown>,
): Promise<void> {
  let isOver = false;
  const loads = [...ids, ids[0]!, ids[0]!].map(async (id, at) => {
    using client = await cluster.client(id);
    await (at < ids.length ? count : countShared)(client, `${loadCount++}:`, () => isOver);
  });
  const acted = action().finally(() => {
    isOver = true;
  });
  for (const outcome of await Promise.allSettled([acted, ...loads]))
    if (outcome.status === "rejected") throw outcome.reason;
}
let loadCount = 0;

/** Resolves with the first of these nodes at which a client is blocked. */
async function blockingNode(cluster: ShardedCluster, ids: readonly string[]): Promise<string> {
  let turn = 0;
  return await poll(async () => {
    const id = ids[turn++ % ids.length]!;
    using client = await cluster.client(id);
    return String(await client.call("INFO", "clients")).includes("blocked_clients:1") && id;
  });
}

test("pipelined clients see no error and no reordering while their shard, then another one, is split", async () => {
  await using cluster = await ShardedCluster.start(3);
  await underLoad(cluster, ["n1", "n2", "n3"], () => cluster.split(0));
  await underLoad(cluster, ["n1", "n2", "n1.1", "n2.1"], () => cluster.split(1));
});

test("commands stay in order when a freeze is canceled", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0);
  const admin = cluster.nodes.get("n1.1")!.replica;
  const parent = (await cluster.map()).find(({ shard }) => shard === 1)!;
  await underLoad(cluster, ["n1", "n1", "n1.1"], async () => {
    for (let ticket = 2; ticket < 40; ticket++) {
      const child = { shard: 2, first: 12_288, ticket, members: [] };
      const plan = JSON.stringify({ founders: [{ id: "absent", about: "" }], parent, child });
      await call(admin, ["KVORUM", "SHARD", "PREPARE", ticket, 2, child.first]);
      // Let the commands that were submitted before PREPARE finish, as a real split does.
      for (let i = 0; i < 3; i++) await call(admin, ["SET", high, i]);
      assert.equal(await call(admin, ["KVORUM", "SHARD", "FREEZE", ticket, plan]), 1);
      await call(admin, ["KVORUM", "SHARD", "CANCEL", ticket]);
    }
  });
});

test("a blocked XREAD with $ gets an entry that is added before it blocks again", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0);
  const admin = cluster.nodes.get("n1.1")!.replica;
  const parent = (await cluster.map()).find(({ shard }) => shard === 1)!;
  await call(admin, ["XADD", high, "1-0", "f", "old"]);
  for (const [ticket, id, timeoutMs] of [
    [2, "n1.1", 0],
    [3, "n1", 600_000],
  ] as const) {
    using reader = await cluster.client(id);
    const read = reader.call("XREAD", "COUNT", 1, "BLOCK", timeoutMs, "STREAMS", high2, high, "$", "$");
    await blockingNode(cluster, ["n1.1"]);
    const child = { shard: 2, first: 12_288, ticket, members: [] };
    const plan = JSON.stringify({ founders: [{ id: "absent", about: "" }], parent, child });
    await Promise.all([
      call(admin, ["KVORUM", "SHARD", "PREPARE", ticket, 2, child.first]),
      call(admin, ["KVORUM", "SHARD", "FREEZE", ticket, plan]),
      call(admin, ["KVORUM", "SHARD", "CANCEL", ticket]),
      call(admin, ["XADD", high, `${ticket}-0`, "f", "new"]),
    ]);
    assert.deepEqual(await read, [[high, [[`${ticket}-0`, ["f", "new"]]]]]);
  }
});

test("commands are forwarded to the leader while the member on the same machine cannot write", async () => {
  await using cluster = await ShardedCluster.start(3);
  await cluster.split(0);
  const leader = await cluster.leaderOf(1);
  const follower = cluster.idsOf(1).find((id) => id !== leader)!;
  const member = cluster.nodes.get(follower)!.replica.administration as Member;
  using client = await cluster.client(machineOf(follower, 1));
  await underLoad(cluster, [machineOf(follower, 1)], async () => {
    assert.equal(await client.call("INCR", high), 1);
    member.shortage = diskFull;
    const commands = [["MULTI"], ["INCR", high], ["EXEC"], ["GET", high], ["INCR", high]];
    assert.deepEqual(await run(client, commands), ["OK", "QUEUED", [2], "2", 3]);
  });
});

test("the loss of a machine causes no error for the clients of the others, whichever shards it leads", async () => {
  await using cluster = await ShardedCluster.start(3);
  await cluster.split(0);
  const leader = await cluster.leaderOf(1);
  const machine = machineOf(leader, 1);
  const others = cluster.idsOf(0).filter((id) => id !== machine);
  using blocked = await cluster.client(others[0]!);
  const popped = blocked.call("BLPOP", high, 0);
  await blockingNode(cluster, cluster.idsOf(1));
  await underLoad(cluster, others, async () => {
    await Promise.all([cluster.kill(leader), cluster.kill(machine)]);
    using client = await cluster.client(others[1]!);
    assert.equal(await client.call("RPUSH", high, "x"), 1);
  });
  assert.deepEqual(await popped, [high, "x"]);
});

test("during the first split, a transaction with DBSIZE acts on the client's own connection", async () => {
  await using cluster = await ShardedCluster.start(1);
  const { replica } = cluster.nodes.get("n1")!;
  await call(replica, ["KVORUM", "SHARD", "PREPARE", 1, 1, 8192]);
  assert.ok(replica.store.shard.isActive);
  using client = await cluster.client("n1");
  const commands = [["MULTI"], ["DBSIZE"], ["CLIENT", "SETNAME", "x"], ["EXEC"], ["CLIENT", "GETNAME"]];
  assert.deepEqual((await run(client, commands)).slice(3), [[0, "OK"], "x"]);
});

test("blocked commands, WATCH, SCAN, tracking and sessions outlast the first split", async () => {
  await using cluster = await ShardedCluster.start(1);
  using blocked = await cluster.client("n1");
  using watcher = await cluster.client("n1");
  using tracker = await cluster.client("n1");
  using client = await cluster.client("n1");
  const keys = keysInSlots(0, 16_383, 300);
  await run(
    client,
    [...keys, high2].map((key) => ["SET", key, 1]),
  );
  const numbered = [
    "SESSION",
    "ID",
    String(await client.call("SESSION", "OPEN", 60_000)),
    1,
    1,
    "INCR",
    high2,
  ];
  assert.equal(await client.call(...numbered), 2);
  const popped = blocked.call("BLPOP", high, 1000);
  await blockingNode(cluster, ["n1"]);
  await watcher.call("WATCH", high2);
  await run(tracker, [
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON"],
    ["GET", high2],
  ]);
  let [cursor, found] = (await client.call("SCAN", 0, "COUNT", 100)) as [string, string[]];

  await cluster.split(0);

  while (cursor !== "0") {
    const [next, page] = (await client.call("SCAN", cursor)) as [string, string[]];
    [cursor, found] = [next, [...found, ...page]];
  }
  assert.deepEqual(new Set(found), new Set([...keys, high2]));
  assert.deepEqual(await tracker.reply(), ["invalidate", [high2]]);
  assert.equal(await client.call(...numbered), 2);
  assert.deepEqual((await run(watcher, [["MULTI"], ["INCR", high2], ["EXEC"]]))[2], [3]);
  await client.call("RPUSH", high, "x");
  assert.deepEqual(await popped, [high, "x"]);
});

test("a split fails the WATCH of a missing key only if the key moves", async (t) => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0, 1);
  const [staying, moving] = [keysInSlots(1, 4999)[0]!, keysInSlots(5000, 16_383)[0]!];
  const watchers = [];
  for (const id of ["n1", "n1.1"])
    for (const key of [staying, moving]) {
      const client = await cluster.client(id);
      t.after(() => client[Symbol.dispose]());
      assert.equal(await client.call("WATCH", key), "OK");
      watchers.push({ client, key });
    }
  await cluster.split(1, 5000);
  using other = await cluster.client("n1.2");
  await run(other, [
    ["SET", moving, 1],
    ["DEL", moving],
  ]);
  for (const { client, key } of watchers) {
    const replies = await run(client, [["MULTI"], ["EXISTS", key], ["EXEC"]]);
    assert.deepEqual(replies.at(-1), key === moving ? null : [0]);
  }
});

test("with redirect moved, a split causes no error but MOVED, and fails a WATCH of a moved key", async () => {
  await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
  using client = await cluster.client("n1");
  using watcher = await cluster.client("n1");
  await watcher.call("WATCH", high2);
  const split = cluster.split(0);
  let [applied, reply]: [number, Reply] = [0, 0];
  await repeatWhile(
    () => reply === applied,
    async () => {
      reply = await client.call("INCR", high);
      if (reply === applied + 1) applied++;
    },
  );
  assert.match(String(reply), /^-MOVED \d+ .*:7001$/);
  using redirected = await cluster.client("n1.1");
  assert.equal(await redirected.call("INCR", high), applied + 1);
  await split;
  assert.deepEqual(await run(watcher, [["MULTI"], ["INCR", low], ["EXEC"]]), ["OK", "QUEUED", null]);
});

test("forwarding survives the loss of the member that it uses, and reports the loss of a shard", async () => {
  await using cluster = await ShardedCluster.start(3, { "write-timeout": "3000" });
  await cluster.split(0);
  using client = await cluster.client("n1");
  using blocked = await cluster.client("n1");
  assert.equal(await client.call("SET", high, 1), "OK");
  const popped = blocked.call("BLPOP", high2, 0);
  await cluster.kill(await blockingNode(cluster, cluster.idsOf(1)));
  await until(async () => (await client.call("GET", high)) === "1");
  assert.equal(await client.call("RPUSH", high2, "job"), 1);
  assert.deepEqual(await popped, [high2, "job"]);
  for (const id of cluster.idsOf(1)) await cluster.kill(id);
  const [read, own] = await run(client, [
    ["GET", high],
    ["SET", low, 1],
  ]);
  assert.match(String(read), /^-CLUSTERDOWN no member of shard 1 can be reached/);
  assert.equal(own, "OK");
  assert.match(String(await client.call("FLUSHALL")), /^-UNKNOWN_OUTCOME only some shards/);
});

test("a learner's clients see all keys before and after it founds the new shard", async () => {
  await using cluster = await ShardedCluster.start(1);
  await call(cluster.nodes.get("n1")!.replica, ["MSET", low, 1, high, 1]);
  const plan = await cluster.planSplit(0);
  await cluster.nodes.get("n1.1")!.ready;
  let isOver = false;
  const counters = Array.from({ length: 32 }, async () => {
    using client = await cluster.client("n1.1");
    // A command that is outstanding during the fork gets an error.
    for (let size: Reply = ""; !isOver || typeof size !== "number";) {
      size = await client.call("DBSIZE");
      if (typeof size === "number") assert.equal(size, 2);
    }
  });
  // These pipelines return their links to shard 0 late, while the other clients wait for one.
  const readers = Array.from({ length: 4 }, async () => {
    using client = await cluster.client("n1.1");
    const reads = Array(200).fill(["GET", `{${high}}`.padEnd(1_000)]);
    while (!isOver) await run(client, reads);
  });
  const split = cluster.runSplit(0, plan).finally(() => {
    isOver = true;
  });
  assert.deepEqual((await Promise.all([split, ...counters, ...readers]))[0], { phase: "released" });
});

test("a command on all keys gets no partial result if the first split precedes it in the log", async () => {
  for (const commands of [
    [["FLUSHALL"]],
    [["SET", low, 2], ["DBSIZE"]],
    [["MULTI"], ["SET", low, 2], ["DBSIZE"], ["EXEC"]],
  ]) {
    await using cluster = await ShardedCluster.start(1);
    const { replica } = cluster.nodes.get("n1")!;
    using client = await cluster.client("n1");
    await client.call("MSET", low, 1, high, 1);
    const [parent] = await cluster.map();
    const child = { shard: 1, first: 8192, ticket: 1, members: [] };
    const plan = JSON.stringify({ founders: [{ id: "absent", about: "" }], parent, child });
    // The node routes the command before it has applied any step of the split, like a lagging member.
    const { submit } = replica;
    replica.submit = (request) => {
      replica.submit = submit;
      for (const step of [
        ["PREPARE", 1, 1, child.first],
        ["FREEZE", 1, plan],
        ["RELEASE", 1],
      ])
        void call(replica, ["KVORUM", "SHARD", ...step]);
      return replica.submit(request);
    };
    await assert.rejects(run(client, commands), /closed/);
    assert.ok(replica.store.shard.isSharded);
  }
});

test("a transaction with FLUSHALL that waits for the first split is refused afterwards", async () => {
  await using cluster = await ShardedCluster.start(1);
  const { replica } = cluster.nodes.get("n1")!;
  using client = await cluster.client("n1");
  using observer = await cluster.client("n1");
  await client.call("SET", low, 1);
  const [parent] = await cluster.map();
  const child = { shard: 1, first: 8192, ticket: 1, members: [] };
  const plan = JSON.stringify({ founders: [{ id: "absent", about: "" }], parent, child });
  await call(replica, ["KVORUM", "SHARD", "PREPARE", 1, 1, child.first]);
  await call(replica, ["KVORUM", "SHARD", "FREEZE", 1, plan]);
  const replies = run(client, [["MULTI"], ["FLUSHALL"], ["EXEC"]]);
  await until(async () => /name=kvorum-link.* multi=1 /.test(String(await observer.call("CLIENT", "LIST"))));
  await call(replica, ["KVORUM", "SHARD", "RELEASE", 1]);
  assert.match(String((await replies)[2]), /^-CROSSSLOT/);
  assert.equal(await client.call("GET", low), "1");
});

test("with redis-mode standalone, any member serves all keys during and after a split", async () => {
  await using cluster = await ShardedCluster.start(1, { "redis-mode": "standalone" });
  await underLoad(cluster, ["n1"], () => cluster.split(0));
  using client = await cluster.client("n1.1");
  assert.match(String(await client.call("INFO")), /redis_mode:standalone.*cluster_enabled:0/s);
  const commands = [["FLUSHALL"], ["SET", low, 1], ["SET", high, 2], ["MGET", low, high], ["DBSIZE"]];
  assert.deepEqual(await run(client, commands), ["OK", "OK", "OK", ["1", "2"], 2]);
});
