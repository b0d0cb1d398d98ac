import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { LocalAlarms } from "../../src/node/health/alarms.ts";
import { sleep } from "../../src/platform/clock.ts";
import { unreadiness } from "../../src/server/cluster/readiness.ts";
import { StartupGate } from "../../src/server/startup-gate.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { DurableRun } from "../support/replica/durable-run.ts";
import { VirtualNode } from "../support/server/virtual-node.ts";
import { until } from "../support/until.ts";

const create = (name: string): string[] => `FT.CREATE ${name} PREFIX 1 ${name}: SCHEMA t TEXT`.split(" ");

/** A cluster with an index of one document. Members that start later do not build until `isHeld` is false. */
class Scene implements AsyncDisposable {
  readonly cluster: ClusterRun;
  isHeld = false;
  /** The memory for indexes at members that start later. */
  bytesMax = Number.POSITIVE_INFINITY;

  constructor(ids: readonly string[]) {
    this.cluster = new ClusterRun(ids, {
      beforeStart: (run, id) => {
        this.control(run);
        this.cluster.nodes.set(id, run);
      },
    });
  }

  static async start(...ids: string[]): Promise<Scene> {
    const scene = new Scene(ids);
    await Promise.all(ids.map((id) => scene.cluster.startNode(id)));
    await scene.write("HSET", "i:1", "t", "fox");
    await scene.write(...create("i"));
    await scene.cluster.settled();
    return scene;
  }

  control({ engine: { indexes } }: DurableRun): void {
    indexes.room = {
      documentBytesMax: () => Number.POSITIVE_INFINITY,
      freeBytes: () => this.bytesMax - indexes.residentBytes,
      awaitsRelease: () => this.isHeld,
    };
  }

  async write(...words: string[]): Promise<void> {
    const leader = this.cluster.nodes.get(await this.cluster.leader())!;
    assert.doesNotMatch(await leader.client().call(...words), /^-/);
  }

  async follower(): Promise<string> {
    const leader = await this.cluster.leader();
    return [...this.cluster.nodes.keys()].find((id) => id !== leader)!;
  }

  async stop(id: string): Promise<void> {
    await this.cluster.nodes.get(id)!.close(true);
    this.cluster.kill(id);
  }

  /** Starts a member, and resolves once it has begun to build. */
  async startHeld(id: string): Promise<{ run: DurableRun; started: Promise<unknown> }> {
    this.isHeld = true;
    const started = this.cluster.startNode(id);
    await until(() => this.cluster.nodes.get(id)?.durable.replica.availability.isIndexing === true);
    return { run: this.cluster.nodes.get(id)!, started };
  }

  async release({ durable, engine }: DurableRun): Promise<void> {
    this.isHeld = false;
    await until(() => !durable.replica.isCatchingUp);
    assert.ok(!engine.indexes.isBuilding);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster.close();
  }
}

for (const ids of [["n1"], ["n1", "n2", "n3"]])
  test(`${ids.length} restarted members elect a leader and apply entries, but serve only after their builds`, async () => {
    await using scene = await Scene.start(...ids);
    const { cluster } = scene;
    for (const id of ids) await scene.stop(id);
    const members = await Promise.all(ids.map((id) => scene.startHeld(id)));
    const { run, started } = members[0]!;
    let hasStarted = false;
    void started.then(() => (hasStarted = true));
    await using node = await VirtualNode.start(cluster.time, {}, run.durable.replica);
    const { server } = node;
    scene.control(run);
    await until(() => run.durable.replica.availability.isCaughtUp);
    await scene.write("HSET", "i:2", "t", "fox");
    await cluster.settled();

    const send = node.connect();
    assert.deepEqual(await send("GET k; SET k v; FT.SEARCH i fox"), Array(3).fill("-LOADING"));
    assert.match(String(await send("INFO persistence")), /\bloading:1/);
    assert.match(unreadiness(server), /building its search indexes/);
    assert.equal(new LocalAlarms(server).current()[0]?.summary, "loading data");
    const gates = [true, false].map((needsIndexes) => new StartupGate(server, undefined, () => needsIndexes));
    const connecting = node.connect()("SELECT 0; FT.SEARCH i fox LIMIT 0 0");
    await sleep(cluster.time, 3_000);
    assert.deepEqual([hasStarted, ...gates.map(({ isOpen }) => isOpen)], [false, false, true]);

    await scene.release(run);
    assert.deepEqual(await connecting, ["OK", "2"]);
    assert.deepEqual([hasStarted, gates[0]!.isOpen, unreadiness(server)], [true, true, ""]);
  });

