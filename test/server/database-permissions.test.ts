import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { startPair } from "../support/server/virtual-pair.ts";
import { until } from "../support/until.ts";

const denied = "-NOPERM No permissions to access database";

/** Sends commands that are separated by commas and spaces, and returns their replies. */
function run(client: RawClient, lines: string): Promise<Reply[]> {
  return client.pipeline(lines.split(", ").map((line) => line.split(" ")));
}

/** Starts a node with the user `shop`, who may do anything in database 1. `connect` returns a client of that user there. */
async function start(t: TestContext, settings: Partial<ServerSettings> = {}) {
  const node = await LiveServer.start(settings);
  t.after(() => node[Symbol.asyncDispose]());
  const admin = await RawClient.connect(node.port);
  assert.deepEqual(await run(admin, "ACL SETUSER shop on nopass ~* &* +@all db=1"), ["OK"]);
  const connect = async (): Promise<RawClient> => {
    const client = await RawClient.connect(node.port);
    await run(client, "HELLO 3 AUTH shop any, SELECT 1");
    return client;
  };
  return { port: node.port, admin, connect, shop: await connect() };
}

/** Returns the last element of each push message that the server has sent so far. */
async function pushesOf(client: RawClient): Promise<string[]> {
  const pushes: string[] = [];
  // BCAST messages follow the replies of their event loop iteration.
  for (let i = 0; i < 2; i++)
    for (let reply = await client.call("PING"); reply !== "PONG"; reply = await client.reply())
      pushes.push(String((reply as Reply[]).at(-1)));
  return pushes;
}

test("commands that reveal or change the keys of all databases are denied", async (t) => {
  const { shop } = await start(t, { debugCommand: "yes" });
  const lines = [
    "MONITOR, SYNC, PSYNC ? -1, BACKUP BEGIN, DEBUG DIGEST, SLOWLOG GET, COMMANDLOG GET 1 slow, FLUSHALL",
    "LEASE LIST, LOCK LIST, ETCD RANGE x, ETCD LEASEREVOKE x, HOTKEYS GET, KVORUM HOTKEYS GET",
  ].join(", ");
  assert.deepEqual(new Set(await run(shop, lines)), new Set([denied]));
});

test("nothing can be read or moved out of a forbidden database that is selected", async (t) => {
  const { port, admin, shop } = await start(t, { debugCommand: "yes" });
  await run(admin, "SET k private, FT.CREATE index SCHEMA t TEXT");
  await run(shop, "RESET, HELLO 3 AUTH shop any");
  const lines = [
    `MOVE k 1, COPY k l DB 1, MIGRATE 127.0.0.1 ${port} k 1 10, DEBUG OBJECT k, DEBUG DIGEST-VALUE k, MEMORY USAGE k`,
    "RANGE PREFIX k, CHANGES PREFIX k, WATCHKEYS PREFIX k, LOCK HOLDER k, LOCK ACQUIRE k 1, LEASE GRANT 1000",
    "FT._LIST, FT.SEARCH index *, FT.INFO index, FT.DROPINDEX index DD, FT.CREATE other SCHEMA t TEXT",
  ].join(", ");
  assert.deepEqual(new Set(await run(shop, lines)), new Set([denied]));
  assert.deepEqual(await run(shop, "SELECT 1, FT._LIST"), ["OK", new Set()]);
  using text = await RawClient.connect(port);
  text.send("AUTH shop any\nGET k\n");
  assert.deepEqual([await text.line(), await text.line()], ["OK", `ERROR ${denied.slice(1)}`]);
});

test("every DB option of COPY is checked, also in a session", async (t) => {
  const { shop } = await start(t);
  const session = await shop.call("SESSION", "OPEN", 60_000);
  const copies = ["COPY k l REPLACE DB 0", "COPY k l DB 1 DB 0", `SESSION ID ${session} 1 1 MOVE k 0`];
  assert.deepEqual(await run(shop, copies.join(", ")), [denied, denied, denied]);
  assert.deepEqual(await run(shop, `SESSION ID ${session} 1 1 SET db v, COPY db 0`), ["OK", 1]);
});

test("a confined user cannot use the session of another", async (t) => {
  const { admin, shop } = await start(t);
  const line = `SESSION ID ${await admin.call("SESSION", "OPEN", 60_000)} 1 1 GETDEL k`;
  assert.deepEqual(await run(admin, `SET k private, ${line}`), ["OK", "private"]);
  assert.match(String(await run(shop, line)), /^-NOSESSION /);
});

test("EXEC checks each command in its own database against the current rules", async (t) => {
  const { admin, shop } = await start(t);
  await run(admin, "ACL SETUSER shop db=1,2");
  await run(shop, "MULTI, SET k v, SELECT 2, SET k v");
  await run(admin, "ACL SETUSER shop db=2");
  assert.match(String(await shop.call("EXEC")), /^-EXECABORT .*access database$/);
  assert.deepEqual(await run(admin, "SELECT 1, DBSIZE"), ["OK", 0]);
});

