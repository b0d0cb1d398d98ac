import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { program, startAtTerminal } from "../support/command-line.ts";
import { type ProgramName, requireProgram } from "../support/programs.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { Following, Load, Store } from "./following.ts";
import { importFrom } from "./source-keys.ts";

const script = requireProgram("script" as ProgramName);

/** Defines a test with a Redis that has one key, and an empty kvorum. */
function pairTest(
  name: string,
  body: (theirs: Store, ours: Store) => Promise<void>,
  skip: string | false = false,
): void {
  test(name, { skip: redis.skip || skip }, async () => {
    await using server = await startRedis();
    await using node = await LiveServer.start();
    using theirs = new Store(server);
    using ours = new Store(node);
    await theirs.call("SET first 1");
    await body(theirs, ours);
  });
}

async function assertFails({ running }: Following, message: RegExp): Promise<void> {
  const { code, stderr } = await running.ended;
  assert.match(stderr, message);
  assert.equal(code, 1);
}

pairTest(
  "Enter finishes the import at a terminal",
  async (theirs, ours) => {
    const args = ["import", `redis://${theirs.address}`, "-c", ours.address, "--follow", "--delete"];
    await ours.call("SET extra 1");
    const terminal = startAtTerminal(script.path, args, {});
    await terminal.sees(/press Enter.*caught up, but the finish will delete 1 key/s);
    await terminal.type("delete\r", /caught up: 0 keys pending, lag 0.0 s/);
    assert.equal(await ours.call("EXISTS extra"), 0);
    await terminal.type("\r", /copied 1 key/);
    assert.equal((await terminal.ended).code, 0);
  },
  script.skip,
);

pairTest("the finish fails while clients write, even if no value changes", async (theirs, ours) => {
  await theirs.run("XADD s 1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >");
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const)
    for (const write of ["SET first 1", "XCLAIM s g c 0 1"]) {
      await using following = new Following(from, to);
      await following.caughtUp();
      void following.finish();
      await until(() => from.call(write).then(() => !following.running.isAlive), 100);
      await assertFails(following, /writes to the source have not stopped/);
    }
});

pairTest("changes of consumer groups, functions and users are copied", async (theirs, ours) => {
  const changes = [
    "XACK # g 1",
    "XCLAIM # g d 0 1",
    "XAUTOCLAIM # g d 0 0",
    "XSETID # 9",
    "XGROUP SETID # g 0",
    "XGROUP DESTROY # g",
    "XGROUP CREATECONSUMER # g d",
    "XGROUP DELCONSUMER # g c",
    "XREADGROUP GROUP g c STREAMS # 0",
    "XREADGROUP GROUP g d STREAMS # >",
  ];
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const) {
    for (const i of changes.keys())
      await from.run(
        `DEL ${i}`,
        `XADD ${i} 1 f v`,
        `XGROUP CREATE ${i} g 0`,
        `XREADGROUP GROUP g c STREAMS ${i} >`,
      );
    await from.nodes.askOrThrow(0, [
      "FUNCTION",
      "LOAD",
      "#!lua name=old\nredis.register_function('f', function() end)",
    ]);
    await from.run("ACL SETUSER gone on >a", "ACL SETUSER changed on >a");
    await to.call("ACL DELUSER changed");
    await using following = new Following(from, to);
    await following.caughtUp();
    await from.run(...changes.map((line, i) => line.replace("#", String(i))));
    await from.run("FUNCTION DELETE old", "ACL DELUSER gone", "ACL SETUSER changed +get");
    await following.finishAndVerify();
    assert.deepEqual([await to.call("FUNCTION LIST"), await to.call("ACL GETUSER gone")], [[], null]);
  }
});

pairTest("an import that is aborted, or cannot copy a key, does not exit with 0", async (theirs, ours) => {
  await using aborted = new Following(theirs, ours);
  await aborted.caughtUp();
  await assertFails(new Following(ours, theirs), /the source of another import/);
  await aborted.running.stop();
  await assertFails(aborted, /interrupted/);

  await using unread = new Following(theirs, ours);
  unread.running.process.stderr!.destroy();
  assert.equal((await unread.running.ended).code, 1);

  await ours.run("HSET ttl f v", "HEXPIRE ttl 9000 FIELDS 1 f", "ACL SETUSER app +get +set");
  await theirs.call("ACL SETUSER app +get");
  await using back = new Following(ours, theirs);
  await back.caughtUp("not copied: hash field TTLs");
  await back.finish();
  await assertFails(back, /hash field TTLs need Redis 7.4 .*, 1 key: "ttl"/);
  await assertFails(back, /other permissions.*1 user: app/);
});

