import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { configuration, PageCluster, page, password } from "../production/page-cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { until } from "../support/until.ts";

const clusterPage = readFileSync(join(import.meta.dirname, "../../../docs/operations/cluster.md"), "utf8");

test("the cluster starts, and a failed member is replaced as the page describes", async () => {
  await using cluster = new PageCluster();
  await cluster.start(configuration);
  assert.match(await cluster.call("info", "databases"), /policy=allkeys-lru/);
  await cluster.succeed(
    cluster
      .local(/kvorum (call .*)/.exec(page)![1]!)
      .replaceAll("'", "")
      .split(" "),
  );
  const url = cluster.local(/`(rediss:.*)`/.exec(page)![1]!);
  assert.equal(
    (await cluster.succeed(["set", "session", "1", "-c", url, "--tls-ca", "tls/ca.crt"])).stdout,
    "OK\n",
  );
  await cluster.members.get(3)!.kill();
  await cluster.untilStatus("No more members may fail: 2 of 3");
  const steps = clusterPage.split("## Replace a node\n")[1]!;
  const yaml = configuration.replace(/^cluster: .*/m, /cluster: n1=.*/.exec(steps)![0]);
  cluster.startMember(4, yaml);
  await cluster.untilStatus("3 of 4 voters are healthy");
  await cluster.call(.../`kvorum (member remove .*?)`/.exec(steps)![1]!.split(" "));
  await cluster.untilStatus("1 member may fail: 3 of 3");
  // The new list suits a founder that restarts, and one that has lost its disk.
  for (const hasDisk of [true, false]) {
    await cluster.members.get(2)!.kill();
    await cluster.untilStatus("No more members may fail: 2 of 3");
    if (!hasDisk) rmSync(join(cluster.folder.path, "kvorum-data/n2"), { recursive: true });
    cluster.startMember(2, yaml);
    await cluster.untilStatus("1 member may fail: 3 of 3");
  }
  assert.equal(await cluster.call("get", "greeting"), "hello\n");
});

test("the cluster writes backups, and can be restored to a typed time", async () => {
  await using cluster = new PageCluster();
  await cluster.start(configuration);
  const backups = join(cluster.folder.path, "backups");
  await until(() => existsSync(backups) && readdirSync(backups).some((name) => name.endsWith(".kvorum")));
  await cluster.call("status", "--check");
  const time = new Date().toISOString();
  await cluster.call("status", "--check");
  await cluster.call("call", "FLUSHALL");
  assert.equal(await cluster.call("exists", "greeting"), "0\n");
  await cluster.members.get(1)!.stop();
  const log = await cluster.succeed(["dump-log", "kvorum-data/n1", "--since", "5M ago", "--until", "now"]);
  assert.match(log.stdout, /greeting/);
  assert.match(log.stderr, /5M means minutes.*\nkvorum: --since is 2\S+Z\nkvorum: --until is 2\S+Z\n/);
  const typed = time.replace("T", " ").replace("Z", " UTC");
  const restored = await cluster.succeed([
    "restore",
    "kvorum-data/n1",
    "--data",
    "recovered",
    "--until",
    typed,
  ]);
  assert.ok(restored.stderr.includes(`--until is ${time}\n`));
  assert.match(restored.stdout, /restored 1 key/);
});

test("etcd clients log in as root, and have a database of their own", async () => {
  await using cluster = new PageCluster();
  await cluster.start(configuration);
  const post = (path: string, body: object, authorization = ""): Promise<Response> =>
    fetch(`http://${cluster.local("10.0.0.2:2379")}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
      headers: { authorization },
    });
  await cluster.call("set", "greeting", "bonjour", "--db", "15");
  const range = { key: btoa("greeting") };
  assert.equal((await post("kv/range", range)).ok, false);
  const { token } = (await (await post("auth/authenticate", { name: "root", password })).json()) as {
    token: string;
  };
  assert.ok((await (await post("kv/range", range, token)).text()).includes(btoa("bonjour")));
});

test("start --help lists the page's settings first, and all others as advanced", async () => {
  const [main, advanced] = (await runKvorum(["start", "--help"])).stdout.split("\nAdvanced options:\n");
  const used = page.match(/(?<=^|`)[a-z-]+(?=:\s)/gm)!;
  assert.deepEqual(
    new Set(main!.match(/(?<=^ {2}--)[a-z-]+/gm)),
    new Set(["config", "data", "requirepass", "maxmemory", "maxmemory-policy", ...used]),
  );
  assert.match(advanced!, /--read-quorum.*--ready-file/s);
});
