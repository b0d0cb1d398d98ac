import assert from "node:assert/strict";
import { test } from "node:test";
import { redis, redis8, startRedis } from "../../../test/support/redis-server.ts";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { converse, testBesideRedis } from "../../../test/support/server-harness.ts";
import { until } from "../../../test/support/until.ts";

testBesideRedis({
  "ACL refuses": [
    "acl",
    "acl nonsense",
    "acl setuser",
    'acl setuser "a b"',
    "acl setuser u +nonsense",
    "acl setuser u +@nonsense",
    "acl setuser u nonsense",
    "acl setuser u (+get ~a",
    "acl setuser u +config|nonsense",
    "acl setuser u +config|get|appendonly",
    "acl setuser u -get|a|b",
    "acl setuser u #12",
    "acl setuser u <unknown",
    "acl setuser u ~* ~a",
    "acl setuser u &* &a",
    "acl setuser u %X~a",
    "acl getuser u",
    "acl deluser default",
    "acl deluser u v",
    "acl genpass 0",
    "acl genpass 5000",
    "acl genpass x",
    "acl cat nonsense",
    "acl log x",
    "acl cat string hash",
    "acl genpass 8 8",
    "acl log 1 1",
    "acl users",
    "acl list",
    "acl whoami",
  ],
  "hashes of passwords are taken and given away": [
    "acl setuser h on #34344e4d60c2b6d639b7bd22e18f2b0b91bc34bf0ac5f9952744435093cfb4e6 +acl",
    "acl list",
    "auth h passwd4",
    "acl whoami",
    "acl setuser h !34344e4d60c2b6d639b7bd22e18f2b0b91bc34bf0ac5f9952744435093cfb4e6",
    "auth h passwd4",
  ],
});

testBesideRedis(
  {
    "a user that may do a few things": [
      "acl setuser joe on >secret +get +set +config|get +select|1 ~joe:* %R~all:* &news:*",
      "auth joe secret",
      "acl whoami",
      "set joe:1 a",
      "get joe:1",
      "get all:1",
      "set all:1 a",
      "get other",
      "incr joe:1",
      "config get nothing",
      "config set a b",
      "select 1",
      "select 2",
      "publish news:1 a",
      "multi",
      "set joe:2 b",
      "incr joe:2",
      "exec",
      "reset",
      "acl whoami",
      "acl deluser joe",
    ],
    "a client that deletes its own user gets the reply": [
      "acl setuser leaving on nopass +acl",
      "auth leaving any",
      "acl deluser leaving",
      "ping",
    ],
    "DEBUG checks permissions before its subcommand": [
      "acl setuser tester on nopass +debug|object",
      "auth tester any",
      "debug nonsense",
      "debug object",
      "auth default any",
      "acl deluser tester",
    ],
    channels: [
      "acl setuser reader on nopass +@all ~* resetchannels &news:* &plain",
      "auth reader whatever",
      "publish news:1 a",
      "publish plain a",
      "publish other a",
      "spublish other a",
      "psubscribe news:1",
      "subscribe other",
      "auth default x",
      "acl deluser reader",
    ],
    selectors: [
      "acl setuser both on nopass +get ~a* (+set ~b*) (+incr %W~c*)",
      "acl dryrun both get a1",
      "acl dryrun both get b1",
      "acl dryrun both set b1 x",
      "acl dryrun both set c1 x",
      "acl dryrun both incr c1",
      "acl dryrun both incr",
      "acl dryrun both nonsense",
      "acl dryrun nobody get a",
      "acl setuser both clearselectors",
      "acl dryrun both set b1 x",
      "acl deluser both",
    ],
    "scripts and functions have the permissions of their user": [
      "acl setuser joe on nopass +@all -incr -@hash -config|get ~a %R~r &news",
      "set r 5",
      "auth joe x",
      `eval "return redis.call('set', KEYS[1], 1)" 1 a`,
      `eval "return redis.call('set', KEYS[1], 1)" 1 b`,
      `eval "return redis.call('set', 'b', 1)" 0`,
      `eval "return redis.pcall('set', 'b', 1)" 0`,
      `eval "return redis.call('get', 'r')" 0`,
      `eval_ro "return redis.call('get', 'r')" 0`,
      `eval_ro "return redis.call('get', 'b')" 0`,
      `eval "return redis.call('set', 'r', 1)" 0`,
      `eval "return redis.call('incr', 'a')" 0`,
      `eval "return redis.call('hget', 'a', 'f')" 0`,
      `eval "return redis.call('decr', 'a')" 0`,
      `eval "return {redis.acl_check_cmd('set','a',1), redis.acl_check_cmd('set','r',1), redis.acl_check_cmd('get','r')}" 0`,
      `eval "return {redis.acl_check_cmd('incr','a'), redis.acl_check_cmd('config','get','x')}" 0`,
      `eval "return {redis.acl_check_cmd('config','set','x','y'), redis.acl_check_cmd('publish','news','x')}" 0`,
      `eval "return redis.acl_check_cmd('publish','olds','x')" 0`,
      `eval "return redis.acl_check_cmd('nonsense')" 0`,
      `eval "return redis.acl_check_cmd()" 0`,
      `eval "return redis.acl_check_cmd('config','nonsense')" 0`,
      "multi",
      `eval "return redis.call('get', 'r')" 0`,
      `eval "return redis.call('get', 'b')" 0`,
      "exec",
      "auth default x",
      "acl setuser joe -eval",
      "auth joe x",
      `eval "return 1" 0`,
      "evalsha e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0",
    ],
    "HELLO logs in": [
      "acl setuser ann on >secret +acl +hello",
      "hello 2 auth ann secret setname x",
      "acl whoami",
      "client getname",
    ],
  },
  redis8,
);