test("an index that was created while a member was down is part of its load, and a later one is not", async () => {
  await using scene = await Scene.start("n1", "n2", "n3");
  await scene.write("FT.DROPINDEX", "i");
  const id = await scene.follower();
  await scene.cluster.settled();
  await scene.stop(id);
  await scene.write(...create("i"));
  const { run } = await scene.startHeld(id);
  await scene.release(run);

  await using node = await VirtualNode.start(scene.cluster.time, {}, run.durable.replica);
  const alarms = (): string[] => new LocalAlarms(node.server).current().map(({ summary }) => summary);
  await sleep(scene.cluster.time, 500);
  scene.control(run);
  scene.isHeld = true;
  const send = node.connect();
  assert.deepEqual(await send(`${create("later").join(" ")}; SET k v; GET k`), ["OK", "OK", "v"]);
  assert.deepEqual([unreadiness(node.server), alarms()], ["", ["building a search index"]]);
  scene.isHeld = false;
  await until(() => alarms().length === 0);
});

test("a member builds after a snapshot from the leader, and a stop does not wait for that", async () => {
  await using scene = await Scene.start("n1", "n2", "n3");
  const { cluster } = scene;
  const { late } = await cluster.leaveBehind();
  const { run } = await scene.startHeld(late);
  await cluster.settled();
  assert.ok(run.engine.settings.snapshotLoads > 0 && run.durable.replica.availability.isIndexing);
  await scene.release(run);

  await scene.stop(late);
  await (await scene.startHeld(late)).run.close(true);
});

test("a member whose newest indexes do not fit serves with the older ones", async () => {
  await using scene = await Scene.start("n1");
  for (let i = 0; i < 8; i++) await scene.write("HSET", `large:${i}`, "t", "x".repeat(1_000_000));
  for (const name of ["a", "b", "c"])
    for (let i = 0; i < 30; i++) await scene.write("HSET", `${name}:${i}`, "t", "fox");
  for (const name of ["a", "b", "c"]) await scene.write(...create(name));
  await scene.write(...create("large"), "SORTABLE", "NOINDEX");
  await scene.stop("n1");
  scene.bytesMax = 2_000_000;
  const startMs = scene.cluster.time.monotonicMs();
  const run = await scene.cluster.startNode("n1");
  assert.ok(scene.cluster.time.monotonicMs() - startMs < 2 * limits.indexPauseMsMax);
  const count = (name: string): Promise<string> =>
    run.client().call("FT.SEARCH", name, "*", "LIMIT", "0", "0");
  for (const name of ["a", "b", "c"]) assert.equal(await count(name), "*1\r\n:30\r\n");
  assert.match(await count("large"), /^-OOM/);
  assert.ok(!run.durable.replica.isCatchingUp && run.engine.indexes.isPaused);
  scene.bytesMax = Number.POSITIVE_INFINITY;
  assert.equal(await count("large"), "*1\r\n:8\r\n");
});

test("short queries share a log entry with the writes of their pipeline, and long ones do not", async () => {
  await using scene = await Scene.start("n1");
  const run = scene.cluster.nodes.get("n1")!;
  const client = run.client();
  await scene.write("EVAL", "for i = 2, 2100 do redis.call('HSET', 'i:' .. i, 't', 'dog') end", "0");
  const entriesFor = async (word: string, matches: number): Promise<number> => {
    const before = run.durable.replica.status!.applyIndex;
    const pairs = Array.from({ length: 5 }, (_, i) => {
      void client.call("HSET", `i:${word}${i}`, "t", word);
      return client.call("FT.SEARCH", "i", word, "LIMIT", "0", "0");
    });
    for (const [i, reply] of (await Promise.all(pairs)).entries())
      assert.equal(reply, `*1\r\n:${matches + i + 1}\r\n`);
    return run.durable.replica.status!.applyIndex - before;
  };
  assert.deepEqual([await entriesFor("fox", 1), await entriesFor("dog", 2_099)], [1, 5]);
});

