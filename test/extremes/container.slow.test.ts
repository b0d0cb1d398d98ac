import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { startKvorum } from "../support/command-line.ts";
import { containerHeapOptions } from "../support/container-heap.ts";
import { info } from "../support/server/cache-load.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { until } from "../support/until.ts";

test("budgets follow the free memory at a follower, even if a member fails while the store is full", async () => {
  await using cluster = await Cluster.startWith(["--container-memory", "512mb"], "n1", "n2", "n3");
  const hold = async (): Promise<string> =>
    String(await cluster.call("n2", "EVAL", "return #{('x'):rep(6e7), ('y'):rep(6e7)}", "0"));
  assert.equal(await hold(), "2");
  for (let i = 0; typeof (await cluster.call("n1", "SETRANGE", `${i}`, "4000000", "x")) === "number"; i++);
  assert.match(await hold(), /TOO_LARGE/);
  await cluster.kill("n3");
  await until(async () => (await cluster.call("n1", "FLUSHALL")) === "OK");
  await until(async () => (await hold()) === "2", 200);
});

/** Starts a node with --memory and 512 MiB for the duration of a test. */
async function connectToMemoryNode(t: TestContext): Promise<RawClient> {
  const node = startKvorum(["start", "--memory", "--listen", "127.0.0.1:0", "--container-memory", "512mb"], {
    nodeOptions: containerHeapOptions(512),
  });
  t.after(() => node.process.kill("SIGKILL"));
  const address = /serves on \S*?127\.0\.0\.1:(\d+)/;
  return RawClient.connect(Number(address.exec(await node.sees(address))![1]));
}

test("the command after FLUSHALL can use the freed memory", async (t) => {
  using client = await connectToMemoryNode(t);
  const load = [
    "EVAL",
    "for i = 1, 20000 do redis.call('SET', i, ARGV[1]) end return 1",
    "0",
    "x".repeat(1e4),
  ];
  for (let round = 0; round < 3; round++) {
    assert.equal(await client.call(...load), 1);
    assert.equal(await client.call("FLUSHALL"), "OK");
  }
});

test("a node with 512 MiB accepts 100,000 watches, and then survives an endless script", async (t) => {
  using first = await connectToMemoryNode(t);
  const watching = Array.from({ length: 500 }, async (_, connection) => {
    const client = await RawClient.connect(first.socket.remotePort!);
    t.after(() => client.socket.destroy());
    await client.call("HELLO", 3);
    return client.pipeline(
      Array.from({ length: 200 }, (_, i) => ["WATCHKEYS", "PREFIX", `${connection}/${i}/`]),
    );
  });
  const replies = (await Promise.all(watching)).flat();
  assert.equal(
    replies.find((reply) => typeof reply === "string"),
    undefined,
  );
  const endless = "local t = {} for i = 1, 1e9 do t[i] = { i, { tostring(i) } } end";
  assert.match(String(await first.call("EVAL", endless, 0)), /^-TOO_LARGE/);
  assert.equal(await first.call("PING"), "PONG");
});

/** Creates strings of 60 MB until the budget is exceeded. V8 does not allocate their characters. */
const probe = ["EVAL", `local s = 'x' return #{${"s:rep(6e7),".repeat(14)}}`, "0"] as const;

test("budgets follow members that join, restart with another size and leave", async () => {
  await using cluster = await Cluster.startWith(["--container-memory", "2gb"], "n1");
  assert.match(String(await cluster.call("n1", ...probe)), /more than 595 MiB/);
  const reaches = (limitMiB: number): Promise<void> =>
    until(async () => {
      const reply = String(await cluster.call("n1", "SCRIPT", "LOAD", ";".repeat(2.1e6)));
      const tokens = Number(/(\d+) tokens/.exec(reply)?.[1]);
      return tokens > limitMiB * 512 && tokens < limitMiB * 1024;
    }, 500);
  cluster.start("n2", "--join", cluster.peersOf("n1"), "--container-memory", "512mb");
  await reaches(512);
  await cluster.kill("n2");
  cluster.start("n2", "--join", cluster.peersOf("n1"), "--container-memory", "1gb");
  await reaches(1024);
  await until(async () => (await cluster.call("n1", "KVORUM", "REMOVE", "n2")) === "OK", 100);
  await reaches(2048);
});

test("a node with --memory and 512 MiB runs large scripts, and stops endless ones", async (t) => {
  using client = await connectToMemoryNode(t);
  for (const [count, words] of [
    [400_000, "'HINCRBY', 'totals', i, 1"],
    [1_000_000, "'SET', 'key:' .. i, i"],
  ])
    assert.equal(await client.call("EVAL", `for i = 1, ${count} do redis.call(${words}) end`, 0), null);
  const endless = "while true do redis.call('RPUSH', 'list', ARGV[1]) end";
  assert.match(
    String(await client.call("EVAL", endless, 0, "x".repeat(20_000))),
    /the smallest member can hold/,
  );
});

test("a smaller member that joins replays no entry of a larger budget", async () => {
  await using cluster = await Cluster.start("n1");
  const script =
    "local t = {} for i = 1, 300 do t[i] = (i .. ('x'):rep(1e6)):upper() end return redis.call('INCR', 'n')";
  assert.equal(await cluster.call("n1", "EVAL", script, "0"), 1);
  cluster.nodeOptions = containerHeapOptions(512);
  cluster.start("n2", "--join", cluster.peersOf("n1"), "--container-memory", "512mb");
  await cluster.logs("n2", /loaded the leader's snapshot/);
  assert.match(String(await cluster.call("n1", "EVAL", script, "0")), /more than 134 MiB/);
  assert.equal(await cluster.call("n2", "INCR", "n"), 2);
});

test("after a split, the running member has its new share of the container", async () => {
  await using cluster = await ShardedProcesses.start({ machines: 1, args: ["--container-memory", "1gb"] });
  const { host, port } = cluster.addressOf();
  using client = await RawClient.connect(port, host);
  assert.equal(await info(client, "maxmemory"), 2 ** 29);
  await cluster.split("0");
  await cluster.until(async () => (await info(client, "maxmemory")) === 2 ** 28);
  assert.match(String(await client.call(...probe)), /more than 134 MiB/);
});