pairTest(
  "the permissions in the manual suffice, and unsuitable sources are refused",
  async (theirs, ours) => {
    await assertFails(new Following(ours, theirs), /the source has no keys/);
    const login = ["--source-user", "reader", "--source-password", "secret"];
    await theirs.call(
      "ACL SETUSER reader on >secret ~* +@read +@connection +info +function|list +acl|list -client|tracking",
    );
    await assertFails(
      new Following(theirs, ours, ...login),
      /needs CLIENT TRACKING.*import without --follow/,
    );
    assert.equal(await ours.call("DBSIZE"), 0);
    await theirs.call("ACL SETUSER reader +@connection");
    await using following = new Following(theirs, ours, ...login);
    await following.caughtUp("warning: a rollback would not work: .* \\+del \\+restore\ncopying all keys");
    await following.finishAndVerify();
    await using replica = await startRedis(
      "--replica-read-only",
      "no",
      "--replicaof",
      ...theirs.address.split(":"),
    );
    await assertFails(new Following(ours, new Store(replica)), /is a writable replica/);
  },
);

pairTest(
  "a destination that cannot be written is refused before anything is deleted",
  async (theirs, ours) => {
    for (const store of [theirs, ours])
      await store.run("MSET first 1 second 2", "ACL SETUSER writer on >secret ~* +@all -restore");
    for (const [from, to] of [
      [theirs, ours],
      [ours, theirs],
    ] as const) {
      await to.call("SET extra 1");
      await assertFails(
        new Following(from, to, "--user", "writer", "--password", "secret"),
        /destination cannot be used.* \+restore/,
      );
      assert.deepEqual([await to.call("DEL extra"), await to.call("DBSIZE")], [1, 2]);
    }
    await using limited = await startRedis("--rename-command", "PEXPIRETIME", "");
    await assertFails(new Following(ours, new Store(limited)), /lacks pexpiretime/);
  },
);

pairTest("the deletion of most keys waits for a confirmation or the finish", async (theirs, ours) => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "finish");
  await theirs.call("MSET a 1 b 2 c 3");
  await ours.call("MSET x 1 y 2");
  await using following = new Following(theirs, ours, "--finish-file", file);
  await following.caughtUp("will delete 2 of the destination's 2 keys");
  await theirs.call("CLIENT KILL TYPE normal");
  await following.caughtUp("will delete 2 of the destination's 6 keys");
  assert.equal(await ours.call("EXISTS x y"), 2);
  await theirs.call("SET y 3");
  writeFileSync(`${file}.delete-2`, "");
  await until(async () => String(await ours.call("MGET x y")) === ",3", 20);
  await theirs.call("FLUSHALL");
  await following.caughtUp("will delete 5 of");
  assert.equal(await ours.call("DBSIZE"), 5);
  assert.deepEqual([(await following.finish()).code, await ours.call("DBSIZE")], [0, 0]);
});

pairTest("a repeated import still defers the deletion", async (theirs, ours) => {
  for (let i = 0; i < 100; i++) await theirs.call(`SET key:${i} 1`);
  await ours.call("MSET x 1 y 2");
  for (const total of [2, 103]) {
    await using following = new Following(theirs, ours);
    await following.caughtUp(`will delete 2 of the destination's ${total} keys`);
    assert.equal(await ours.call("EXISTS x y"), 2);
    if (total > 2) await following.finishAndVerify();
  }
});

