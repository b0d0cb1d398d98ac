import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../src/platform/clock.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import type { Unavailability } from "../../src/replica/contract.ts";
import * as errors from "../../src/replica/errors.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { memoryReplica, type Send, VirtualNode, voter } from "../support/server/virtual-node.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** The commands that set the state of a connection, whose replies clients often ignore. */

const options = { writeTimeoutMs: 500 };
const increment = "MULTI; INCR n; EXEC";
const aborted = ["OK", "QUEUED", "-EXECABORT"];

test("after a WATCH without a quorum, the next transaction is not executed", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2"], options);
  await cluster.leader();
  await using node = await VirtualNode.start(cluster.time, {}, cluster.nodes.get("n1")!.durable.member);
  const [first, second, retrying] = [node.connect(), node.connect(), node.connect()];
  assert.deepEqual(await second("WATCH other"), ["OK"]);
  cluster.kill("n2");
  for (const send of [first, second, retrying]) assert.deepEqual(await send("WATCH n"), ["-CLUSTERDOWN"]);
  await cluster.startNode("n2");
  await until(async () => (await first("GET n"))[0] === "null");
  assert.deepEqual(await first(`GET n; ${increment}; ${increment}`), [
    "null",
    ...aborted,
    "OK",
    "QUEUED",
    "1",
  ]);
  assert.deepEqual(await second(increment), aborted);
  const guarded = `WATCH n; ${increment}`;
  assert.deepEqual([(await retrying(guarded)).at(-1), (await retrying(guarded)).at(-1)], ["null", "2"]);
});

test("EXEC fails if a watched key was created and deleted again", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2"], options);
  const leader = await cluster.leader();
  const memberOf = (id: string) => VirtualNode.start(cluster.time, {}, cluster.nodes.get(id)!.durable.member);
  await using node = await memberOf(leader === "n1" ? "n2" : "n1");
  await using otherNode = await memberOf(leader);
  const [send, other, leaving] = [node.connect(), otherNode.connect(), node.connect()];
  for (const [create, remove, expected] of [
    ["SET k 1", "DEL k", "null"],
    ["RPUSH k job", "LPOP k", "null"],
    ["SET k 1", "FLUSHALL", "null"],
    ["SELECT 1; SET k 1; SWAPDB 0 1; SELECT 0", "DEL k", "null"],
    ["SELECT 1; SET k 1; SELECT 0; SET l 1; SWAPDB 0 2", "FLUSHALL", "PONG"],
  ] as const) {
    await send("WATCH k");
    await other(create);
    await send("EXISTS k");
    await other(remove);
    assert.equal((await send("MULTI; PING; EXEC")).at(-1), expected, create);
  }
  // The follower has not applied these writes when it gets EXEC.
  await send("WATCH k; MULTI; PING");
  const { member } = cluster.nodes.get(leader === "n1" ? "n2" : "n1")!.durable;
  cluster.delays = () => [20];
  await other("SET k 1; DEL k");
  assert.ok(member!.store.revision < otherNode.server.replica.store.revision);
  assert.deepEqual(await send("EXEC"), ["null"]);
  const { events } = node.server.replica.store;
  assert.equal(events.hasListeners, false);
  await leaving("WATCH k; QUIT");
  await until(() => !events.hasListeners);
});

for (const [cause, limits, changes, before, watch, error] of [
  ["too many watched keys", { watchedKeysMax: 1 }, {}, "PING", "WATCH a b", "-TOO_LARGE"],
  ["too many watched bytes", { watchedBytesMax: 3 }, {}, "WATCH ab", "WATCH cd", "-TOO_LARGE"],
  ["too many arguments", { argumentsMax: 3 }, {}, "PING", "watch a b c", "-TOO_LARGE"],
  ["a long argument", { valueBytesMax: 9 }, {}, "PING", "WATCH 0123456789", "-TOO_LARGE"],
  ["a new name", { argumentsMax: 3 }, { renamedCommands: "w watch" }, "PING", "W a b c", "-TOO_LARGE"],
  ["a missing permission", {}, {}, "ACL SETUSER default resetkeys ~n", "WATCH a", "-NOPERM"],
] as const)
  test(`a WATCH that fails with ${cause} aborts the next transaction, unless it is reset`, async () => {
    using _ = lowerLimits(limits);
    using time = new VirtualTime();
    await using node = await VirtualNode.start(time, changes);
    const send = node.connect();
    for (const [reset, expected] of [
      ["UNWATCH", "1"],
      ["MULTI; DISCARD", "2"],
      ["RESET", "3"],
      ["MULTI; EXEC", "4"],
      ["PING", "-EXECABORT"],
      ["EXEC; DISCARD", "-EXECABORT"],
      ["MULTI; UNWATCH", "-EXECABORT"],
    ]) {
      const replies = await send(`${before}; ${watch}; ${reset}; ${increment}`);
      assert.deepEqual([replies[1], replies.at(-1)], [error, expected], reset);
    }
  });

test("as in Redis, a WATCH without keys or inside MULTI has no effect, nor has another oversized command", async () => {
  using _ = lowerLimits({ argumentsMax: 3 });
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  assert.equal((await send(`WATCH; DEL a b c; ${increment}`)).at(-1), "1");
  assert.deepEqual(await send("MULTI; WATCH n; INCR n; EXEC"), ["OK", "-ERR", "QUEUED", "2"]);
  assert.equal((await send(increment)).at(-1), "3");
});

test("a WATCH that has to wait does not count as failed", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  assert.equal((await node.connect()(`CLIENT PAUSE 100; WATCH n; ${increment}`)).at(-1), "1");
});

