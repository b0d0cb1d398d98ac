import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { call } from "../../src/replica/caller.ts";
import { ShardLane } from "../../src/shards/routing/lane.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

// Two shards of one member each, in this process. Commands that are sent together arrive in one event loop iteration.
const [home] = keysInSlots(0, 8191, 1) as [string];
const [a, b] = keysInSlots(8192, 12_287, 2) as [string, string];
const [moving] = keysInSlots(12_288, 16_383, 1) as [string];

let cluster: ShardedCluster;
/** A client of shard 1. */
let direct: RawClient;
before(async () => {
  cluster = await ShardedCluster.start(1);
  await cluster.split(0);
  direct = await cluster.client("n1.1");
});
after(async () => {
  direct[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

type Clients = [RawClient, RawClient, RawClient, RawClient];

/** Deletes all keys, and connects four clients. */
async function connect(t: TestContext, id: string = "n1"): Promise<Clients> {
  await direct.call("FLUSHALL");
  const clients = await Promise.all(Array.from({ length: 4 }, () => cluster.client(id)));
  for (const client of clients) {
    t.after(() => client[Symbol.dispose]());
    await client.call("PING");
  }
  return clients as Clients;
}

function send(client: RawClient, ...lines: readonly string[]): void {
  client.send(Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))));
}

function run(client: RawClient, ...lines: readonly string[]): Promise<Reply[]> {
  send(client, ...lines);
  return client.replies(lines.length);
}

/** Returns a function that counts the lanes that have been used since. */
function countLanes(t: TestContext): () => number {
  const { mock } = t.mock.method(ShardLane.prototype, "send");
  return () => new Set(mock.calls.map((one) => one.this)).size;
}

async function hasBlockedClient(): Promise<boolean> {
  return String(await direct.call("INFO", "clients")).includes("blocked_clients:1");
}

test("clients share a link, and each gets its own replies", async (t) => {
  const clients = await connect(t);
  const lanes = countLanes(t);
  const written = clients.map((one, i) => run(one, `SET {${a}}${i} ${i + 1}0`, `INCR {${a}}${i}`));
  assert.equal(String(await Promise.all(written)), "OK,11,OK,21,OK,31,OK,41");
  const read = clients.map((one, i) => run(one, `GET {${a}}${i}`));
  assert.equal(String(await Promise.all(read)), "11,21,31,41");
  assert.equal(lanes(), 2);
});

test("each client keeps its database, protocol and permissions", async (t) => {
  const clients = await connect(t, "n1.1");
  await direct.call("ACL", "SETUSER", "lister", "on", "nopass", "~*", "+llen");
  await run(clients[0], `ZADD ${home} 1 m`);
  await run(clients[1], "SELECT 2", `ZADD ${home} 2 m`);
  await run(clients[2], "HELLO 3");
  await run(clients[3], "AUTH lister any");
  const replies = await Promise.all(clients.map((one) => one.call("ZSCORE", home, "m")));
  assert.match(String(replies.pop()), /^-NOPERM /);
  assert.deepEqual(replies, ["1", "2", 1]);
});

test("a held write delays the later commands of its client, but no read of another", async (t) => {
  const [first, second, reader, other] = await connect(t);
  await direct.call("CLIENT", "PAUSE", 60_000, "WRITE");
  send(first, `INCR ${a}`);
  send(second, `INCR ${b}`);
  const read = (): Promise<Reply[]> => Promise.all([reader.call("GET", a), other.call("GET", b)]);
  assert.deepEqual(await read(), [null, null]);
  await until(hasBlockedClient);
  send(first, `INCR ${a}`, `GET ${a}`, `INCR ${a}`);
  send(second, `MGET ${home} ${b}`);
  for (let i = 0; i < 3; i++) assert.deepEqual(await read(), [null, null]);
  await direct.call("CLIENT", "UNPAUSE");
  assert.deepEqual(await first.replies(4), [1, 2, "2", 3]);
  assert.deepEqual(await second.replies(2), [1, [null, "1"]]);
});

