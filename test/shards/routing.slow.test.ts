import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, beforeEach, type TestContext, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { slotsMoving } from "../../src/engine/executor/slot-check.ts";
import { keySlot } from "../../src/protocol/key-slot.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { call } from "../../src/replica/caller.ts";
import { noLeader } from "../../src/replica/errors.ts";
import { ShardLane } from "../../src/shards/routing/lane.ts";
import { ShardLink } from "../../src/shards/routing/link.ts";
import { unwatchRequest } from "../../src/shards/routing/link-protocol.ts";
import { errorReply } from "../../src/shards/routing/reply-frames.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

// Three shards of one member each. Keys a* are in shard 0 (n1), b* in shard 1 (n1.1), and c* in shard 2 (n1.2).
const [a, a2] = keysInSlots(0, 4999, 2, "a") as [string, string];
const [b, b2] = keysInSlots(5000, 9999, 2, "b") as [string, string];
const [c] = keysInSlots(10_000, 16_383, 1, "c") as [string];
const crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot";

let cluster: ShardedCluster;
before(async () => {
  cluster = await ShardedCluster.start(1);
  await cluster.split(await cluster.split(0, 5000), 10_000);
});
after(() => cluster[Symbol.asyncDispose]());
beforeEach(async () => {
  using client = await cluster.client("n1");
  assert.equal(await client.call("FLUSHALL"), "OK");
});

/** Returns the reply to one command on a new connection, as text. */
async function ask(id: string, line: string): Promise<string> {
  using client = await cluster.client(id);
  return String(await client.call(...line.split(" ")));
}

/** Sends the commands as one pipeline, and returns their replies. */
function run(client: RawClient, ...lines: readonly string[]): Promise<Reply[]> {
  client.send(Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))));
  return client.replies(lines.length);
}

function moved(key: string, id: string): string {
  const { host, port } = cluster.addressOf(id);
  return `-MOVED ${keySlot(Buffer.from(key))} ${host}:${port}`;
}

async function hasBlockedClient(id: string): Promise<boolean> {
  return (await ask(id, "INFO clients")).includes("blocked_clients:1");
}

/** The memory of the largest client at a node. */
async function largestClient(id: string): Promise<number> {
  return Math.max(
    ...[...(await ask(id, "CLIENT LIST")).matchAll(/tot-mem=(\d+)/g)].map(([, bytes]) => Number(bytes)),
  );
}

test("a pipeline over all shards is answered in order, and each key is stored in its shard", async () => {
  using client = await cluster.client("n1.1");
  const rounds = Array.from({ length: 3000 }, (_, i) => i + 1);
  const lines = rounds.flatMap((i) => [`INCR ${b}`, `INCR ${a}`, `ECHO ${i}`, `INCR ${c}`, `GET ${b}`]);
  assert.deepEqual(
    await run(client, ...lines),
    rounds.flatMap((i) => [i, i, `${i}`, i, `${i}`]),
  );
  for (const node of cluster.nodes.values()) assert.equal(node.replica.store.keyspace(0).keys, 1);
});

test("a forwarded script with no-writes is not logged", async () => {
  using client = await cluster.client("n1");
  const body = "return redis.call('GET', KEYS[1])";
  const script = `#!lua flags=no-writes\n${body}`;
  const library = `#!lua name=peek\nredis.register_function{function_name='peek', flags={'no-writes'}, callback=function(KEYS) ${body} end}`;
  await client.call("FUNCTION", "LOAD", library);
  const digest = String(await client.call("SCRIPT", "LOAD", script));
  // Only the shard of the key knows this one.
  await client.call("EVAL", `${script} `, 1, b);
  const unshared = createHash("sha1").update(`${script} `).digest("hex");
  const { replica } = cluster.nodes.get("n1.1")!;
  for (const words of [
    ["EVAL", script],
    ["EVALSHA", digest],
    ["EVALSHA", unshared],
    ["FCALL", "peek"],
  ]) {
    const read = [...words, 1, b];
    assert.deepEqual(await client.pipeline([["SET", b, 1], read, ["INCR", b], read]), ["OK", "1", 2, "2"]);
    const before = replica.status!.commitIndex;
    for (let i = 0; i < 20; i++) assert.equal(await client.call(...read), "2");
    assert.ok(replica.status!.commitIndex < before + 20, words.join(" "));
  }
});

const peek = "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])";

