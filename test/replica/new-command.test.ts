import { strict as assert } from "node:assert";
import { test } from "node:test";
import { engineVersionMax, previousRelease } from "../../src/engine/version.ts";
import { until } from "../support/until.ts";
import "../support/new-command.ts";

const { ClusterRun } = await import("../support/replica/cluster-run.ts");

const ids = ["n1", "n2", "n3"];
const inTransaction = ["EXEC", "0", "0", "*2\r\n$5\r\nSHOUT\r\n$1\r\nk\r\n"];

test("a new command does not wait if all members know it, and may be the very first command", async () => {
  const alone = await ClusterRun.start(["n1"]);
  assert.equal(await alone.nodes.get("n1")!.client().call("SHOUT", "k"), "$-1\r\n");
  await alone.close();

  await using cluster = await ClusterRun.start(ids);
  const calls = [...cluster.nodes.values()].flatMap((node) => [
    node.client().call("SHOUT", "k"),
    node.client().call(...inTransaction),
  ]);
  assert.deepEqual(new Set(await Promise.all(calls)), new Set(["$-1\r\n", "*1\r\n$-1\r\n"]));
});

test("while a member does not know a command, no form of it enters the log, and other commands work", async () => {
  await using cluster = new ClusterRun(ids);
  // Two of them, so that each leader sees an older one.
  for (const id of ["n2", "n3"]) cluster.engineVersions.set(id, previousRelease.engineVersion);
  for (const id of ids) await cluster.startNode(id);
  const nodes = [...cluster.nodes.values()];
  const client = nodes[0]!.client();
  assert.equal(await client.call("SET", "k", "v"), "+OK\r\n");
  const session = /\d+/.exec(await client.call("SESSION", "OPEN", "60000"))![0];
  const numbered = ["SESSION", "ID", session, "1", "1"];
  await cluster.settled();
  const before = nodes[0]!.engine.revision;
  const refused = "-ERR 'shout' needs a newer release than n2 runs: upgrade n2 first\r\n";
  for (const words of [
    ["SHOUT", "k"],
    inTransaction,
    [...numbered, "SHOUT", "k"],
    [...numbered, ...inTransaction],
  ])
    assert.equal(await client.call(...words), refused, words.join(" "));
  assert.equal(nodes[0]!.engine.revision, before);
  assert.equal(await client.call("GET", "k"), "$1\r\nv\r\n");

  // The older members come back with the new release.
  cluster.engineVersions.clear();
  assert.equal(await client.call(...numbered, "SHOUT", "k"), ":1\r\n");
  assert.equal(await client.call("GET", "k"), "$1\r\nV\r\n");
});

test("a new command waits, up to the write timeout, for a member that has not reported its release", async () => {
  await using cluster = new ClusterRun(ids, { writeTimeoutMs: 1_000 });
  cluster.engineVersions.set("n3", undefined);
  // n3 starts after the election, because as the leader it would know its own release.
  for (const id of ["n1", "n2"]) await cluster.startNode(id);
  await cluster.leader();
  await cluster.startNode("n3");
  const node = cluster.nodes.get("n1")!;
  let isAnswered = false;
  const first = node.client().call("SHOUT", "k");
  void first.then(() => {
    isAnswered = true;
  });
  assert.equal(await node.client().call("SET", "k", "v"), "+OK\r\n");
  assert.equal(isAnswered, false);
  const refused = /^-CLUSTERDOWN 'shout' waits until n3 reports which release it runs: this was not applied/;
  assert.match(await first, refused);
  // The next one does not wait as long again.
  const beforeMs = node.clock.monotonicMs();
  assert.match(await node.client().call("SHOUT", "k"), refused);
  assert.ok(node.clock.monotonicMs() - beforeMs < 500);

  cluster.engineVersions.clear();
  assert.equal(await node.client().call("SHOUT", "k"), ":1\r\n");
  await until(() => [...cluster.nodes.values()].every(({ engine }) => engine.version === engineVersionMax));
});