test("a write that waits for a shared link is executed after its client has disconnected", async (t) => {
  const [leaving, second, observer] = await connect(t);
  const isListed = async (): Promise<boolean> =>
    String(await observer.call("CLIENT", "LIST")).includes("cmd=getset");
  await direct.call("CLIENT", "PAUSE", 60_000, "WRITE");
  send(leaving, `INCR ${a}`);
  send(second, `INCR ${b}`);
  await until(hasBlockedClient);
  send(leaving, `GETSET ${a} last`);
  await until(isListed);
  leaving.socket.resetAndDestroy();
  await until(async () => !(await isListed()));
  await direct.call("CLIENT", "UNPAUSE");
  await until(async () => (await direct.call("GET", a)) === "last");
});

test("commands that may block, be slow or return a value that they change use their own link", async (t) => {
  const [first, second] = await connect(t);
  const lanes = countLanes(t);
  const lines = [`BLPOP ${a} 0.01`, `LRANGE ${a} 0 -1`, `LPOP ${a}`, `SET ${a} 1 GET`, `EVAL return 1 ${a}`];
  for (const line of lines) await Promise.all([run(first, line), run(second, line)]);
  assert.equal(lanes(), 2 * lines.length);
});

test("a client that does not read its large replies neither delays the others nor fills the memory", async (t) => {
  const [slow, ...others] = await connect(t);
  await direct.call("MSET", a, "x".repeat(900_000), b, "small");
  slow.socket.pause();
  send(slow, ...Array(60).fill(`GET ${a}`));
  for (let i = 0; i < 20; i++)
    assert.equal(String(await Promise.all(others.map((one) => one.call("GET", b)))), "small,small,small");
  for (const [, bytes] of String(await others[0].call("CLIENT", "LIST")).matchAll(/tot-mem=(\d+)/g))
    assert.ok(Number(bytes) < 10_000_000, bytes);
  slow.socket.resume();
  for (const reply of await slow.replies(60)) assert.equal(String(reply).length, 900_000);
});

test("the writes of a lost shared link are executed once, although one of its clients has left", async (t) => {
  const [leaving, ...others] = await connect(t);
  const { reply } = ShardLane.prototype;
  let lost = 0;
  t.mock.method(ShardLane.prototype, "reply", function (this: ShardLane, bytes: Buffer): void {
    if (String(bytes) !== ":-1\r\n" || lost > 0) reply.call(this, bytes);
    else {
      lost = this.size;
      leaving.socket.resetAndDestroy();
      this.link!.destroy();
    }
  });
  send(leaving, `DECR ${b}`);
  const replies = others.map((one, i) => run(one, `DECR {${a}}${i}`, `DECR {${a}}${i}`));
  assert.equal(String(await Promise.all(replies)), "-1,-2,-1,-2,-1,-2");
  assert.equal(lost, 7);
});

test("a command on a frozen slot does not delay other clients", async (t) => {
  const [first, second, third, fourth] = await connect(t);
  const admin = cluster.nodes.get("n1.1")!.replica;
  const parent = (await cluster.map()).find(({ shard }) => shard === 1)!;
  const child = { shard: 2, first: 12_288, ticket: 2, members: [] };
  const plan = JSON.stringify({ founders: [{ id: "absent", about: "" }], parent, child });
  await call(admin, ["KVORUM", "SHARD", "PREPARE", 2, 2, child.first]);
  assert.equal(await call(admin, ["KVORUM", "SHARD", "FREEZE", 2, plan]), 1);
  // The next idle link has then acknowledged the freeze.
  await Promise.all([third.call("GET", a), fourth.call("GET", a)]);
  const held = run(first, `INCR ${moving}`, `INCR ${moving}`);
  assert.equal(await second.call("INCR", a), 1);
  assert.equal(admin.store.shard.phase, "frozen");
  await call(admin, ["KVORUM", "SHARD", "CANCEL", 2]);
  assert.deepEqual(await held, [1, 2]);
});
