import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isEtcdOption } from "../../src/settings/foreign/etcd.ts";
import { isRedisDirective } from "../../src/settings/foreign/redis.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireProgram, requireRight } from "../support/programs.ts";
import { redis, startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { configure } from "../support/settings.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll } from "../support/until.ts";

const etcd = requireProgram("etcd");
const etcdctl = requireProgram("etcdctl");

const servers = [
  { name: "Redis 7.0", ...redis },
  ...["KVORUM_TESTS_REDIS_8", "KVORUM_TESTS_VALKEY_9"].map((name) => {
    const path = process.env[name] ?? "";
    return {
      name,
      path,
      ...requireRight(
        existsSync(path),
        `read the configuration of ${name} unless it is the path of a server`,
        "Redis 7.0 is tested",
      ),
    };
  }),
];

for (const server of servers)
  test(
    `all directives and ACL names of a real server are known, and its own files load: ${server.name}`,
    server,
    async () => {
      await using theirs = await startRedisFrom(server.path);
      await using ours = await LiveServer.start();
      await using source = await RawClient.connect(theirs.port);
      await using target = await RawClient.connect(ours.port);
      const list = async (...words: string[]): Promise<string[]> => (await source.call(...words)) as string[];

      const pairs = await list("CONFIG", "GET", "*");
      const names = pairs.filter((_, i) => i % 2 === 0);
      assert.ok(names.length > 150);
      assert.deepEqual(
        names.filter((name) => !isRedisDirective(name)),
        [],
      );

      const rules = [
        ...(await list("COMMAND", "LIST")),
        ...(await list("ACL", "CAT")).map((name) => `@${name}`),
      ];
      const unknown: string[] = [];
      for (const rule of rules)
        if ((await target.call("ACL", "SETUSER", "a", "reset", `-${rule}`, `(+${rule})`)) !== "OK")
          unknown.push(rule);
      assert.deepEqual(unknown, []);

      await source.call(
        "ACL",
        "SETUSER",
        "app",
        "on",
        ">x",
        "~a*",
        "+@all",
        "-@dangerous",
        "-replicaof",
        "(+get ~b)",
      );
      const defaults = names.map(
        (name, i) =>
          `${name} ${pairs[2 * i + 1]!.includes(" ") ? pairs[2 * i + 1] : JSON.stringify(pairs[2 * i + 1])}`,
      );
      const main = [...defaults, ...(await list("ACL", "LIST"))].join("\n");
      const { errors, config } = await configure({ files: { main } });
      assert.deepEqual([errors, config?.port, config?.server.users?.length], ["", theirs.port, 2]);
    },
  );

test("all flags of a real etcd are known", etcd, () => {
  const { stdout, stderr } = spawnSync(etcd.path, ["--help"], { encoding: "utf8" });
  const names = (stdout + stderr).match(/(?<=^ +--)[\w-]+/gm) ?? [];
  assert.ok(names.length > 50);
  assert.deepEqual(
    names.filter((name) => !isEtcdOption(name)),
    [],
  );
});

test("a node starts from a redis.conf and flags of Redis, on all addresses of bind", async (t) => {
  using folder = new TemporaryFolder();
  const [path, port] = [join(folder.path, "redis.conf"), await reservePort()];
  writeFileSync(
    path,
    `bind 127.0.0.1 127.0.0.2\rdaemonize yes\rzset-max-ziplist-entries 3\ruser default on >x +@all\r`,
  );
  const node = startKvorum(["start", "--save", "", "--config", path, "--port", String(port)], {
    directory: folder.path,
  });
  t.after(() => node.process.kill());
  await node.sees(/kept in memory/);
  await node.sees(/"level":"info".*daemonize: not needed/, "stderr");
  for (const host of ["127.0.0.1", "127.0.0.2"]) {
    await using client = await RawClient.connect(port, host);
    assert.equal(await client.call("AUTH", "x"), "OK");
    assert.deepEqual(await client.call("CONFIG", "GET", "zset-max-listpack-entries"), [
      "zset-max-listpack-entries",
      "3",
    ]);
  }
  const { code, stderr } = await runKvorum(["config", "check", "--memory", path]);
  assert.equal(code, 2);
  assert.match(stderr, /a configuration file goes after --config/);
  const stray = await runKvorum(["config", "check", "--save", "", "--requirepass", "two", "words"]);
  assert.match(stray.stderr, /^kvorum: too many arguments/);
});

test("a file may be the first argument, as for redis-server", async (t) => {
  using folder = new TemporaryFolder();
  const options = { directory: folder.path };
  const host = `${reserveSubnet()}.1`;
  writeFileSync(join(folder.path, "redis.conf"), `bind ${host}\nport 6000\ntimeout 77\n`);
  const node = startKvorum(["start", "redis.conf", "--port", "7000", "--shards", "2"], options);
  t.after(() => node.stop());
  for (const port of [7000, 7001]) {
    using client = await poll(() => RawClient.connect(port, host).catch(() => undefined));
    assert.deepEqual(await client.call("CONFIG", "GET", "timeout"), ["timeout", "77"]);
    // INFO shows no paths until the users are loaded.
    const shown = await poll(async () => /config_file:(.+)/.exec(String(await client.call("INFO")))?.[1]);
    assert.equal(shown, join(realpathSync(folder.path), "redis.conf"));
  }
  assert.match((await runKvorum(["config", "check", "redis.conf"], options)).stdout, /is valid.*:6000/);
  const twice = await runKvorum(["start", "redis.conf", "--config", "other.conf"], options);
  assert.match(twice.stderr, /two configuration files/);
});

test("flags that kvorum shares with redis-server may be written as for redis-server", async (t) => {
  using folder = new TemporaryFolder();
  const port = await reservePort();
  const flags = `--supervised systemd --daemonize no --port ${port} --client-output-buffer-limit pubsub 1 2 3
    --latency-tracking-info-percentiles 50 99 --client-output-buffer-limit normal 4 5 6`;
  const node = startKvorum(["start", ...flags.split(/\s+/)], { directory: folder.path });
  t.after(() => node.process.kill("SIGKILL"));
  await node.sees(/serves on/);
  await using client = await RawClient.connect(port);
  const setting = async (name: string): Promise<string> =>
    ((await client.call("CONFIG", "GET", name)) as string[])[1]!;
  assert.match(await setting("client-output-buffer-limit"), /^normal 4 5 6 .* pubsub 1 2 3$/);
  assert.equal(await setting("latency-tracking-info-percentiles"), "50 99");
  node.process.kill("SIGKILL");
  await node.ended;
});

test("ETCD_… variables do not move a node that has data in the default directory", async () => {
  using folder = new TemporaryFolder();
  const createNode = (directory: string): void => {
    mkdirSync(join(folder.path, directory), { recursive: true });
    writeFileSync(join(folder.path, directory, "identity.json"), "");
  };
  const environment = { ETCD_LISTEN_CLIENT_URLS: "http://127.0.0.1:2379", ETCD_NAME: "a" };
  const check = async (): Promise<string> => {
    const { stdout, stderr } = await runKvorum(["config", "check"], { environment, directory: folder.path });
    return stdout + stderr;
  };
  createNode("kvorum-data/n1");
  assert.match(await check(), /ignored, because a node has its data in kvorum-data\/n1/);
  createNode("kvorum-data/a");
  assert.match(await check(), /node a would listen/);
});

test("a cluster starts from etcd's flags alone", etcdctl, async () => {
  using folder = new TemporaryFolder();
  const first = await reservePort(6);
  const url = (offset: number): string => `http://localhost:${first + offset}`;
  const members = [0, 1, 2].map((i) => `infra${i}=${url(3 + i)}`).join(",");
  const nodes = [0, 1, 2].map((i) => {
    const flags = `--name infra${i} --listen-client-urls ${url(i)} --advertise-client-urls ${url(i)} --listen-peer-urls=${url(3 + i)}
      --initial-advertise-peer-urls ${url(3 + i)} --initial-cluster ${members} --initial-cluster-token t --enable-pprof`;
    return startKvorum(["start", ...flags.split(/\s+/)], { directory: folder.path });
  });
  try {
    for (const node of nodes) await node.sees(/(?:leads|follows \S+) in term/, "stderr");
    const run = (i: number, ...words: string[]): string =>
      spawnSync(etcdctl.path, ["--endpoints", url(i), "--command-timeout=30s", ...words], {
        encoding: "utf8",
      }).stdout;
    assert.equal(run(0, "put", "a", "b"), "OK\n");
    assert.equal(run(2, "get", "a"), "a\nb\n");
  } finally {
    for (const node of nodes) node.process.kill("SIGKILL");
    await Promise.all(nodes.map(({ ended }) => ended));
  }
});
