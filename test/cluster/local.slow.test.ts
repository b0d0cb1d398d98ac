import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Ending, Running, type RunOptions, runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

/** `kvorum cluster`: nodes of one machine as child processes. */

class Local {
  readonly folder = new TemporaryFolder();
  readonly base: number;
  running: Running | undefined;

  constructor(base: number) {
    this.base = base;
  }

  static async make(count = 3): Promise<Local> {
    return new Local(await reservePort(count));
  }

  get dir(): string {
    return join(this.folder.path, "kvorum-data");
  }

  start(...args: readonly string[]): Running {
    return this.startWith({}, ...args);
  }

  startWith(options: RunOptions, ...args: readonly string[]): Running {
    this.running = startKvorum(["cluster", "--dir", this.dir, ...args], options);
    return this.running;
  }

  run(...args: readonly string[]): Promise<Ending> {
    return runKvorum(["cluster", "--dir", this.dir, ...args]);
  }

  async stop(signal: NodeJS.Signals = "SIGINT"): Promise<Ending> {
    this.running!.process.kill(signal);
    return this.running!.ended;
  }

  /** Retries a call until the node replies. */
  async call(node: number, ...words: readonly string[]): Promise<unknown> {
    using client = await RawClient.connect(this.base + node - 1);
    let reply: unknown;
    await until(async () => {
      reply = await client.call(...words);
      return !/^-(CLUSTERDOWN|LOADING|NOREPLICAS)/.test(String(reply));
    }, 20);
    return reply;
  }

