import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Small parts, so that a write of 100 kB takes many log entries. */
Object.assign(limits, { wholeArgumentBytesMax: 5_000, itemBytesMax: 10_000, partBytes: 1_000 });

type Words = readonly (string | Buffer)[];

const ids = ["n1", "n2", "n3"];
const count = 5_000;
const names = Array.from({ length: count }, (_, i) => `name:${i}`);

/** A transaction as it is submitted for replication. */
function transaction(commands: readonly Words[]): Words {
  return ["EXEC", "0", ...commands.flatMap((words) => ["0", encodeRequest(words)])];
}

const increments = transaction(names.map(() => ["INCR", "n"]));
const incrementsReply = `*${count}\r\n${names.map((_, i) => `:${i + 1}\r\n`).join("")}`;

interface Started extends AsyncDisposable {
  readonly cluster: ClusterRun;
  readonly leader: string;
  readonly follower: string;
  readonly third: string;
}

async function start(cluster: ClusterRun = new ClusterRun(ids, {}, patientRaft)): Promise<Started> {
  for (const id of ids) await cluster.startNode(id);
  const leader = await cluster.leader();
  const [follower, third] = ids.filter((id) => id !== leader) as [string, string];
  const version = Math.min(engineVersionMax, ...[...cluster.engineVersions.values()].map(Number));
  await until(() => [...cluster.nodes.values()].every(({ engine }) => engine.version === version));
  // The first write opens the session that numbers the batches of this node.
  assert.equal(await cluster.nodes.get(follower)!.client().call("SET", "first", "1"), "+OK\r\n");
  return { cluster, leader, follower, third, [Symbol.asyncDispose]: () => cluster.close() };
}

/** Resolves in the first event loop iteration in which the member holds some parts of a write. */
async function receivesParts({ engine }: DurableRun): Promise<void> {
  await until(() => engine.longArguments.all().length > 0, 0);
}

async function assertMembersAgree(cluster: ClusterRun): Promise<void> {
  await cluster.settled();
  const engines = [...cluster.nodes.values()].map(({ engine }) => engine);
  assert.equal(new Set(engines.map((engine) => stateHash(engine))).size, 1);
  for (const { longArguments } of engines) assert.equal(longArguments.residentBytes, 0);
}

test("large writes of every kind are executed through the leader and through a follower", async () => {
  await using started = await start();
  const { cluster, leader, follower } = started;
  const long = Buffer.alloc(20_000, "v");
  for (const id of [leader, follower]) {
    const client = cluster.nodes.get(id)!.client();
    assert.equal(await client.call("FLUSHALL"), "+OK\r\n");
    assert.equal(await client.call("RPUSH", "list", ...names), `:${count}\r\n`);
    assert.equal(await client.call("HSET", "hash", long, long), ":1\r\n");
    assert.equal(await client.call("EVAL", "return #ARGV", "0", ...names), `:${count}\r\n`);
    assert.equal(await client.call("BLPOP", ...names, "list", "0"), "*2\r\n$4\r\nlist\r\n$6\r\nname:0\r\n");
    // The client's own commands are passed back to it, and this one answers them with OK.
    const mixed = transaction([["SET", "a", long], ["PING"], ["STRLEN", "a"]]);
    assert.equal(await client.call(...mixed), "*3\r\n+OK\r\n+OK\r\n:20000\r\n");
    const session = /\d+/.exec(await client.call("SESSION", "OPEN", "600000"))![0];
    for (let attempt = 0; attempt < 2; attempt++)
      assert.equal(await client.call("SESSION", "ID", session, "1", "1", ...increments), incrementsReply);
    await assertMembersAgree(cluster);
  }
});

test("a blocking command that was replicated in parts waits for its keys", async () => {
  await using started = await start();
  const node = started.cluster.nodes.get(started.follower)!;
  const popped = node.client().call("BLPOP", ...names, "0");
  await until(() => node.engine.waiters.count === 1);
  await node.client().call("RPUSH", "name:4999", "x");
  assert.equal(await popped, "*2\r\n$9\r\nname:4999\r\n$1\r\nx\r\n");
});

test("the largest element returns to its list if its blocked client has disconnected", async () => {
  const run = await DurableRun.start(new SimDisk({ seed: 1 }));
  using _limits = lowerLimits({ partBytes: 262_144 });
  const [gone, other] = [run.client(), run.client()];
  void gone.call("BLPOP", "l", "0");
  await until(() => run.engine.waiters.count === 1);
  gone.isGone = true;
  await other.call("RPUSH", "l", Buffer.alloc(limits.elementBytesMax));
  await until(async () => (await other.call("LLEN", "l")) === ":1\r\n");
  run.die();
});

test("more large writes than a node replicates at once are all executed, and small writes pass them", async () => {
  await using started = await start();
  const node = started.cluster.nodes.get(started.follower)!;
  const writes = Array.from({ length: 3 * limits.longWritesMax }, () =>
    node.client().call("RPUSH", "l", ...names),
  );
  assert.equal(await node.client().call("RPUSH", "l", "small"), ":1\r\n");
  assert.deepEqual(
    new Set(await Promise.all(writes)),
    new Set(writes.map((_, i) => `:${1 + (i + 1) * count}\r\n`)),
  );
  await assertMembersAgree(started.cluster);
});

test("a transaction whose leader dies during replication is applied exactly once", async () => {
  await using started = await start();
  const { cluster, leader, follower } = started;
  const node = cluster.nodes.get(follower)!;
  const reply = node.client().call(...increments);
  await receivesParts(node);
  cluster.kill(leader);
  assert.equal(await reply, incrementsReply);
  await cluster.startNode(leader);
  assert.equal(await node.client().call("GET", "n"), `$4\r\n${count}\r\n`);
  await cluster.settled();
  assert.equal(stateHash(cluster.nodes.get(leader)!.engine), stateHash(node.engine));
});

test("a member that restarts from a snapshot with half of a transaction applies all of it", async () => {
  await using started = await start();
  const { cluster, follower, third } = started;
  const reply = cluster.nodes
    .get(follower)!
    .client()
    .call(...increments);
  await receivesParts(cluster.nodes.get(third)!);
  await cluster.nodes.get(third)!.durable.save(true);
  assert.equal(await reply, incrementsReply);
  cluster.kill(third);
  await cluster.startNode(third);
  await assertMembersAgree(cluster);
});

test("the parts of a client that disconnects are released, and nothing is applied", async () => {
  await using started = await start();
  const node = started.cluster.nodes.get(started.follower)!;
  const client = node.client();
  void client.call(...increments);
  await receivesParts(node);
  const { deadline } = node.engine.longArguments.all()[0]!;
  client.isGone = true;
  await until(() => node.engine.longArguments.residentBytes === 0);
  assert.ok(node.engine.now < deadline, "they were released before they expired");
  assert.equal(await node.client().call("EXISTS", "n"), ":0\r\n");
  await assertMembersAgree(started.cluster);
});
