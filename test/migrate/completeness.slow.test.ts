import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "ioredis";
import { runKvorum } from "../support/command-line.ts";
import { requireRight } from "../support/programs.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { startCluster } from "./redis-cluster.ts";
import { connect, importFrom } from "./source-keys.ts";

const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const valkeyPath = process.env.KVORUM_TESTS_VALKEY_9 ?? "";
const valkey = requireRight(
  existsSync(valkeyPath),
  "import from Valkey 9 unless KVORUM_TESTS_VALKEY_9 is the path of its valkey-server",
  "other tests import from a Redis cluster",
);

test("users and functions of a running Redis are copied and verified", redis, async () => {
  await using source = await startRedis();
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await theirs.call("FUNCTION", "LOAD", library);
  const rules = ["on", ">secret", "~cart:*", "&orders", "+@all", "-set", "-psync", "(%R~price:* +get)"];
  await theirs.call("ACL", "SETUSER", "shop", ...rules);
  const url = `redis://127.0.0.1:${source.port}`;
  const before = await importFrom(url, target.port, "--verify");
  const missing =
    "functions missing in the cluster, 1 library: lib\nusers missing in the cluster, 1 user: shop\n";
  deepEqual([before.code, before.stderr], [1, missing]);
  const copied = await importFrom(url, target.port);
  deepEqual([copied.code, copied.stderr], [0, ""]);
  match(copied.stdout, /\nfunction libraries loaded: 1\nusers created: shop\n/);
  const after = await importFrom(url, target.port, "--verify");
  deepEqual([after.code, after.stderr], [0, ""]);
  await ours.call("AUTH", "shop", "secret");
  deepEqual([await ours.call("FCALL", "one", 0), await ours.get("price:1")], [1, null]);
  await rejects(ours.set("cart:1", 1), /NOPERM/);
  await rejects(ours.get("other"), /NOPERM/);

  await theirs.call("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read", "+@connection", "+info");
  const restricted = url.replace("//", "//reader:secret@");
  const refused = await importFrom(restricted, target.port);
  match(refused.stderr, /^not copied: the functions: .*NOPERM.*\nnot copied: the users: .*--no-users/);
  equal(refused.code, 1);
  equal((await importFrom(restricted, target.port, "--no-users", "--no-functions")).code, 0);
});

test("copied users neither lock the operator out nor open the cluster", redis, async () => {
  await using source = await startRedis();
  await using target = await LiveServer.start({ requirepass: "ours" });
  await using theirs = connect(source.port);
  await using ours = connect(target.port, 0, "ours");
  await ours.call("ACL", "SETUSER", "app", "on", ">ours", "~app:*", "+get");
  const before = await ours.call("ACL", "LIST");
  for (const name of ["app", "root"])
    await theirs.call("ACL", "SETUSER", name, "on", ">theirs", "~*", "+@all");
  await theirs.call("ACL", "SETUSER", "guest", "on", "nopass", "~*", "+@all");
  await theirs.call("ACL", "SETUSER", "default", "off");
  const url = `redis://app:theirs@127.0.0.1:${source.port}`;
  const { code, stderr } = await importFrom(url, target.port, "--password", "ours");
  deepEqual(stderr.replaceAll(/ \(.*\)/g, "").split("\n"), [
    "users with other permissions in the cluster, 1 user: app",
    "the default user is restricted in the source, 1 user: default",
    "users without a password, which would open the cluster to everybody, 1 user: guest",
    "users that would replace the default user as root in etcd's API, 1 user: root",
    "",
  ]);
  deepEqual([code, await ours.call("ACL", "LIST")], [1, before]);
});

