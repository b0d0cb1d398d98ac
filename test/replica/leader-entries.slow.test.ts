import { strict as assert } from "node:assert";
import { test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { engineVersionMax, introducedIn, previousRelease } from "../../src/engine/version.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { MortalClock } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

const previous = previousRelease.engineVersion;

test("the engine version is raised once all members know a higher one, learners too", async () => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const nodes = [...cluster.nodes.values()];
  const versions = (): number[] => nodes.map(({ engine }) => engine.version);
  await until(() => versions().every((version) => version === engineVersionMax));
  await cluster.close();

  await using mixed = new ClusterRun(["n1", "n2", "n3"]);
  mixed.engineVersions.set("n2", previous).set("n3", previous);
  for (const id of ["n1", "n2", "n3"]) await mixed.startNode(id);
  const client = mixed.nodes.get(await mixed.leader())!.client();
  for (let i = 0; i < 20; i++) assert.equal(await client.call("SET", `k${i}`, "v"), "+OK\r\n");
  await mixed.settled();
  for (const { engine } of mixed.nodes.values()) assert.equal(engine.version, previous);
  mixed.engineVersions.clear();
  await until(() => [...mixed.nodes.values()].every(({ engine }) => engine.version === engineVersionMax));
});

test("an engine version that was proposed but not committed locks out no member of the previous release", async () => {
  await using cluster = new ClusterRun(["n1", "n2", "n3"]);
  const ids = ["n1", "n2", "n3"];
  for (const id of ids) cluster.engineVersions.set(id, previous);
  for (const id of ids) await cluster.startNode(id);
  const old = await cluster.leader();
  const { member } = cluster.nodes.get(old)!.durable;
  assert.equal(await cluster.nodes.get(old)!.client().call("SET", "key", "value"), "+OK\r\n");
  // The leader learns that all others know the newest version, and is cut off.
  cluster.loses = ({ from, to }) => from === old || to === old;
  for (const id of ids) if (id !== old) cluster.engineVersions.delete(id);
  await until(() => member.engineVersion === engineVersionMax);
  await until(() => [...cluster.nodes].some(([id, { durable }]) => id !== old && durable.member.leads));
  cluster.loses = () => false;
  await until(() => member.status.leaderId !== undefined && member.status.leaderId !== old);
  await cluster.settled();
  await until(() => member.engineVersion === previous);
});

test("a single node serves its first client with the newest engine version", async () => {
  await using cluster = new ClusterRun(["n1"]);
  const node = await cluster.startNode("n1");
  assert.equal(node.engine.version, engineVersionMax);
});

test("no client's entry is applied under the rules of a release before the previous one", async () => {
  await using cluster = new ClusterRun(["n1", "n2", "n3"]);
  // A new cluster begins at engine version 1, and the release of n3 remains unknown.
  cluster.engineVersions.set("n3", undefined);
  const nodes = [await cluster.startNode("n1"), await cluster.startNode("n2")];
  const depth = "local most local function f(n) most = n f(n + 1) end pcall(f, 1) return most";
  const replies = await Promise.all(nodes.map((node) => node.client().call("EVAL", depth, "0")));
  for (const reply of replies) assert.ok(Number(reply.slice(1)) > 16_384, reply);
  for (const { engine } of nodes) assert.equal(engine.version, previous);
});

test("all members correct wall time at the same entry when the leader's clock was set, and keys expire by it", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const nodes = [...cluster.nodes.values()];
  await until(() => nodes.every(({ engine }) => engine.version >= introducedIn.calendarDeadlines));
  const client = nodes[0]!.client();
  const inAMinute = String(nodes[0]!.clock.wallMs() + 60_000);
  assert.equal(await client.call("SET", "point", "v", "PXAT", inAMinute), "+OK\r\n");
  assert.equal(await client.call("SET", "span", "v", "PX", "60000"), "+OK\r\n");
  for (const { clock } of nodes) (clock as MortalClock).jump(61_000);
  await until(() => nodes.every(({ engine }) => engine.wallAheadMs > 60_000));
  assert.equal(await client.call("EXISTS", "point"), ":0\r\n");
  assert.equal(await client.call("EXISTS", "span"), ":1\r\n");
  await cluster.settled();
  assert.equal(new Set(nodes.map(({ engine }) => stateHash(engine))).size, 1);
});