/** Calls `fault` in place of the first delivery of this reply to a lane. */
function replaceReply(t: TestContext, expected: string, fault: (lane: ShardLane) => void): void {
  const { reply } = ShardLane.prototype;
  const { mock } = t.mock.method(
    ShardLane.prototype,
    "reply",
    function (this: ShardLane, bytes: Buffer): void {
      if (String(bytes) !== expected) reply.call(this, bytes);
      else {
        mock.restore();
        fault(this);
      }
    },
  );
  t.after(() => assert.ok(mock.calls.some((one) => String(one.arguments[0]) === expected)));
}

for (const name of ["EVAL", "EVAL_RO"])
  test(`a write and a read-only ${name} after it continue if their member fails`, async (t) => {
    using client = await cluster.client("n1");
    let canMove: boolean | undefined;
    replaceReply(t, ":-7\r\n", (lane) => {
      canMove = lane.canMove;
      lane.reply(errorReply(noLeader));
    });
    assert.deepEqual(
      await client.pipeline([
        ["DECRBY", b, 7],
        [name, peek, 1, b],
      ]),
      [-7, "-7"],
    );
    assert.equal(canMove, name === "EVAL");
  });

test("a no-writes script that only its shard knows survives a lost link, although a write follows", async (t) => {
  using owner = await cluster.client("n1.1");
  using client = await cluster.client("n1");
  const script = `${peek} -- unshared`;
  await owner.call("EVAL", script, 1, b);
  const read = ["EVALSHA", createHash("sha1").update(script).digest("hex"), 1, b];
  replaceReply(t, "$1\r\n1\r\n", (lane) => lane.link!.destroy());
  assert.deepEqual(await client.pipeline([["INCR", b], read, ["INCR", b], read]), [1, "1", 2, "2"]);
});

test("large values, RESP3 types and errors arrive unchanged", async () => {
  using client = await cluster.client("n1");
  const value = Buffer.alloc(6_000_000, "\r\n$-1\r\n\xff", "latin1");
  assert.equal(await client.call("SET", b, value), "OK");
  assert.ok(value.equals(await client.callForBytes("GET", b)));
  await client.call("HELLO", 3);
  const [, map, wrong] = await run(client, `HSET ${c} f v`, `HGETALL ${c}`, `INCR ${c}`);
  assert.deepEqual(map, new Map([["f", "v"]]));
  assert.match(String(wrong), /^-WRONGTYPE/);
});

test("replies are not fetched faster than the client reads them", async () => {
  using client = await cluster.client("n1");
  await client.call("SET", b, "x".repeat(500_000));
  client.socket.pause();
  client.send(Buffer.concat(Array(200).fill(encodeRequest(["GET", b]))));
  await until(
    async () => (await largestClient("n1")) > 1_000_000 && (await largestClient("n1.1")) > 1_000_000,
  );
  assert.ok((await largestClient("n1")) < 10_000_000);
  client.socket.resume();
  assert.equal((await client.replies(200)).length, 200);
});

test("some commands span shards, and the others get CROSSSLOT", async () => {
  using client = await cluster.client("n1.2");
  const writes = [`MSET ${a} 1 ${a2} 2`, `SET ${b} 3`, `SET ${c} 4`];
  assert.deepEqual(await run(client, ...writes), ["OK", "OK", "OK"]);
  assert.deepEqual(
    await run(
      client,
      `MGET ${c} ${a} ${b2} ${b} ${a}`,
      `EXISTS ${a} ${a} ${b2} ${c}`,
      `TOUCH ${a} ${b}`,
      "DBSIZE",
    ),
    [["4", "1", null, "3", "1"], 3, 2, 4],
  );
  assert.deepEqual(((await client.call("KEYS", "*")) as string[]).sort(), [a, a2, b, c].sort());
  assert.deepEqual(await run(client, `MSET ${a} 1 ${b} 2`, `RENAME ${a} ${c}`), [crossSlot, crossSlot]);
  assert.deepEqual(await run(client, `DEL ${a} ${b2} ${c}`, `UNLINK ${a2} ${c}`, "RANDOMKEY"), [2, 1, b]);
  await client.call("CLUSTER", "SLOTS");
  assert.deepEqual(await run(client, "DBSIZE", "KEYS *", "SCAN 0"), [0, [], ["0", []]]);
});