test("all databases of a Valkey cluster are copied, with each node's users", valkey, async () => {
  const [one, other] = await startCluster(valkeyPath, "--cluster-databases", "16");
  await using first = one;
  await using second = other;
  await using target = await LiveServer.start();
  const cluster = new Cluster([{ host: "127.0.0.1", port: first.port }]);
  await cluster.mset("a", 0);
  cluster.disconnect();
  // The slot of "b" is on the first node, that of "a" on the second.
  await using three = connect(first.port, 3);
  await using nine = connect(second.port, 9);
  await three.hset("b", "field", 3);
  await three.call("HEXPIRE", "b", 1_000, "FIELDS", 1, "field");
  await nine.set("a", 9);
  await nine.call("FUNCTION", "LOAD", library);
  await nine.call("ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all");
  const url = `redis://127.0.0.1:${first.port}`;
  const copied = await importFrom(url, target.port);
  match(
    copied.stdout,
    /^copied 3 keys .*\nfunction libraries loaded: 1\nusers created: shop\n$/,
    copied.stderr,
  );
  await using ours = connect(target.port, 9);
  equal(await ours.getdel("a"), "9");
  await nine.call("ACL", "SETUSER", "tenant", "on", ">secret", "~*", "+@all", "db=9");
  const { code, stderr } = await importFrom(url, target.port, "--verify");
  deepEqual(stderr.split("\n"), [
    'missing in the cluster, 1 key: "a" in database 9',
    "users missing in the cluster, 1 user: tenant",
    "",
  ]);
  equal(code, 1);
  await nine.call("ACL", "SETUSER", "tenant", "(resetdbs +ping)", "(~shared +get)");
  match((await importFrom(url, target.port)).stdout, /users created: tenant/);
  match(
    String(await ours.call("ACL", "LIST")),
    / db=9 \+@all \(resetchannels resetdbs -@all \+ping\) \(~shared resetchannels -@all \+get\)/,
  );
  equal((await importFrom(url, target.port, "--verify")).code, 0);
});

test("leases of a kvorum become TTLs, and import and export say so", async () => {
  using folder = new TemporaryFolder();
  await using source = await LiveServer.start();
  await using target = await LiveServer.start();
  await using theirs = connect(source.port, 2);
  await using ours = connect(target.port, 2);
  await theirs.call("ACL", "SETUSER", "shop", "on", ">secret");
  const lease = Number(await theirs.call("LEASE", "GRANT", 500_000));
  const token = Number(await theirs.call("LEASE", "SET", lease, "lock", "me"));
  const { code, stderr } = await importFrom(`redis://127.0.0.1:${source.port}`, target.port);
  match(stderr, /^lease replaced by a TTL .*, 1 key: "lock" in database 2\n$/);
  deepEqual([code, (await ours.ttl("lock")) > 400], [1, true]);
  equal(Number(await ours.call("LEASE", "GRANT", 1_000)) > token + 1_000_000, true);
  const file = join(folder.path, "dump.rdb");
  const exported = await runKvorum(["export", file, "-c", `127.0.0.1:${source.port}`]);
  match(exported.stderr, /^not exported: the leases of 1 key,.*\nnot exported: the user "shop": /);
  await ours.flushall();
  await importFrom(file, target.port);
  equal((await ours.ttl("lock")) > 400, true);
});

test("a refused library, or keys that the cluster evicts, fail the import", async () => {
  using folder = new TemporaryFolder();
  await using target = await LiveServer.start({
    maxmemoryBytes: 8_000_000,
    maxmemoryPolicy: "allkeys-random",
  });
  const file = join(folder.path, "dump.rdb");
  const code = "#!js name=other\n";
  writeFileSync(
    file,
    `REDIS0010\xf5${String.fromCharCode(code.length)}${code}\xff${"\0".repeat(8)}`,
    "latin1",
  );
  const refused = await importFrom(file, target.port);
  match(refused.stderr, /^not copied: the function library other: /);
  equal(refused.code, 1);
  await using source = await LiveServer.start();
  await using theirs = connect(source.port);
  for (let i = 0; i < 300; i++) await theirs.set(`k${i}`, Buffer.alloc(50_000, i));
  const evicted = await importFrom(`redis://127.0.0.1:${source.port}`, target.port);
  match(evicted.stderr, /^not copied: \d+ keys that the cluster evicted during the import/);
  equal(evicted.code, 1);
});

test("an import ignores the evictions of other databases, and stops at the limit of its own", async () => {
  await using source = await LiveServer.start();
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await theirs.select(1);
  for (let i = 0; i < 100; i++) await theirs.set(`k${i}`, Buffer.alloc(50_000, i));
  const importWith = async (limit: string): ReturnType<typeof importFrom> => {
    await ours.flushall();
    await ours.config("SET", "maxmemory-databases", `0 1mb allkeys-lru 1 ${limit} noeviction`);
    const running = importFrom(`redis://127.0.0.1:${source.port}`, target.port);
    let [isRunning, count] = [true, 0];
    void running.finally(() => {
      isRunning = false;
    });
    while (isRunning) await ours.set(`page${count++}`, Buffer.alloc(100_000));
    return running;
  };
  const fitting = await importWith("10mb");
  equal(fitting.code, 0, fitting.stderr);
  match(await ours.info("stats"), /evicted_keys:[1-9]/);
  const refused = await importWith("2mb");
  match(refused.stderr, /database 1 would exceed its limit/);
  equal(refused.code, 1);
});
