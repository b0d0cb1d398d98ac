import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../src/platform/clock.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { VirtualNode, voter } from "../support/server/virtual-node.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";
import { checkWatchSequences } from "../support/watch-sequences.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** WATCH in pipelines, and while the leadership moves. */

const ids = ["n1", "n2"];
const increment = "MULTI; INCR n; EXEC";
const moved = { redirect: "moved" } as const;

/** A cluster of two members, and a server at n1, which begins as `role`. */
async function start(role: "leader" | "follower", settings: Partial<ServerSettings> = {}) {
  const cluster = new ClusterRun(ids, { writeTimeoutMs: 500 });
  for (const id of ids) await cluster.startNode(id, { members: ids.map(voter) });
  const memberOf = (id: string) => cluster.nodes.get(id)!.durable.member;
  const transferTo = async (id: string): Promise<void> => {
    const leader = await cluster.leader();
    if (leader !== id) await memberOf(leader).transferLeadership(id);
    await until(() => ids.every((other) => memberOf(other).status.leaderId === id));
    await cluster.settled();
  };
  await transferTo(role === "leader" ? "n1" : "n2");
  const node = await VirtualNode.start(cluster.time, settings, memberOf("n1"));
  return {
    cluster,
    node,
    transferTo,
    async [Symbol.asyncDispose]() {
      await node[Symbol.asyncDispose]();
      await cluster.close();
    },
  };
}

/** Checks the sequences of the model, and some that it lacks. */
async function checkSequences(node: VirtualNode, lengthMax: number): Promise<void> {
  const send = node.connect();
  await checkWatchSequences(send, lengthMax);
  for (const commands of [
    "SET j 1 PX 1; BLPOP other 0.05",
    "SET j 1; FLUSHALL",
    "SELECT 1; SET j 1; MOVE j 0; SELECT 0; MOVE j 1",
    "SWAPDB 0 1; SWAPDB 0 1",
  ])
    assert.equal((await send(`WATCH j; ${commands}; ${increment}`)).at(-1), "null", commands);
}

test("all short sequences between WATCH and EXEC agree with a model, without a log", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  await checkSequences(node, testSize(1, 3));
});

for (const role of ["leader", "follower"] as const)
  test(`all short sequences between WATCH and EXEC agree with a model, at a ${role}`, async () => {
    await using run = await start(role);
    // Writes are slow, so that a read which does not wait for them overtakes them.
    run.cluster.delays = (sent) => [
      sent.type === "forward" || (sent.type === "consensus" && sent.message.type === "appendEntries")
        ? 30
        : 0,
    ];
    await checkSequences(run.node, testSize(1, 2));
  });

test("the writes of a transaction that contains UNWATCH do not abort a later one", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  await send("WATCH k; MULTI; SET k 1; UNWATCH; EXEC; DEL k");
  assert.equal((await send(`WATCH k; SET other 1; ${increment}`)).at(-1), "1");
});

test("a redirected WATCH aborts the transaction in its pipeline, and no later one", async () => {
  await using run = await start("follower", moved);
  const [plain, repeating] = [run.node.connect(), run.node.connect()];
  assert.deepEqual(await plain("WATCH n; MULTI; PING; EXEC"), ["-MOVED", "OK", "QUEUED", "-EXECABORT"]);
  assert.deepEqual(await plain("WATCH n; DBSIZE; MULTI"), ["-MOVED", "0", "OK"]);
  assert.deepEqual(await plain("PING; EXEC"), ["QUEUED", "-EXECABORT"]);
  for (const send of [plain, repeating]) assert.deepEqual(await send("WATCH n"), ["-MOVED"]);
  await run.transferTo("n1");
  assert.equal((await plain(increment)).at(-1), "1");
  assert.equal((await repeating(`WATCH n; ${increment}`)).at(-1), "2");
});

test("after a redirected WATCH, a follower executes no transaction that writes, as in Redis Cluster", async () => {
  await using run = await start("follower", moved);
  const send = run.node.connect();
  const increase = "MULTI; EVAL return(redis.call('INCR','n')) 0; EXEC";
  for (const [transaction, reply] of [
    [increment, "-EXECABORT"],
    [increase, "-EXECABORT"],
    ["MULTI; FLUSHDB; EXEC", "-EXECABORT"],
    ["MULTI; PING; EXEC", "PONG"],
  ] as const) {
    assert.deepEqual(await send("WATCH n"), ["-MOVED"]);
    assert.equal((await send(transaction)).at(-1), reply, transaction);
  }
  assert.equal((await send(increase)).at(-1), "1");
  await send("WATCH n");
  await run.transferTo("n1");
  assert.equal((await send(increase)).at(-1), "2");
});

