import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** Users' key patterns also apply to commands that access keys without naming each one. */
let live: LiveServer;
let admin: RawClient;
before(async () => {
  live = await LiveServer.start();
  admin = await RawClient.connect(live.port);
});
after(async () => {
  admin[Symbol.dispose]();
  await live[Symbol.asyncDispose]();
});

async function joeWith(rules: string): Promise<RawClient> {
  assert.equal(await admin.call("ACL", "SETUSER", "joe", "reset", "on", "nopass", ...rules.split(" ")), "OK");
  const joe = await RawClient.connect(live.port);
  await joe.call("AUTH", "joe", "x");
  return joe;
}

test("a pattern must cover all keys that a command can reach", async () => {
  for (const [patterns, command, isAllowed] of [
    ["~app/*", "RANGE PREFIX app/", true],
    ["~app/*", "RANGE PREFIX app", false],
    ["~app/*", "RANGE FROM app/x TO app0", true],
    ["~app/*", "RANGE FROM app/x TO app00", false],
    ["~app/*", "RANGE FROM app/x TO app1", false],
    ["~app/*", "RANGE FROM app/", false],
    ["%W~app/*", "RANGE PREFIX app/", false],
    ["%R~*", "RANGE FROM a", true],
    ["~*/locks/*", "RANGE PREFIX app/locks/", true],
    ["~app", "RANGE PREFIX app", false],
    ["~app", "RANGE FROM app TO app\0", true],
    ["~app\\*", "RANGE PREFIX app*", false],
    ["~app[*", "RANGE PREFIX app*", false],
    ["~app/*", "CHANGES PREFIX other", false],
    ["~app/*", "WATCHKEYS PREFIX other", false],
    ["~app/* -@all +@read", "CHANGES PREFIX app/", true],
    ["~app/* -@read", "WATCHKEYS PREFIX app/", false],
    ["~app/*", "SORT app/list BY nosort GET # GET app/*->name", true],
    ["~app/*", "SORT app/list BY other*", false],
    ["~app/*", "SORT_RO app/list GET *", false],
    ["~b*", "SORT b STORE by STORE other", false],
    ["~app/*", "GEORADIUS app/g 0 0 1 km STORE app/a", true],
    ["~app/*", "GEORADIUS app/g 0 0 1 km STORE app/a STORE other", false],
    ["~app/*", "GEORADIUSBYMEMBER app/g m 1 km STOREDIST app/a STOREDIST other", false],
    ["~app/*", "ETCD RANGE x", false],
    ["%R~*", "ETCD RANGE x", true],
    ["%R~*", "ETCD PUT x", false],
    ["%W~*", "ETCD TXN x", false],
    ["~app/*", "BACKUP BEGIN", false],
    ["%R~*", "BACKUP BEGIN", true],
  ] as const) {
    using _ = await joeWith(`+@all ${patterns}`);
    const verdict = String(await admin.call("ACL", "DRYRUN", "joe", ...command.split(" ")));
    assert.match(verdict, isAllowed ? /^OK$/ : /no permissions/, `${patterns}: ${command}`);
  }
});