pairTest("swapped addresses destroy no value before the finish", async (theirs, ours) => {
  await theirs.call("MSET shared real a real b real");
  await ours.call("MSET shared test c 1 d 1 e 1");
  for (const run of [1, 2]) {
    await using following = new Following(ours, theirs);
    await following.running.sees(/caught up, but the finish will delete \d keys and overwrite \d/, "stderr");
    await following.caughtUp(`at ${theirs.address}, .* overwrite .* may be swapped`);
    await theirs.call("CLIENT KILL TYPE normal");
    await following.caughtUp("comparing all keys again");
    await ours.run("MSET shared changed a test b test", "DEL b", `SET c run${run}`);
    await until(async () => String(await theirs.call("GET c")) === `run${run}`, 20);
    assert.equal(String(await theirs.call("MGET shared a b")), "real,real,real");
    if (run === 2) await following.finishAndVerify();
  }
});

pairTest("a large collection is not written whole after a change", async (theirs, ours) => {
  const received = async (): Promise<number> =>
    Number(/total_net_input_bytes:(\d+)/.exec(String(await theirs.call("INFO")))![1]);
  for (let i = 0; i < 30; i++) await ours.call(`HSET large ${i} ${"x".repeat(50_000)}`);
  await using following = new Following(ours, theirs);
  await following.caughtUp();
  const before = await received();
  await ours.call("HSET large new 1");
  await until(async () => (await theirs.call("HLEN large")) === 31, 20);
  assert.ok((await received()) - before < 500_000);
  // The elements that the import remembers must not outlast a smaller value of the key.
  await ours.run("RENAME large saved", "HSET large small 1");
  await until(async () => (await theirs.call("HLEN large")) === 1, 20);
  await ours.call("RENAME saved large");
  await following.finishAndVerify();
});

pairTest("the etcd database, and databases that the URL does not name, are left alone", async (theirs) => {
  const node = await SpawnedNode.start("--etcd-database", "5");
  await using _stop = { [Symbol.asyncDispose]: () => node.kill() };
  using ours = new Store(node);
  for (const [path, db] of [
    ["", 5],
    ["/0", 2],
  ] as const) {
    await ours.call("SET first kept", db);
    await using following = new Following({ address: theirs.address + path }, ours);
    await following.caughtUp();
    await theirs.call("INCR first");
    await following.finishAndVerify();
    assert.equal(String(await ours.call("GET first", db)), "kept");
  }
});

pairTest("only writes to the selected database prevent the finish", async (theirs, ours) => {
  await theirs.call("SET counter 1 EX 9000", 3);
  const load = new Load(theirs);
  const source = { address: `${theirs.address}/3` };
  await using following = new Following(source, ours);
  await following.caughtUp();
  await following.finishAndVerify();
  await using busy = new Following(source, ours);
  await busy.caughtUp();
  void busy.finish();
  await until(() => theirs.call("INCR counter", 3).then(() => !busy.running.isAlive), 100);
  await load.stop();
  await assertFails(busy, /writes to the source have not stopped/);
});

pairTest("servers with requirepass are followed in both directions", async (theirs) => {
  const node = await SpawnedNode.start("--requirepass", "secret");
  await using _stop = { [Symbol.asyncDispose]: () => node.kill() };
  using ours = new Store(node);
  await theirs.call("CONFIG SET requirepass secret");
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const) {
    await using following = new Following(from, to, "--source-password", "secret", "--password", "secret");
    await following.caughtUp();
    await following.finishAndVerify();
    if (from === ours)
      assert.match(following.running.stdout, /set requirepass on each node of the destination/);
  }
});

pairTest("a leased key gets a TTL at the finish, and is reported", async (theirs, ours) => {
  await ours.call("SET first 1");
  await using following = new Following(ours, theirs);
  await following.caughtUp();
  await ours.call(`LEASE SET ${await ours.call("LEASE GRANT 600000")} lock owner`);
  await following.finish();
  await assertFails(following, /lease replaced by a TTL.*"lock"/);
  assert.ok(Number(await theirs.call("TTL lock")) > 0);
});

test("conflicting options are usage errors", async () => {
  await using node = await LiveServer.start();
  const url = `redis://127.0.0.1:${node.port}`;
  for (const [message, source, ...options] of [
    [/add --delete/, url],
    [/needs a redis:\/\/ source/, "dump.rdb", "--delete"],
    [/already exists/, url, "--delete", "--finish-file", program],
  ] as const) {
    const { code, stderr } = await importFrom(source, node.port, "--follow", ...options);
    assert.match(stderr, message);
    assert.equal(code, 2);
  }
});