test("a lease is usable only while all its keys are in allowed databases", async (t) => {
  const { admin, shop } = await start(t);
  for (const db of [0, 2]) {
    const lease = await shop.call("LEASE", "GRANT", 60_000);
    const uses = [`LEASE SET ${lease} own v`, `LOCK TRY lock ${lease}`, `LOCK ACQUIRE other ${lease}`];
    uses.push(...["TTL", "KEYS", "RENEW"].map((name) => `LEASE ${name} ${lease}`));
    assert.doesNotMatch(String(await run(shop, uses.join(", "))), /NOPERM|ERR/);
    await run(admin, `SELECT ${db}, LEASE SET ${lease} private v`);
    for (const line of [...uses, `LEASE REVOKE ${lease}`])
      assert.deepEqual(await run(shop, line), [denied], line);
    const inScript = await shop.call(
      "EVAL",
      "return redis.call('lease', 'revoke', ARGV[1])",
      0,
      String(lease),
    );
    assert.match(String(inScript), /ACL failure in script: No permissions to access database/);
    assert.equal(await admin.call("DEL", "private"), 1);
    assert.deepEqual(await run(shop, `LEASE REVOKE ${lease}, DBSIZE`), [1, 0]);
  }
});

test("a lagging follower does not let a user revoke a lease that has got a key in another database", async () => {
  await using pair = await startPair();
  const [admin, shop] = [pair.leader.connect(), pair.follower.connect()];
  await admin("ACL SETUSER shop on nopass ~* +@all db=1");
  await pair.cluster.settled();
  const session = (await shop("AUTH shop any; SELECT 1; SESSION OPEN 60000")).at(-1);
  for (const way of ["%", "MULTI; %; EXEC", `SESSION ID ${session} 1 1 %`]) {
    const [lease] = await admin("LEASE GRANT 60000");
    await pair.lagDuring(() => admin(`LEASE SET ${lease} private v`));
    assert.notEqual((await shop(way.replace("%", `LEASE REVOKE ${lease}`))).at(-1), "1", way);
    assert.deepEqual(await admin("GETDEL private"), ["v"]);
    await pair.cluster.settled();
    assert.deepEqual(await shop(`LEASE REVOKE ${lease}`), ["1"]);
  }
});

test("keyspace events of other databases are withheld, from channels and patterns", async (t) => {
  const { admin, shop } = await start(t);
  await run(admin, "CONFIG SET notify-keyspace-events KEAm, ACL SETUSER shop (+ping)");
  await run(
    shop,
    "PSUBSCRIBE __keyevent*, SUBSCRIBE __keyspace@0__:private, PSUBSCRIBE *space@1?__:*, SUBSCRIBE news",
  );
  const writes =
    "SET private v, GET missing, SELECT 10, SET private v, SELECT 1, SET own v, PUBLISH news hello, SELECT 0";
  await run(admin, writes);
  assert.deepEqual(await pushesOf(shop), ["own", "hello"]);
  await run(admin, `ACL SETUSER shop db=10, ${writes}`);
  assert.deepEqual((await pushesOf(shop)).sort(), ["hello", "private", "set"]);
});

test("tracking reports only the changes in allowed databases", async (t) => {
  const { admin, shop, connect } = await start(t);
  const broadcast = await connect();
  const unconfined = await connect();
  await run(shop, "CLIENT TRACKING ON, GET both");
  await run(broadcast, "CLIENT TRACKING ON BCAST");
  await run(unconfined, "AUTH default any, CLIENT TRACKING ON BCAST");
  await run(admin, "MSET private 1 both 1");
  assert.deepEqual(
    [await pushesOf(shop), await pushesOf(broadcast), await pushesOf(unconfined)],
    [[], [], ["both,private"]],
  );
  await run(admin, "MULTI, SET first 1, SELECT 1, MSET own 1 both 1, SELECT 2, MSET last 1 both 1, EXEC");
  assert.deepEqual([await pushesOf(shop), await pushesOf(broadcast)], [["both"], ["both,own"]]);
  assert.deepEqual(
    new Set(String(await pushesOf(unconfined)).split(",")),
    new Set(["first", "own", "both", "last"]),
  );
});

test("watches, monitors and waits for a lock end when their user loses the database", async (t) => {
  const { admin, shop, connect } = await start(t);
  await run(admin, "ACL SETUSER shop alldbs");
  const [watcher, monitor] = [await connect(), await connect()];
  const [held, waiting] = await run(admin, "LEASE GRANT 60000, LEASE GRANT 60000");
  await run(admin, `SELECT 1, LOCK TRY lock ${held}`);
  await run(watcher, "WATCHKEYS PREFIX k");
  await run(monitor, "MONITOR");
  const acquired = run(shop, `LOCK ACQUIRE lock ${waiting}`);
  await until(async () => (await admin.call("DBSIZE")) === 2);
  await run(admin, "ACL SETUSER shop db=2");
  assert.deepEqual(await acquired, [denied]);
  await Promise.all([watcher.rest(), monitor.rest()]);
  await until(async () => (await admin.call("DBSIZE")) === 1);
});
