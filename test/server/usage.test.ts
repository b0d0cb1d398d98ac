import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { metricsOf } from "../../src/http/metrics.ts";
import { sleep } from "../../src/platform/clock.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { Conversation, local } from "../support/server/conversation.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { type Send, VirtualNode } from "../support/server/virtual-node.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** The statistics of each user and each database. */

function callsIn(info: unknown): Record<string, number> {
  const lines = String(info).matchAll(/^user\d+:name=(.*),calls=(\d+),usec=\d+\r$/gm);
  return Object.fromEntries(Array.from(lines, ([, name, calls]) => [name, Number(calls)]));
}

const callsByUser = async (send: Send) => callsIn((await send("INFO userstats"))[0]);
const addUser = (name: string): string => `ACL SETUSER ${name} on nopass ~* +@all`;

test("each command counts for the user who has sent it, until CONFIG RESETSTAT", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const [admin, send] = [node.connect(), node.connect()];
  await admin(`${addUser("ann")}; ${addUser('b="é,')}; CONFIG RESETSTAT`);
  await send("AUTH ann x; SET a 1; MULTI; GET a; EXEC; EVAL return(redis.call('get','a')) 0; nonsense");
  await send('AUTH b="é, x; GET a');
  assert.deepEqual(await callsByUser(admin), { default: 2, ann: 7, 'b_"é_': 1 });
  assert.match(metricsOf(node.server), /^kvorum_user_commands_total\{user="b=\\"é,"\} 1$/m);
  await admin("CONFIG RESETSTAT");
  await send("GET a");
  assert.deepEqual(await callsByUser(admin), { default: 1, 'b_"é_': 1 });
});

test("users beyond the limit share one entry, and a deleted user frees its own", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const [admin, send] = [node.connect(), node.connect()];
  const names = Array.from({ length: limits.userStatsMax + 10 }, (_, i) => `u${i}`);
  await admin(names.map(addUser).join("; "));
  await send(names.map((name) => `AUTH ${name} x; PING`).join("; "));
  assert.equal((await callsByUser(admin))["(other users)"], 21);
  assert.equal(metricsOf(node.server).match(/^kvorum_user_/gm)!.length, 2 * (limits.userStatsMax + 1));
  await admin(`ACL DELUSER u0; ${addUser("new")}`);
  await sleep(time, 200);
  await send("AUTH new x; PING");
  const { u0, new: calls } = await callsByUser(admin);
  assert.deepEqual([u0, calls], [undefined, 1]);
});

test("the sampled CPU time is right for a rare user next to a busy one, and transactions count once", async () => {
  const conversation = new Conversation(local, "calm", {});
  await conversation.open(2);
  const say = (client: number, lines: string): void =>
    void conversation.take({
      client,
      sends: Buffer.concat(lines.split("; ").map((line) => encodeRequest(line.split(" ")))),
    });
  say(0, addUser("rare"));
  const { clock, server } = conversation;
  await until(() => server.access.users.has("rare"));
  say(1, "AUTH rare x; PING");
  await until(() => server.stats.users.of("rare").calls === 1);
  server.stats.users.reset();
  // Each command that is timed takes as long as one clock reading.
  clock.msPerLook = 2 ** -10;
  for (let i = 0; i < 5; i++) {
    say(0, `MULTI${"; GET a".repeat(500)}; EXEC${"; GET a".repeat(500)}`);
    say(1, "GET a");
  }
  const [busy, rare] = ["default", "rare"].map(
    (name) => server.stats.users.of(name).spentMs / clock.msPerLook,
  );
  assert.equal(rare, 5);
  assert.ok(Math.abs(busy! - 5_000) < 200, `${busy}`);
});

test("etcd requests count for the user of each call, and for HOTKEYS", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  using admin = await RawClient.connect(front.redis.port);
  for (const name of ["root", "ann"])
    await admin.call("ACL", "SETUSER", name, "on", ">secret", "~*", "&*", "+@all");
  await client.call("Auth/AuthEnable", ["Nothing", {}], "HeaderOnly");
  const logIn = (name: string) =>
    client.call(
      "Auth/Authenticate",
      ["AuthenticateRequest", { name, password: "secret" }],
      "AuthenticateResponse",
    );
  const [root, ann] = [{ token: (await logIn("root")).token }, { token: (await logIn("ann")).token }];
  await admin.call("AUTH", "root", "secret");
  await admin.call("HOTKEYS", "START", "METRICS", 1, "NET");
  await admin.call("CONFIG", "RESETSTAT");
  const [big, small] = [Buffer.from("big"), Buffer.from("small")];
  await client.call("KV/Put", ["PutRequest", { key: big, value: Buffer.alloc(1_000) }], "PutResponse", root);
  await Promise.all([
    ...[ann, ann, root, ann].map((user) =>
      client.call("KV/Range", ["RangeRequest", { key: big }], "RangeResponse", user),
    ),
    client.call(
      "KV/Txn",
      ["TxnRequest", { success: [{ request_put: { key: small } }] }],
      "TxnResponse",
      root,
    ),
  ]);
  await client.call("Lease/LeaseGrant", ["LeaseGrantRequest", { TTL: 10n }], "LeaseGrantResponse", ann);
  const { ann: annCalls, root: rootCalls } = callsIn(await admin.call("INFO", "userstats"));
  assert.deepEqual([annCalls, rootCalls], [4, 4]);
  assert.ok(front.redis.server.stats.users.of("ann").spentMs > 0);
  assert.match(String(await admin.call("HOTKEYS", "GET")), /by-net-bytes,big,5\d\d\d,small,\d\d$/);
});

/** Returns the lines of the section Databases, without the memory in use. */
async function databasesOf(send: Send): Promise<string[]> {
  return (await send("INFO databases"))[0]!.replace(/used_memory=\d+,/g, "").match(/^database.*/gm)!;
}

test("hits and misses count for the database of their command, and add up to the totals", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const [admin, send] = [node.connect(), node.connect()];
  const reads = async (): Promise<string[]> =>
    (await databasesOf(admin)).map((line) => line.replace(/:.*hits=(\d+),keyspace_misses=/, " $1 "));
  const script = "EVAL redis.call('get','a');redis.call('select',3);return(redis.call('get','a')) 0";
  await send(
    `SET a 1; MGET a a b; SELECT 1; SET a 1; GET a; MULTI; GET b; SELECT 2; GET a; EXEC; SELECT 1; ${script}`,
  );
  await send("GET a; QUIT");
  assert.deepEqual(await reads(), ["database0 2 1", "database1 3 1", "database2 0 1", "database3 0 1"]);
  assert.match((await admin("INFO stats"))[0]!, /keyspace_hits:5\r\nkeyspace_misses:4\r/);
  await admin("GET a; CONFIG RESETSTAT; GET b");
  assert.deepEqual(await reads(), ["database0 0 1", "database1 0 0"]);
});