test("SCAN visits all shards with one cursor", async () => {
  using client = await cluster.client("n1.1");
  const keys = keysInSlots(0, 16_383, 200);
  await run(client, ...keys.map((key) => `SET ${key} 1`));
  const found: string[] = [];
  let cursor = "0";
  do {
    const [next, page] = (await client.call("SCAN", Number(cursor), "COUNT", 20)) as [string, string[]];
    found.push(...page);
    cursor = next;
  } while (cursor !== "0");
  assert.deepEqual(found.sort(), keys.sort());
  assert.equal(await client.call("SCAN", "x"), "-ERR invalid cursor");
});

test("transactions are forwarded with their watched keys", async () => {
  using client = await cluster.client("n1");
  using other = await cluster.client("n1.2");
  const lines = ["MULTI", `INCR ${b}`, `INCR ${b2}`, "EXEC"];
  assert.deepEqual((await run(client, `WATCH ${b}`, ...lines)).at(-1), [1, 1]);
  await client.call("WATCH", b);
  await other.call("INCR", b);
  assert.deepEqual((await run(client, ...lines, ...lines)).slice(3), [
    null,
    "OK",
    "QUEUED",
    "QUEUED",
    [3, 2],
  ]);
  assert.equal((await run(client, "MULTI", `INCR ${a}`, `INCR ${b}`, "EXEC")).at(-1), crossSlot);
  assert.equal((await run(client, `WATCH ${c}`, ...lines)).at(-1), crossSlot);
  const unguarded = await run(client, `WATCH ${b} ${c}`, ...lines);
  assert.equal(unguarded[0], crossSlot);
  assert.match(String(unguarded.at(-1)), /^-EXECABORT .*WATCH has failed/);
  assert.equal((await run(client, `WATCH ${b} ${c}`, `WATCH ${b}`, ...lines)).at(-1), null);
  assert.match(
    String((await run(client, "MULTI", "FLUSHALL", "EXEC")).at(-1)),
    /^-CROSSSLOT Keys in request .* needs all shards/,
  );
  const bound = await run(client, "MULTI", `INCR ${b}`, "CLIENT SETNAME x", "EXEC");
  assert.match(String(bound.at(-1)), /^-EXECABORT .*client\|setname/);
  assert.deepEqual(await run(client, `MGET ${a} ${b}`), [[null, "3"]]);
});

test("EXEC fails if a watched key of any shard was created and deleted again", async () => {
  using client = await cluster.client("n1");
  using other = await cluster.client("n1.2");
  for (const [key, unwatched] of [
    [a, a2],
    [b, b2],
  ]) {
    const exec = async () => (await run(client, "MULTI", `ZREM ${key} x`, "EXEC")).at(-1);
    await run(client, `WATCH ${key}`);
    await run(other, `ZADD ${key} 1 x`);
    assert.deepEqual(await run(client, `ZRANGE ${key} 0 0`), [["x"]]);
    await run(other, `ZREM ${key} x`);
    await run(client, `WATCH ${key}`);
    assert.equal(await exec(), null);

    await run(client, `WATCH ${key}`);
    await run(other, `SET ${unwatched} 1`, `DEL ${unwatched}`, `WATCH ${key}`, "UNWATCH");
    assert.deepEqual(await exec(), [0]);

    const attempt = [`WATCH ${key}`, "MULTI", `SET ${key} 1`, `DEL ${key}`, "EXEC"];
    const replies = await run(client, ...attempt, ...attempt);
    assert.deepEqual(
      [replies[4], replies[9]],
      [
        ["OK", 1],
        ["OK", 1],
      ],
    );
  }
});

test("a shard watches a missing key until the client's watch ends", async () => {
  const { events } = cluster.nodes.get("n1.1")!.replica.store;
  for (const ending of [["UNWATCH"], ["MULTI", "EXEC"], ["MULTI", "DISCARD"], ["RESET"], ["QUIT"]]) {
    using client = await cluster.client("n1");
    await until(() => !events.hasListeners);
    await run(client, `WATCH ${b}`, `GET ${b}`);
    assert.ok(events.hasListeners);
    await run(client, ...ending);
    await until(() => !events.hasListeners);
  }
});

test("EXEC fails after the link that watched a missing key was lost, even if WATCH is repeated", async () => {
  const { events } = cluster.nodes.get("n1.1")!.replica.store;
  using client = await cluster.client("n1");
  await run(client, `WATCH ${b}`);
  for (const [, id] of (await ask("n1.1", "CLIENT LIST")).matchAll(/^id=(\d+) .* name=kvorum-link /gm))
    await ask("n1.1", `CLIENT KILL ID ${id}`);
  await until(() => !events.hasListeners);
  const attempt = [`WATCH ${b}`, "MULTI", `INCR ${b}`, "EXEC"];
  assert.equal((await run(client, ...attempt)).at(-1), null);
  assert.deepEqual((await run(client, ...attempt)).at(-1), [1]);
});