test("ranges and leases of others are refused alone, in transactions and in scripts", async () => {
  using joe = await joeWith("+@all ~app/*");
  const lease = String(await admin.call("LEASE", "GRANT", "600000"));
  for (const key of ["app/a", "app/b"]) await joe.call("LEASE", "SET", lease, key, "1");
  assert.deepEqual(await joe.call("LEASE", "KEYS", lease), ["app/a", "app/b"]);
  assert.equal(await joe.call("LEASE", "ID", "app/a"), Number(lease));
  await admin.call("LEASE", "SET", lease, "app0", "1");
  for (const words of [
    ["LEASE", "ID", "app0"],
    ["LEASE", "LIST"],
    ["LOCK", "LIST"],
    ["RANGE", "PREFIX", ""],
    ["SORT", "app/list", "GET", "*"],
    ["LEASE", "SET", lease, "app/c", "1"],
    ...["KEYS", "RENEW", "REVOKE"].map((word) => ["LEASE", word, lease]),
  ]) {
    assert.match(String(await joe.call(...words)), /^-NOPERM/);
    assert.match(
      String(await joe.call("EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words)),
      /No permissions to access/,
    );
    await joe.call("MULTI");
    assert.match(String(await joe.call(...words)), /^-NOPERM/);
    await joe.call("DISCARD");
  }
  assert.equal(await admin.call("DEL", "app0"), 1);
  assert.equal(await joe.call("LEASE", "REVOKE", lease), 1);
});

test("a user locks and watches within its prefix", async () => {
  using _ = await joeWith("+@all ~app/*");
  await using client = new KvClient({ addresses: `127.0.0.1:${live.port}`, username: "joe", password: "x" });
  const first = await client.lock("app/lock");
  const second = client.lock("app/lock");
  await until(async () => / cmd=(changes|watchkeys) /.test(String(await admin.call("CLIENT", "LIST"))), 0);
  await first[Symbol.asyncDispose]();
  await (await second)[Symbol.asyncDispose]();
  await assert.rejects(client.watch("other/")[Symbol.asyncIterator]().next(), /No permissions/);
});

test("watchers are disconnected when their user loses keys", async () => {
  for (const command of ["watchkeys", "changes"]) {
    using joe = await joeWith("+@all ~app/*");
    const id = String(await joe.call("CLIENT", "ID"));
    joe.send(`HELLO 3\r\n${command} PREFIX app/\r\n`);
    await until(
      async () => String(await admin.call("CLIENT", "LIST", "ID", id)).includes(` cmd=${command} `),
      0,
    );
    await admin.call("ACL", "SETUSER", "joe", "resetkeys");
    await joe.rest();
  }
});

test("a key that was too costly to match does not disable its pattern", async () => {
  const name = `${"a".repeat(1_000)}b`;
  using joe = await joeWith(`+@all ~*${name}`);
  assert.match(String(await joe.call("GET", "a".repeat(60_000))), /^-NOPERM/);
  assert.equal(await joe.call("GET", name), null);
});

test("a user with limited permissions can use only the sessions that it has opened", async () => {
  using joe = await joeWith("~cart:* +@all -@admin");
  const id = String(await admin.call("SESSION", "OPEN", "60000"));
  await admin.call("SET", "secret", "hidden");
  assert.equal(await admin.call("SESSION", "ID", id, "1", "1", "GETDEL", "secret"), "hidden");
  for (const words of [`ID ${id} 1 1 SET cart:1 x`, `ID ${id} 2 1 SET cart:1 x`, `CLOSE ${id}`])
    assert.match(String(await joe.call("SESSION", ...words.split(" "))), /^-NOSESSION /, words);
  await joe.call("MULTI");
  assert.match(String(await joe.call("SESSION", "ID", id, "2", "1", "EXEC")), /^-NOSESSION /);
  assert.equal(await admin.call("SESSION", "ID", id, "2", "1", "INCR", "secret"), 1);

  const own = String(await joe.call("SESSION", "OPEN", "60000"));
  for (let i = 0; i < 2; i++)
    assert.equal(await joe.call("SESSION", "ID", own, "1", "1", "INCR", "cart:2"), 1);
  assert.match(String(await joe.call("SESSION", "CLOSE", String(Number(own) + 100))), /^-TRYAGAIN /);
  assert.deepEqual(
    [await joe.call("SESSION", "CLOSE", own), await joe.call("SESSION", "CLOSE", own)],
    [1, 0],
  );
  assert.equal(live.server.replica.store.users.sessionOwners.find(Number(own)), undefined);
});

test("the text protocol accepts a user name before the password", async () => {
  await admin.call("ACL", "SETUSER", "ann", "on", ">two words", "~ann:*", "+@all");
  using ann = await RawClient.connect(live.port);
  ann.send("AUTH ann two words\nGET secret\nQUIT\n");
  assert.equal(await ann.line(), "OK");
  assert.match(await ann.line(), /NOPERM/);
});