test("rules for commands are shown in the order in which they apply, without those that others replaced", async () => {
  await using live = await LiveServer.start();
  const cases: readonly (readonly [rules: string, shown: string])[] = [
    ["+@all -@hash -@slow +hget", "+@all -@hash -@slow +hget"],
    ["-@hash", "+@all -@slow +hget -@hash"],
    ["+@hash", "+@all -@slow +hget +@hash"],
    ["+@all", "+@all"],
    ["-@all +@HASH +@hash +HGET +hget", "-@all +@hash +hget"],
    ["-@all +client|list +config|get +config", "-@all +client|list +config"],
    ["+@all -client|kill", "+@all -client|kill"],
  ];
  for (const [rules, shown] of cases) {
    const reply = await converse(live.port, [`acl setuser joe ${rules}`, "acl getuser joe"]);
    assert.match(reply, new RegExp(`\\r\\n${shown.replace(/[+|]/g, "\\$&")}\\r\\n`), rules);
  }
});

test("a client cannot borrow another user's permissions", async () => {
  await using live = await LiveServer.start();
  await converse(live.port, ["acl setuser joe on nopass +@all ~a"]);
  const lent = `kvorum as default eval "return redis.call('set', 'b', 1)" 0`;
  const reply = await converse(live.port, ["auth joe x", lent, "multi", lent]);
  assert.match(reply, /^\+OK\r\n-ERR unknown subcommand .*\r\n\+OK\r\n-ERR unknown subcommand /);
  assert.match(await converse(live.port, ["exists b"]), /^:0/);
});

test("ACL LOG names what scripts were denied, as Redis does", redis, async () => {
  await using theirs = await startRedis();
  await using ours = await LiveServer.start();
  const logs: unknown[] = [];
  for (const { port } of [theirs, ours]) {
    using joe = await RawClient.connect(port);
    using admin = await RawClient.connect(port);
    await admin.call("ACL", "SETUSER", "joe", "on", "nopass", "+@all", "-incr", "~a");
    await joe.call("AUTH", "joe", "x");
    await joe.call("EVAL", "redis.pcall('set', 'b', 1) return redis.pcall('set', 'b', 1)", "0");
    await joe.call("EVAL_RO", "return redis.acl_check_cmd('get', 'c')", "0");
    await joe.call("MULTI");
    await joe.call("EVAL", "return redis.call('incr', 'a')", "0");
    await joe.call("EXEC");
    const entries = (await admin.call("ACL", "LOG")) as string[][];
    // The count, reason, context, object and user, each after its name; then the client.
    const id = String(await joe.call("CLIENT", "ID"));
    logs.push(entries.map((entry) => [...entry.slice(0, 10), entry.join(" ").includes(`id=${id} `)]));
  }
  assert.equal((logs[0] as unknown[]).length, 2);
  assert.deepEqual(logs[1], logs[0]);
});