test("LINK UNWATCH is sent once, and only after a missing key was watched", async (t) => {
  using client = await cluster.client("n1");
  await run(client, `SET ${b} 1`);
  const { mock } = t.mock.method(ShardLink.prototype, "send");
  for (const [key, count] of [
    [b, 0],
    [b2, 1],
    [b, 1],
  ]) {
    for (const line of [`WATCH ${key}`, "UNWATCH", `GET ${b}`]) await run(client, line);
    assert.equal(mock.calls.filter((one) => one.arguments[0] === unwatchRequest).length, count);
  }
});

test("a forwarded transaction answers its local commands, and publishes in order with scripts", async () => {
  using client = await cluster.client("n1");
  using subscriber = await cluster.client("n1.2");
  await subscriber.call("SUBSCRIBE", "news");
  await until(async () => (await ask("n1", "PUBSUB NUMSUB news")) === "news,1");
  const script = (key: string, text: number): string => `EVAL redis.call('publish','news',${text}) 1 ${key}`;
  const transaction = ["MULTI", `INCR ${b}`, "ECHO hi", "UNWATCH", "PUBLISH news 3", "EXEC"];
  const replies = await run(
    client,
    script(b, 1),
    "PUBLISH news 2",
    ...transaction,
    script(c, 4),
    script(a, 5),
  );
  assert.deepEqual(replies[7], [1, "hi", "OK", 1]);
  assert.equal((await subscriber.replies(5)).map((reply) => (reply as Reply[])[2]).join(""), "12345");
});

test("tracking reports the keys of other shards, and with NOLOOP only the changes of others", async () => {
  using client = await cluster.client("n1");
  await run(client, "HELLO 3", "CLIENT TRACKING ON NOLOOP");
  assert.deepEqual(await run(client, `GET ${b}`, `GET ${b2}`), [null, null]);
  await run(client, `SET ${b} 1`);
  await ask("n1.2", `SET ${b2} 1`);
  assert.deepEqual(await client.reply(), ["invalidate", [b2]]);
  // A numbered command may get a stored reply, which must not be cached.
  const session = await client.call("SESSION", "OPEN", 60_000);
  assert.deepEqual(
    [
      ...(await run(client, `SESSION ID ${session} 1 1 EVAL return(redis.call('GET',KEYS[1])) 1 ${c}`)),
      await client.reply(),
    ],
    [null, ["invalidate", [c]]],
  );
});

test("scripts are loaded in all shards and run where their keys are", async () => {
  using client = await cluster.client("n1");
  const sha = (await client.call("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])")) as string;
  assert.deepEqual(await run(client, `EVALSHA ${sha} 1 ${c}`, `SCRIPT EXISTS ${sha} 00`), [1, [1, 0]]);
  const library = "#!lua name=l\nredis.register_function('f', function(k) return k[1] end)";
  assert.equal(await client.call("FUNCTION", "LOAD", library), "l");
  assert.equal(await client.call("FCALL", "f", 1, b), b);
});

test("a forwarded script that returns the text of a refusal is executed once", async () => {
  using client = await cluster.client("n1");
  const script = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
  const id = String(await client.call("SESSION", "OPEN", 60_000));
  for (const [i, error] of [moved(b, "n1.1"), `-${slotsMoving}`, crossSlot].entries()) {
    const words = ["EVAL", script, 2, b, b2, error.slice(1)];
    assert.equal(await client.call(...words), error);
    assert.equal(await client.call("SESSION", "ID", id, i + 1, 1, ...words), error);
  }
  assert.equal(await client.call("GET", b), "6");
});

test("databases 1 to 15 are served by shard 0", async () => {
  using client = await cluster.client("n1.2");
  using home = await cluster.client("n1");
  assert.deepEqual(await run(client, "SELECT 3", `MSET ${a} 1 ${c} 2`, "DBSIZE"), ["OK", "OK", 2]);
  const lease = await client.call("LEASE", "GRANT", 60_000);
  assert.equal(typeof (await client.call("LOCK", "ACQUIRE", "lock", String(lease))), "number");
  assert.match(String(await client.call("WATCHKEYS", "KEY", "k")), /^-MOVED 0 /);
  const selecting = await run(
    client,
    "MULTI",
    "SELECT 4",
    `SET ${c} 4`,
    "EXEC",
    `GET ${c}`,
    "SELECT 0",
    `GET ${c}`,
  );
  assert.deepEqual(selecting.slice(3), [["OK", "OK"], "4", "OK", null]);
  assert.deepEqual(await run(home, "SELECT 3", `GET ${c}`), ["OK", "2"]);
});