/** A pipeline for each command that must succeed in any state of the node. */
const infallible: Readonly<Record<string, string>> = {
  auth: "AUTH default any",
  "client|no-evict": "CLIENT NO-EVICT ON",
  "client|no-touch": "CLIENT NO-TOUCH ON",
  "client|reply": "CLIENT REPLY ON",
  "client|setname": "CLIENT SETNAME a",
  "client|tracking": "CLIENT TRACKING ON OPTIN; CLIENT CACHING YES",
  "consistency|read": "CONSISTENCY READ LINEARIZABLE; CONSISTENCY READ QUORUM R 0",
  "consistency|write": "CONSISTENCY WRITE 0",
  discard: "MULTI; DISCARD",
  hello: "HELLO 3",
  multi: "MULTI",
  psubscribe: "PSUBSCRIBE a",
  punsubscribe: "PUNSUBSCRIBE a",
  quit: "MULTI; QUIT",
  readonly: "READONLY",
  readwrite: "READWRITE",
  reset: "MULTI; RESET",
  select: "SELECT 1",
  ssubscribe: "SSUBSCRIBE a",
  subscribe: "SUBSCRIBE a",
  sunsubscribe: "SUNSUBSCRIBE a",
  unsubscribe: "UNSUBSCRIBE a",
  unwatch: "UNWATCH",
  unwatchkeys: "UNWATCHKEYS 1",
};

test("the table has every command that changes a connection, except those that read data", () => {
  const missing = commands.filter((one) => one.changesConnection && !(one.fullName in infallible));
  const names = missing.map(({ fullName }) => fullName).sort();
  assert.deepEqual(names, ["exec", "monitor", "replconf", "sync", "watch", "watchkeys"]);
});

/** Returns the pipelines of `infallible` that get an error in database `db`. */
async function failuresAt(node: VirtualNode, db: number): Promise<string[]> {
  const pipelines = Object.values(infallible).map((pipeline) => `SELECT ${db}; ${pipeline}`);
  const replies = await Promise.all(pipelines.map((pipeline) => node.connect()(pipeline)));
  return pipelines.flatMap((pipeline, i) =>
    replies[i]!.filter((reply) => reply.startsWith("-")).map((error) => `${pipeline}: ${error}`),
  );
}

const unavailabilities: Readonly<Record<string, Unavailability>> = {
  loading: errors.loading,
  corrupt: errors.corrupt,
  diskFailed: errors.diskFailed("EIO"),
  failedInstalling: errors.failedInstalling,
  applyFailed: errors.applyFailed,
  releaseOutdated: errors.releaseOutdated("too old"),
  diskAlmostFull: errors.diskAlmostFull,
  diskFull: errors.diskFull,
};

for (const [name, unavailability] of Object.entries(unavailabilities))
  test(`no state command fails at a node that is unavailable: ${name}`, async () => {
    using time = new VirtualTime();
    const status = { id: "n1", term: 0, role: "follower", configuration: { members: [] }, peers: [] };
    await using node = await VirtualNode.start(
      time,
      {},
      Object.assign(memoryReplica(time), { status, unavailability }),
    );
    assert.deepEqual(await failuresAt(node, 0), []);
  });

test("the consistency can be chosen at a node that does not know its members yet", async () => {
  using time = new VirtualTime();
  const replica = Object.assign(memoryReplica(time), { persistence: {}, unavailability: errors.loading });
  await using node = await VirtualNode.start(time, {}, replica);
  const send = node.connect();
  assert.deepEqual(await send("READONLY; READWRITE; CONSISTENCY READ QUORUM R 3"), ["OK", "OK", "OK"]);
  assert.deepEqual(await acceptedQuorums(send), [0, 1, 2, 3, 15]);
});

async function acceptedQuorums(send: Send): Promise<number[]> {
  const quorums = [-1, 0, 1, 2, 3, 15, 16];
  const replies = await send(quorums.map((quorum) => `CONSISTENCY WRITE ${quorum}`).join("; "));
  return quorums.filter((_, i) => replies[i] === "OK");
}

test("a member accepts the quorums from a majority to all voters, and a node without a cluster no READONLY", async () => {
  await using cluster = new ClusterRun(["n1", "n2"], options);
  const { member } = (await cluster.startNode("n1", { members: [voter("n1"), voter("n2")] })).durable;
  await using node = await VirtualNode.start(cluster.time, {}, member);
  assert.deepEqual(await acceptedQuorums(node.connect()), [0, 2]);
  await using standalone = await VirtualNode.start(cluster.time);
  assert.deepEqual(await standalone.connect()("READONLY"), ["-ERR"]);
});

for (const [state, changes, db] of [
  ["has no quorum", {}, 0],
  ["is over maxmemory", { maxmemoryBytes: 1 }, 0],
  ["has not stored its number of databases", { databases: 32 }, 20],
] as const)
  test(`no state command fails at a member that ${state}`, async () => {
    await using cluster = new ClusterRun(["n1", "n2"], options);
    const { member } = (await cluster.startNode("n1", { members: [voter("n1"), voter("n2")] })).durable;
    await using node = await VirtualNode.start(cluster.time, changes, member);
    assert.deepEqual(await failuresAt(node, db), []);
  });

test("at a joining member, the subscription commands wait out an outage instead of failing", async () => {
  await using cluster = new ClusterRun(["n1", "n2"], options);
  const members = { members: [voter("n1"), voter("n2")] };
  await using node = await VirtualNode.start(
    cluster.time,
    {},
    (await cluster.startNode("n1", members)).durable.member,
  );
  Object.assign(node.server.parts, { isJoining: () => true });
  const failures = failuresAt(node, 0);
  await sleep(cluster.time, 2_000);
  await cluster.startNode("n2", members);
  assert.deepEqual(await failures, []);
});
