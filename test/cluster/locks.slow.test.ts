import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import type { Cluster } from "../support/cluster.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { etcdPort, ids, startMembers } from "../support/etcd/members.ts";
import { until } from "../support/until.ts";

/** LOCK on three members. */
let cluster: Cluster;
/** The member that `call` asks. */
let asked = "n1";

before(async () => {
  cluster = await startMembers();
});

after(() => cluster[Symbol.asyncDispose]());

function call(...words: readonly (string | number)[]): Promise<Reply> {
  return cluster.call(asked, ...words.map(String));
}

async function grant(ms: number = 300_000): Promise<number> {
  return (await call("LEASE", "GRANT", ms)) as number;
}

/** A new lease that holds a lock. */
async function hold(name: string): Promise<number> {
  const lease = await grant();
  assert.equal(typeof (await call("LOCK", "ACQUIRE", name, lease)), "number");
  return lease;
}

async function untilWaiting(name: string, count: number): Promise<void> {
  await until(async () => ((await call("LOCK", "HOLDER", name)) as Reply[]).at(-1) === count);
}

test("one lease holds a lock, and a failed try or wait leaves nothing behind", async () => {
  const [one, two] = [await grant(), await grant()];
  const token = await call("LOCK", "TRY", "job", one);
  assert.equal(await call("LOCK", "ACQUIRE", "job", one), token);
  assert.equal(await call("LOCK", "TRY", "job", two), null);
  assert.equal(await call("LOCK", "ACQUIRE", "job", two, "TIMEOUT", 20), null);
  await hold("job/inner");
  const key = `job/${one.toString(16)}`;
  assert.deepEqual(await call("LOCK", "HOLDER", "job"), [
    "lease",
    one,
    "token",
    token,
    "key",
    key,
    "waiting",
    0,
  ]);
  assert.equal(await call("LOCK", "RELEASE", "job", two), 0);
  assert.equal(await call("LOCK", "RELEASE", "job", one), 1);
  assert.equal(await call("LOCK", "HOLDER", "job"), null);
  const next = await call("EVAL", "return redis.call('LOCK', 'TRY', KEYS[1], ARGV[1])", 1, "job", two);
  assert.ok(Number(next) > Number(token), String(next));
});

test("wrong requests are refused", async () => {
  const lease = await grant();
  await call("SET", `orders/${lease.toString(16)}`, "paid");
  for (const [error, ...words] of [
    [/^-NOLEASE/, "TRY", "free", 999_999],
    [/^-NOLEASE/, "ACQUIRE", "free", -1],
    [/not an integer/, "ACQUIRE", "free", "mine"],
    [/syntax/, "ACQUIRE", "free", lease, 100],
    [/negative/, "ACQUIRE", "free", lease, "TIMEOUT", -1],
    [/name of a lock/, "ACQUIRE", "", lease],
    [/name of a lock/, "TRY", "x".repeat(1_025), lease],
    [/other data/, "ACQUIRE", "orders", lease],
    [/unknown subcommand/, "JOIN", "free", lease],
  ] as const)
    assert.match(String(await call("LOCK", ...words)), error);
  using client = await cluster.client("n1");
  await client.call("MULTI");
  assert.match(String(await client.call("LOCK", "ACQUIRE", "free", lease)), /^-ERR/);
});

test("a wait ends with its lease, its connection or CLIENT UNBLOCK, and a lock with its lease", async () => {
  await hold("busy");
  assert.match(String(await call("LOCK", "ACQUIRE", "busy", await grant(200))), /^-NOLEASE/);
  using client = await cluster.client("n1");
  const id = Number(await client.call("CLIENT", "ID"));
  const unblocked = client.call("LOCK", "ACQUIRE", "busy", await grant());
  await untilWaiting("busy", 1);
  await call("CLIENT", "UNBLOCK", id);
  assert.match(String(await unblocked), /^-UNBLOCKED/);
  await untilWaiting("busy", 0);
  const closed = assert.rejects(client.call("LOCK", "ACQUIRE", "busy", await grant()));
  await untilWaiting("busy", 1);
  client.socket.destroy();
  await closed;
  await untilWaiting("busy", 0);

  await call("LOCK", "TRY", "brief", await grant(200));
  await hold("brief");
});