test("a forwarded blocking command is served, unblocked, or canceled by a disconnect", async () => {
  using other = await cluster.client("n1");
  {
    using client = await cluster.client("n1");
    const id = await client.call("CLIENT", "ID");
    for (const [line, reply] of [
      [`RPUSH ${b} x`, [b, "x"]],
      [`CLIENT UNBLOCK ${id}`, null],
    ] as const) {
      const popped = client.call("BLPOP", b, 0);
      await until(() => hasBlockedClient("n1.1"));
      assert.deepEqual(await run(other, line), [1]);
      assert.deepEqual(await popped, reply);
    }
    client.send(encodeRequest(["BLPOP", b, 0]));
    await until(() => hasBlockedClient("n1.1"));
  }
  await until(async () => !(await hasBlockedClient("n1.1")));
  assert.deepEqual(await run(other, `RPUSH ${b} y`, `LLEN ${b}`), [1, 1]);
});

test("when a link breaks, blocked reads and writes continue on another", async () => {
  using client = await cluster.client("n1");
  const breakLink = async (): Promise<void> => {
    await until(() => hasBlockedClient("n1.1"));
    const [, id] = /^id=(\d+) .*name=kvorum-link .*flags=b/m.exec(await ask("n1.1", "CLIENT LIST"))!;
    assert.equal(await ask("n1.1", `CLIENT KILL ID ${id}`), "1");
  };
  const read = client.call("XREAD", "BLOCK", 0, "STREAMS", b, "$");
  await breakLink();
  await ask("n1.1", `XADD ${b} 1-1 f v`);
  assert.deepEqual(await read, [[b, [["1-1", ["f", "v"]]]]]);
  const popped = client.call("BLPOP", b2, 0);
  await breakLink();
  await ask("n1.1", `RPUSH ${b2} first second`);
  assert.deepEqual(await popped, [b2, "first"]);
  assert.equal(await client.call("LLEN", b2), 1);
});

test("numbering changes neither the replies nor the statistics of forwarded commands", async () => {
  using client = await cluster.client("n1");
  using subscriber = await cluster.client("n1");
  await subscriber.call("SUBSCRIBE", "news");
  await ask("n1.1", "CONFIG RESETSTAT");
  const replies = await run(
    client,
    `ZADD ${b} 1 x`,
    "MULTI",
    `ZPOPMIN ${b} 1`,
    "PUBLISH news first",
    "ECHO y",
    "EXEC",
  );
  assert.deepEqual(replies.at(-1), [["x", "1"], 1, "y"]);
  await client.call("PUBLISH", "news", "second");
  assert.equal(String(await subscriber.replies(2)), "message,news,first,message,news,second");
  const statistics = await ask("n1.1", "INFO commandstats errorstats");
  assert.match(statistics, /cmdstat_zpopmin:calls=1,/);
  assert.doesNotMatch(statistics, /cmdstat_session|errorstat_ERR/);
});

test("a pipeline stays in order if the session of its link has ended", async () => {
  using client = await cluster.client("n1");
  assert.equal(await client.call("INCR", b), 1);
  const { replica } = cluster.nodes.get("n1.1")!;
  for (let id = 1; id <= replica.store.revision; id += limits.shardsMax)
    if (replica.store.hasSession(id)) await call(replica, ["SESSION", "CLOSE", id]);
  assert.deepEqual(await run(client, `INCR ${b}`, `GET ${b}`, `INCR ${b}`, `GET ${b}`), [2, "2", 3, "3"]);
});

test("CLIENT REPLY, WAIT and the text protocol apply to forwarded commands", async () => {
  using client = await cluster.client("n1");
  const lines = ["CLIENT REPLY SKIP", `INCR ${b}`, `INCR ${b}`, "WAIT 0 0", "WAITAOF 1 0 0"];
  client.send(Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))));
  assert.deepEqual(await client.replies(3), [2, 0, [1, 0]]);
  using text = await cluster.client("n1");
  text.send(`SET ${c} two words\nGET ${c}\n`);
  assert.deepEqual([await text.line(), await text.line()], ["OK", "VALUE two words"]);
});