test("a redirected WATCH aborts a transaction that arrives before the reply is sent", async () => {
  await using run = await start("follower", moved);
  const send = run.node.connect();
  const replies = await Promise.all([send("WATCH n"), send("MULTI; PING; EXEC")]);
  assert.deepEqual(replies.flat(), ["-MOVED", "OK", "QUEUED", "-EXECABORT"]);
});

test("no redirect ends a failure of WATCH that clients do not retry", async () => {
  using _ = lowerLimits({ argumentsMax: 5, watchedKeysMax: 1 });
  await using run = await start("leader", moved);
  await run.node.connect()("ACL SETUSER default resetkeys ~n*");
  const watches = ["WATCH denied", "WATCH n n n n n", "WATCH n1 n2"];
  const clients = watches.map(() => run.node.connect());
  for (const [i, send] of clients.entries()) assert.match((await send(watches[i]!))[0]!, /^-/);
  await run.transferTo("n2");
  for (const send of clients) assert.deepEqual(await send("WATCH n"), ["-MOVED"]);
  await run.transferTo("n1");
  for (const send of clients) assert.equal((await send(increment)).at(-1), "-EXECABORT");
});

for (const [redirect, greeting, expected] of [
  ["moved", "PING", "1"],
  ["forward", "CLUSTER SLOTS", "1"],
  ["forward", "PING", "-EXECABORT"],
] as const)
  test(`a WATCH that fails in an outage gives ${expected} after another leader, with redirect ${redirect} and ${greeting}`, async () => {
    await using run = await start("leader", { redirect });
    const { cluster, node } = run;
    const [staying, leaving] = [node.connect(), node.connect()];
    await leaving(greeting);
    // n1 is elected again, because n2 cannot ask for votes.
    cluster.loses = () => true;
    for (const send of [staying, leaving]) assert.deepEqual(await send("WATCH n"), ["-CLUSTERDOWN"]);
    cluster.loses = (sent) =>
      sent.from === "n2" && sent.type === "consensus" && sent.message.type === "preVote";
    assert.equal(await cluster.leader(), "n1");
    cluster.loses = () => false;
    await sleep(cluster.time, 200);
    assert.equal((await staying(increment)).at(-1), "-EXECABORT");
    await run.transferTo("n2");
    await sleep(cluster.time, 200);
    await run.transferTo("n1");
    assert.equal((await leaving(increment)).at(-1), expected);
  });

test("a member that loses the leadership after WATCH still executes the transaction", async () => {
  await using run = await start("leader", moved);
  const [first, second] = [run.node.connect(), run.node.connect()];
  for (const send of [first, second]) await send("WATCH n");
  await run.transferTo("n2");
  assert.deepEqual(await first(`GET n; ${increment}; GET n`), ["null", "OK", "QUEUED", "1", "-MOVED"]);
  assert.deepEqual(await second(increment), ["OK", "QUEUED", "null"]);
});

test("EXEC waits for the log only after WATCH of a missing key, and fails if that wait does", async () => {
  await using run = await start("follower");
  const [existing, missing, broken] = [run.node.connect(), run.node.connect(), run.node.connect()];
  await existing("SET k 1; WATCH k; MULTI; INCR k");
  await missing("WATCH n; MULTI; INCR n");
  await broken("WATCH n; MULTI; NOSUCH");
  const { replica } = run.node.server;
  const { barrier } = replica;
  let barriers = 0;
  replica.barrier = (_options, done) => {
    barriers++;
    run.cluster.time.after(300, () => done("TRYAGAIN later"));
  };
  assert.deepEqual([await existing("EXEC"), await broken("EXEC"), barriers], [["2"], ["-EXECABORT"], 0]);
  const replies = await Promise.all([
    missing("EXEC"),
    sleep(run.cluster.time, 100).then(() => missing("GET n")),
  ]);
  assert.deepEqual([replies.flat(), barriers], [["-TRYAGAIN", "null"], 1]);
  Object.assign(replica, { barrier });
  assert.deepEqual(await missing(`SET n 5; ${increment}`), ["OK", "OK", "QUEUED", "6"]);
});
