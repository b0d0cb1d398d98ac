import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { program, Running, startAtTerminal } from "../support/command-line.ts";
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

pairTest("the runbook in the manual migrates and rolls back without losing a write", async (theirs, ours) => {
  using folder = new TemporaryFolder();
  const page = readFileSync(join(import.meta.dirname, "../../../docs/guides/migration.md"), "utf8");
  const runbook = page.split("\n## ").find((section) => section.startsWith("Migrate and roll back"))!;
  const lines = [
    `kvorum() { "${process.execPath}" "${program}" "$@"; }`,
    'stop_writes() { echo "stop"; read line; }',
    'start_app() { echo "start $1"; read line; }',
    ...[...runbook.matchAll(/```sh\n(.*?)```/gs)].map(([, commands]) => commands),
  ];
  const environment = { REDIS: theirs.address, KVORUM: ours.address };
  const shell = new Running("sh", ["-c", lines.join("\n")], { directory: folder.path, environment });
  let increments = 0;
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const) {
    const load = new Load(from);
    await shell.sees(/^stop$/m);
    await load.progress();
    await load.stop();
    increments += load.rounds;
    assert.match(await shell.type("\n", /start .*\n/), new RegExp(`start ${to.address}`));
    assert.equal(Number(await to.call("GET counter")), increments);
    shell.process.stdin!.write("\n");
  }
  assert.equal((await shell.ended).code, 0);
});

pairTest(
  "Enter finishes the import at a terminal",
  async (theirs, ours) => {
    const args = ["import", `redis://${theirs.address}`, "-c", ours.address, "--follow", "--delete"];
    const terminal = startAtTerminal(script.path, args, {});
    await terminal.sees(/press Enter.*caught up: 0 keys pending, lag 0.0 s/s);
    await terminal.type("\r", /copied 1 keys/);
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
    await following.caughtUp();
    await following.finishAndVerify();
    await using replica = await startRedis("--replicaof", ...theirs.address.split(":"));
    await assertFails(new Following(new Store(replica), ours), /is a replica/);
  },
);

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