test("a numbered write is applied once in any shard, also over a direct connection", async () => {
  using client = await cluster.client("n1.1");
  using direct = await cluster.client("n1.2");
  const id = await client.call("SESSION", "OPEN", 60_000);
  const writes = [`1 1 INCR ${a}`, `2 1 INCR ${b}`, `3 1 DEL ${a} ${b}`].map(
    (rest) => `SESSION ID ${id} ${rest}`,
  );
  assert.deepEqual(await run(client, ...writes, ...writes), [1, 1, 2, 1, 1, 2]);
  assert.deepEqual(await run(direct, `SESSION ID ${id} 4 1 INCR ${c}`), [1]);
  assert.deepEqual(await run(client, `SESSION ID ${id} 4 1 INCR ${c}`), [1]);
  assert.deepEqual(await run(client, `SESSION ID ${id} 5 1 MSET ${a} 1 ${c} 1`), [crossSlot]);
  assert.match(String(await run(client, `SESSION ID ${Number(id) + 256_000} 1 1 INCR ${c}`)), /^-NOSESSION/);
});

test("a shard that has no users yet does not execute the commands of a restricted user", async () => {
  using client = await cluster.client("n1");
  // Unlike ACL SETUSER, this does not wait until the other shards have the user.
  await call(cluster.nodes.get("n1")!.replica, ["KVORUM", "USER", "joe", "on", "nopass", `~${b}`, "+@all"]);
  assert.equal(await client.call("AUTH", "joe", "any"), "OK");
  const reply = await client.call("EVAL", `return redis.call('SET', '${b2}', 1)`, 1, b);
  assert.match(String(reply), /^-NOPERM|^-ERR .*No permissions to access/);
});

test("a forwarded command has its user's permissions, and a guest session keeps its owner", async () => {
  using admin = await cluster.client("n1");
  for (const user of ["ann", "bob"]) await run(admin, `ACL SETUSER ${user} on >pw +@all ~${b}`);
  for (const id of cluster.nodes.keys())
    await until(async () => (await ask(id, "ACL USERS")).includes("bob"));
  using ann = await cluster.client("n1.2");
  using bob = await cluster.client("n1.2");
  await Promise.all([ann.call("AUTH", "ann", "pw"), bob.call("AUTH", "bob", "pw")]);
  assert.match(String(await ann.call("GET", b2)), /^-NOPERM/);
  assert.match(
    String(await ann.call("EVAL", `return redis.call('GET', '${b2}')`, 1, b)),
    /^-ERR .*No permissions to access/,
  );
  const write = `SESSION ID ${await ann.call("SESSION", "OPEN", 60_000)} 1 1 INCR ${b}`;
  assert.match(String(await run(bob, write)), /^-NOSESSION/);
  assert.deepEqual(await run(ann, write), [1]);
  assert.equal(await admin.call("GET", b2), null);
});

test("a forwarded transaction stays atomic if its user loses the permission for MULTI", async () => {
  using client = await cluster.client("n1");
  await run(client, "ACL SETUSER eve on >pw +@all ~*", "AUTH eve pw", "MULTI", `INCR ${b}`, `INCR ${b}`);
  await ask("n1", "ACL SETUSER eve -multi");
  assert.match(await ask("n1.1", "ACL LIST"), /-multi/);
  assert.deepEqual(await client.call("EXEC"), [1, 2]);
});

test("with redirect moved, the rules of Redis Cluster apply", async () => {
  await cluster.kill("n1");
  await (await cluster.startNode("n1", { redirect: "moved" })).ready;
  using client = await cluster.client("n1");
  assert.deepEqual(
    await run(
      client,
      `SET ${a} 1`,
      `GET ${b}`,
      `MGET ${a} ${a2}`,
      `MGET {${a}}1 {${a}}2`,
      `SPUBLISH ${c} x`,
      "DBSIZE",
    ),
    ["OK", moved(b, "n1.1"), crossSlot, [null, null], moved(c, "n1.2"), 1],
  );
  assert.deepEqual(await run(client, "MULTI", `INCR ${a}`, `INCR ${a2}`, "EXEC"), [
    "OK",
    "QUEUED",
    "QUEUED",
    crossSlot,
  ]);
  const [, queued, exec] = await run(client, "MULTI", `INCR ${c}`, "EXEC");
  assert.equal(queued, moved(c, "n1.2"));
  assert.match(String(exec), /^-EXECABORT/);
});