test("LOCK, KvClient and etcd's Lock wait in one queue", async () => {
  await using client = new KvClient(cluster.clientsOf("n2"));
  await using etcd = await GrpcClient.connect(etcdPort, cluster.hostOf("n3"));
  const first = await hold("shared");
  const turns: string[] = [];
  const second = client.lock("shared", { ttl: 60_000 }).finally(() => turns.push("client"));
  await untilWaiting("shared", 1);
  const request = { name: Buffer.from("shared"), lease: BigInt(await grant()) };
  const third = etcd
    .call("v3lockpb.Lock/Lock", ["LockRequest", request], "LockResponse")
    .finally(() => turns.push("etcd"));
  await untilWaiting("shared", 2);
  const fourth = hold("shared").finally(() => turns.push("redis"));
  await untilWaiting("shared", 3);
  assert.equal(turns.join(), "");
  await call("LOCK", "RELEASE", "shared", first);
  const lock = await second;
  assert.equal(await call("LOCK", "TRY", "shared", first), null);
  assert.equal(turns.join(), "client");
  await lock.release();
  const { key } = await third;
  assert.equal(await call("LOCK", "TRY", "shared", first), null);
  assert.equal(turns.join(), "client,etcd");
  await etcd.call("v3lockpb.Lock/Unlock", ["UnlockRequest", { key }], "HeaderOnly");
  await fourth;
});

test("ACL decides by the name of the lock, and each database has its own locks", async () => {
  await call("ACL", "SETUSER", "worker", "on", "nopass", "+lock", "+lease", "+select", "~mine*", "~bare");
  await call("ACL", "SETUSER", "reader", "on", "nopass", "+@all", "-@write", "~*");
  await hold("mine");
  const foreign = await hold("foreign");
  const lease = await grant();
  using client = await cluster.client("n1");
  await client.call("AUTH", "worker", "any");
  await client.call("SELECT", 1);
  assert.equal(typeof (await client.call("LOCK", "ACQUIRE", "mine", lease)), "number");
  assert.doesNotMatch(String(await client.call("LEASE", "RENEW", lease)), /^-/);
  assert.match(String(await client.call("LOCK", "TRY", "bare", lease)), /^-NOPERM/);
  assert.match(String(await client.call("LOCK", "TRY", "mine", foreign)), /^-NOPERM/);
  for (const word of ["ACQUIRE", "TRY", "RELEASE"])
    assert.match(String(await client.call("LOCK", word, "theirs", lease)), /^-NOPERM/);
  assert.match(String(await client.call("LOCK", "HOLDER", "theirs")), /^-NOPERM/);
  await client.call("AUTH", "reader", "any");
  assert.match(String(await client.call("LOCK", "ACQUIRE", "theirs", lease)), /^-NOPERM/);
});

test("holder and queue survive a leader crash, and a client keeps its queue position on another member", async () => {
  const leader = await cluster.leader("n1");
  asked = ids.find((id) => id !== leader)!;
  const [first, second] = [await hold("lasting"), await grant()];
  using atLeader = await cluster.client(leader);
  const broken = assert.rejects(atLeader.call("LOCK", "ACQUIRE", "lasting", second));
  await untilWaiting("lasting", 1);
  const third = call("LOCK", "ACQUIRE", "lasting", await grant());
  await untilWaiting("lasting", 2);
  const held = await call("LOCK", "HOLDER", "lasting");
  await cluster.kill(leader);
  await broken;
  assert.deepEqual(await call("LOCK", "HOLDER", "lasting"), held);
  const again = call("LOCK", "ACQUIRE", "lasting", second);
  assert.equal(await call("LOCK", "RELEASE", "lasting", first), 1);
  const token = Number(await again);
  assert.equal(await call("LOCK", "RELEASE", "lasting", second), 1);
  assert.ok(Number(await third) > token);
});