  pidOf(id: string): number {
    return Number(new RegExp(`^  ${id} .*?(\\d+)(?:  leader)?$`, "m").exec(this.running!.stdout)![1]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Its nodes exit before it does.
    this.running?.process.kill("SIGTERM");
    await this.running?.ended;
    this.folder[Symbol.dispose]();
  }
}

const serving = /Try next/;

test("three nodes serve, their lines have prefixes, and Ctrl-C stops all gracefully", async () => {
  await using local = await Local.make();
  const running = local.start("--base-port", String(local.base));
  const banner = await running.sees(serving);
  assert.match(banner, /a cluster of 3 nodes is ready/);
  assert.equal(banner.match(/^ {2}n\d .*leader$/gm)?.length, 1, banner);
  assert.equal(banner.match(/^Try next:\n(?: {2}.+\n){3}/m)?.length, 1, banner);
  assert.equal(await local.call(1, "SET", "a", "1"), "OK");
  assert.equal(await local.call(3, "GET", "a"), "1");
  const { code, stderr } = await local.stop();
  assert.equal(code, 0, stderr);
  assert.match(stderr, /^kvorum: all nodes have stopped$/m);
  const lines = stderr.trimEnd().split("\n");
  assert.deepEqual(
    lines.filter((line) => !/^(?:n[123] |kvorum: )/.test(line)),
    [],
  );
  const stops = lines.flatMap((line) => /^(n\d) .*info {2}stopped$/.exec(line)?.[1] ?? []);
  assert.equal(stops.length, 3, stderr);
  assert.equal(
    stops[1],
    /^ {2}(n\d) .*leader$/m.exec(banner)![1],
    "the leader stops while there is a majority",
  );
});

test("every node serves etcd clients if a port is given", async () => {
  await using local = await Local.make(6);
  const running = local.start("--base-port", String(local.base), "--etcd-port", String(local.base + 3));
  const banner = await running.sees(serving);
  const ports = [3, 4, 5].map((place) => local.base + place);
  assert.match(banner, new RegExp(`^The etcd API is at ports ${ports[0]} to ${ports[2]}\\.$`, "m"));
  for (const port of ports) {
    const members = await fetch(`http://127.0.0.1:${port}/v3/cluster/member/list`, { method: "POST" });
    const text = await members.text();
    for (const other of ports) assert.ok(text.includes(`"clientURLs":["http://127.0.0.1:${other}"]`), text);
  }
  assert.equal((await local.stop()).code, 0);
});

test("every member of every shard serves the REST API if a port is given", async () => {
  await using local = await Local.make(12);
  const first = local.base + 6;
  const args = ["--base-port", String(local.base), "--shards", "2", "--rest-port", String(first)];
  const banner = await local
    .startWith({ environment: { KVORUM_REQUIREPASS: "secret" } }, ...args)
    .sees(/Try next/);
  assert.match(banner, new RegExp(`^The REST API is at ports ${first} to `, "m"));
  for (let i = 0; i < 6; i++) {
    const url = `http://127.0.0.1:${first + i}/incr/count`;
    assert.equal((await fetch(url)).status, 401);
    const response = await fetch(url, { headers: { authorization: "Bearer secret" } });
    assert.deepEqual(await response.json(), { result: i + 1 });
  }
  assert.equal((await local.stop()).code, 0);
});

test("every node gets its own value of a setting that nodes cannot share", async () => {
  await using local = await Local.make(6);
  const [socket, file] = [join(local.folder.path, "s"), join(local.folder.path, "kvorum.yaml")];
  writeFileSync(file, `metrics-listen: ${local.base + 3}\nannounce: 127.0.0.1:${local.base}\n`);
  const environment = { KVORUM_UNIXSOCKET: socket, KVORUM_CONFIG: file };
  await local.startWith({ environment }, "--base-port", String(local.base)).sees(serving);
  for (const [at, path] of [socket, `${socket}.n2`, `${socket}.n3`].entries()) {
    assert.ok(statSync(path).isSocket());
    assert.equal((await fetch(`http://127.0.0.1:${local.base + 3 + at}/healthz`)).status, 200);
    assert.match(String(await local.call(1, "CLUSTER", "NODES")), new RegExp(`:${local.base + at}@`));
  }
  assert.equal((await local.stop()).code, 0);
});

test("an existing directory resumes its cluster, and rejects a different node count or different ports", async () => {
  await using local = await Local.make();
  await local.start("--base-port", String(local.base)).sees(serving);
  assert.equal(await local.call(1, "SET", "a", "1"), "OK");
  const beside = await local.run("--base-port", String(local.base));
  assert.equal(beside.code, 1);
  assert.equal(
    beside.stderr,
    `kvorum: 127.0.0.1:${local.base} is in use: stop the other program or choose another --base-port address\n`,
  );
  await local.stop("SIGTERM");
  const five = await local.run("--nodes", "5");
  assert.equal(five.code, 1);
  assert.match(five.stderr, /^kvorum: \S+ holds a cluster of 3 nodes \(n1, n2, n3\), not 5: .*\n$/);
  assert.match(
    (await local.run("--base-port", "7001")).stderr,
    /^kvorum: \S+ holds .*with base port \d+: .*\n$/,
  );
  await local.start().sees(serving);
  assert.equal(await local.call(2, "GET", "a"), "1");
});

test("a node that dies is reported in one line, and the others keep running", async () => {
  await using local = await Local.make();
  const running = local.start("--redis-mode", "standalone", "--base-port", String(local.base));
  await running.sees(serving);
  assert.match(String(await local.call(2, "INFO", "server")), /redis_mode:standalone/);
  process.kill(local.pidOf("n2"), "SIGKILL");
  await running.sees(
    /^kvorum: n2 exited \(SIGKILL\): the others keep running; start it again with: .*start --id n2 .* --redis-mode standalone$/m,
    "stderr",
  );
  assert.equal(await local.call(1, "SET", "a", "1"), "OK");
  assert.equal(await local.call(3, "GET", "a"), "1");
  assert.equal((await local.stop()).code, 0);
});

test("the printed restart command restores all ports and the cluster secret", async () => {
  await using local = await Local.make(8);
  const environment = { KVORUM_REQUIREPASS: "s3cret" };
  const ports = ["base", "etcd", "sentinel", "http"].map((name, i) => [name, local.base + 2 * i] as const);
  const args = ["--nodes", "2", "--dir", join(local.folder.path, "Ann's $data")];
  const running = local.startWith(
    { environment },
    ...args,
    ...ports.flatMap(([name, port]) => [`--${name}-port`, `${port}`]),
  );
  await running.sees(serving);
  process.kill(local.pidOf("n1"), "SIGKILL");
  const printed = /set KVORUM_REQUIREPASS .* start it again with: (.*)\n/;
  const [, command] = printed.exec(await running.sees(printed, "stderr"))!;
  assert.doesNotMatch(command!, /s3cret|[0-9a-f]{64}/);
  const restarted = new Running("sh", ["-c", `exec ${command}`], { environment });
  try {
    await restarted.sees(/serves on/);
    for (const [, port] of ports) (await RawClient.connect(port)).socket.destroy();
    // A write needs both members.
    const { stdout } = await runKvorum(["set", "a", "1", "-c", `redis://:s3cret@127.0.0.1:${local.base}`]);
    assert.equal(stdout, "OK\n");
  } finally {
    restarted.process.kill("SIGKILL");
    await restarted.ended;
  }
});

test("nodes do not outlive the process that runs them", async () => {
  await using local = await Local.make(1);
  await local.start("--nodes", "1", "--base-port", String(local.base)).sees(serving);
  const pid = local.pidOf("n1");
  await local.stop("SIGKILL");
  await until(() => !isThere(pid), 20);
});

function isThere(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

test("with a client password, members get their secret from the directory", async () => {
  await using local = await Local.make(2);
  const options = { environment: { KVORUM_REQUIREPASS: "s3cret" } };
  const args = ["--nodes", "2", "--base-port", String(local.base)];
  await local.startWith(options, ...args).sees(serving);
  const path = join(local.dir, "cluster-secret");
  assert.match(readFileSync(path, "utf8"), /^[0-9a-f]{64}\n$/);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  await local.stop();
  const wrong = { environment: { KVORUM_CLUSTER_SECRET: "wrong" } };
  const strange = startKvorum(
    [
      ...["start", "--id", "n3", "--data", join(local.folder.path, "n3"), "--listen", `127.0.0.1:0`],
      ...["--join", `127.0.0.1:${local.base}`],
    ],
    wrong,
  );
  await local.startWith(options).sees(serving);
  await strange.sees(/not a member yet: .*it has another cluster secret/, "stderr");
  strange.process.kill("SIGKILL");
  await strange.ended;
});

test("a directory of a single node, or of two clusters, is rejected", async () => {
  await using local = await Local.make();
  const single = startKvorum(["start", "--listen", "127.0.0.1:0", "--data", join(local.dir, "n1")]);
  await single.sees(/serves on/);
  single.process.kill("SIGTERM");
  await single.ended;
  const refused = await local.run();
  assert.equal(refused.code, 1);
  assert.match(
    refused.stderr,
    /^kvorum: \S+\/n1 holds a standalone node: run it with `.* start`, or choose another --dir.*\n$/,
  );
  const other = startKvorum([
    "start",
    "--id",
    "n2",
    "--listen",
    "127.0.0.1:0",
    "--data",
    join(local.dir, "n2"),
  ]);
  await other.sees(/serves on/);
  other.process.kill("SIGTERM");
  await other.ended;
  assert.match(
    (await local.run()).stderr,
    /^kvorum: \S+ holds nodes of different clusters \(n1, n2\): .*\n$/,
  );
});

test("a node that lost its disk rejoins, while other folders are left alone", async () => {
  await using local = await Local.make();
  mkdirSync(join(local.dir, "notes"), { recursive: true });
  await local.start("--base-port", String(local.base)).sees(serving);
  assert.equal(await local.call(1, "SET", "a", "1"), "OK");
  await local.stop();
  rmSync(join(local.dir, "n2"), { recursive: true });
  const running = local.start();
  await running.sees(serving);
  await running.sees(/n2 has a new data directory: it rejoins as a learner/, "stderr");
  assert.equal(await local.call(2, "GET", "a"), "1");
});

test("invalid options are rejected", async () => {
  using folder = new TemporaryFolder();
  for (const [args, reason] of [
    [["--nodes", "0"], /^kvorum: --nodes: expected a whole number from 1 to 9, got "0"\n$/],
    [["--nodes", "many"], /^kvorum: --nodes: expected/],
    [
      ["--base-port", "60000"],
      /^kvorum: --base-port: expected a whole number from 1 to 55527, got "60000"\n$/,
    ],
  ] as const) {
    const { code, stderr } = await runKvorum(["cluster", "--dir", folder.path, ...args]);
    assert.equal(code, 2);
    assert.match(stderr, reason);
  }
});