test("only short aggregations and lists of tags share a log entry with their pipeline", async () => {
  await using scene = await Scene.start("n1");
  const run = scene.cluster.nodes.get("n1")!;
  const client = run.client();
  await scene.write(..."FT.CREATE g PREFIX 1 g: SCHEMA few TAG many TAG".split(" "));
  await scene.write(
    "EVAL",
    "for i = 1, 2100 do redis.call('HSET', 'g:' .. i, 'few', 'a', 'many', i) end",
    "0",
  );
  await client.call("FT.TAGVALS", "g", "few");
  let keys = 0;
  /** Each write adds a document with new tags, which the reply after it must include. */
  const entriesFor = async (query: string): Promise<number> => {
    const before = run.durable.replica.status!.applyIndex;
    const pairs = Array.from({ length: 5 }, async () => {
      const tag = `new${keys++}`;
      void client.call("HSET", `g:${tag}`, "few", tag, "many", tag);
      assert.ok((await client.call(...query.split(" "))).includes(`\n${tag}\r`), query);
    });
    await Promise.all(pairs);
    return run.durable.replica.status!.applyIndex - before;
  };
  for (const [query, entries] of [
    ["FT.AGGREGATE g @few:{new*} GROUPBY 1 @few", 1],
    ["FT.AGGREGATE g @few:{new*} GROUPBY 1 @few WITHCURSOR", 1],
    ["FT.AGGREGATE g * GROUPBY 1 @few", 5],
    ["FT.TAGVALS g few", 1],
    ["FT.TAGVALS g many", 5],
    [`FT.AGGREGATE g @few:{new*} GROUPBY 1 @few APPLY strlen("${"x".repeat(4_000)}") AS size`, 5],
  ] as const)
    assert.equal(await entriesFor(query), entries, query);
});

test("a query does not delay log entries for a build that its pipeline starts", async () => {
  await using scene = await Scene.start("n1");
  const run = scene.cluster.nodes.get("n1")!;
  const client = run.client();
  const alter = (field: string): string[] => ["FT.ALTER", "i", "SCHEMA", "ADD", field, "TAG"];
  const query = (): Promise<string> => client.call("FT.SEARCH", "i", "fox", "LIMIT", "0", "0");
  scene.isHeld = true;
  const replies = [client.call(...alter("a")), query(), client.call("SET", "k", "v")];
  await scene.write("SET", "other", "v");
  scene.isHeld = false;
  assert.deepEqual(await Promise.all(replies), ["+OK\r\n", "*1\r\n:1\r\n", "+OK\r\n"]);

  // Neither a script nor the write of another member can be predicted.
  scene.isHeld = true;
  void client.call("EVAL", "redis.call(unpack(ARGV))", "0", ...alter("b"));
  assert.match(await query(), /^-LOADING kvorum is building/);
});

for (const ids of [["n1"], ["n1", "n2", "n3"]])
  test(`a lease outlasts the builds of ${ids.length} restarted members, and expires if it is not renewed then`, async () => {
    await using scene = await Scene.start(...ids);
    const { cluster } = scene;
    const lease = (await cluster.nodes.get("n1")!.client().call("LEASE", "GRANT", "2000")).slice(1, -2);
    await scene.write("LEASE", "SET", lease, "lock", "owner");
    for (const id of ids) await scene.stop(id);
    const members = await Promise.all(ids.map((id) => scene.startHeld(id)));
    await cluster.leader();
    await sleep(cluster.time, 5_000);
    for (const { run } of members) await scene.release(run);
    const client = members[0]!.run.client();
    await sleep(cluster.time, 1_500);
    assert.equal(await client.call("EXISTS", "lock"), ":1\r\n");
    await sleep(cluster.time, 1_000);
    assert.equal(await client.call("EXISTS", "lock"), ":0\r\n");
  });