test("a script sent as a numbered session write has its user's permissions", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await client.call("ACL", "SETUSER", "joe", "on", "nopass", "+@all", "~a");
  await client.call("AUTH", "joe", "");
  const id = String(await client.call("SESSION", "OPEN", "10000"));
  const script = "return redis.pcall('set', ARGV[1], 1)";
  const run = (number: string, key: string) =>
    client.call("SESSION", "ID", id, number, "1", "EVAL", script, "0", key);
  assert.equal(await run("1", "a"), "OK");
  assert.match(String(await run("2", "b")), /^-ERR ACL failure in script: No permissions/);
});

test("EXEC executes nothing if its user has lost a permission since queuing", async () => {
  await using live = await LiveServer.start();
  using joe = await RawClient.connect(live.port);
  using admin = await RawClient.connect(live.port);
  await admin.call("ACL", "SETUSER", "joe", "on", "nopass", "+@all", "~*", "&*");
  await joe.call("AUTH", "joe", "");
  const script = ["EVAL", "return redis.pcall('set', 'c', 1)", "0"];
  for (const words of [["MULTI"], ["SET", "a", "1"], ["SET", "b", "1"], script]) await joe.call(...words);
  await admin.call("ACL", "SETUSER", "joe", "resetkeys", "~a");
  assert.match(String(await joe.call("EXEC")), /^-EXECABORT .*NOPERM /);
  assert.equal(await admin.call("EXISTS", "a", "b", "c"), 0);
  await admin.call("ACL", "SETUSER", "joe", "~*");
  for (const words of [["MULTI"], ["SET", "a", "1"], script]) await joe.call(...words);
  // What the script does is checked as well, although its user could do everything when it was queued.
  await admin.call("ACL", "SETUSER", "joe", "resetkeys", "~a");
  assert.match(JSON.stringify(await joe.call("EXEC")), /^\["OK","-ERR ACL failure in script/);
});

test("a client is disconnected when its user is deleted or loses access to its subscriptions", async () => {
  await using live = await LiveServer.start();
  await converse(live.port, ["acl setuser joe on nopass ~* &news +@all"]);
  for (const change of ["acl setuser joe resetchannels", "acl deluser joe"]) {
    const client = await RawClient.connect(live.port);
    await client.call("AUTH", "joe", "x");
    if (change.startsWith("acl setuser")) await client.call("SUBSCRIBE", "news");
    await converse(live.port, [change]);
    await client.rest();
  }
});

test("a blocked command fails when its user loses access to its key, and the denial is counted", async () => {
  await using live = await LiveServer.start();
  using admin = await RawClient.connect(live.port);
  await admin.call("ACL", "SETUSER", "joe", "on", "nopass", "+@all", "~*");
  const [lost, kept] = ["a", "b"].map((key) => converse(live.port, ["auth joe x", `blpop ${key} 0`]));
  await until(async () => String(await admin.call("INFO", "clients")).includes("blocked_clients:2"), 0);
  await admin.call("ACL", "SETUSER", "joe", "resetkeys", "~b");
  for (const key of ["a", "b"]) await admin.call("RPUSH", key, "job");
  assert.match(await lost!, /-NOPERM No permissions to access a key/);
  assert.match(await kept!, /job/);
  assert.equal(await admin.call("LLEN", "a"), 1);
  assert.match(String(await admin.call("INFO", "stats")), /acl_access_denied_key:1\r/);
  assert.match(String(await admin.call("ACL", "LOG")), /cmd=blpop .*,entry-id,0,timestamp-created,\d{13},/);
});
