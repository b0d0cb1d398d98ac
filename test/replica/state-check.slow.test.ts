import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { SnapshotImageHash } from "../../src/replica/state-check/image-hash.ts";
import { ClusterRun, flipBit, patientRaft } from "../support/replica/cluster-run.ts";
import type { DurableRun } from "../support/replica/durable-run.ts";
import { repeatWhile, until } from "../support/until.ts";

const options = { stateCheckIntervalMs: 1 };

async function started(
  t: TestContext,
  ...ids: string[]
): Promise<{ cluster: ClusterRun; leader: string; others: string[] }> {
  const cluster = await ClusterRun.start(ids, options);
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  await cluster.nodes.get(leader)!.client().call("SET", "key", "good");
  await cluster.settled();
  return { cluster, leader, others: ids.filter((id) => id !== leader) };
}

function get(node: DurableRun): Promise<string> {
  return node.client().call("GET", "key");
}

test("a corrupt leader gives up leadership and is repaired, while no acknowledged write is lost", async (t) => {
  const { cluster, leader, others } = await started(t, "n1", "n2", "n3");
  const bad = cluster.nodes.get(leader)!;
  const client = cluster.nodes.get(others[0]!)!.client();
  flipBit(bad);
  let writes = 0;
  await repeatWhile(
    () => bad.durable.stateCheck.repairs === 0,
    async () => {
      assert.equal(await client.call("INCR", "n"), `:${++writes}\r\n`);
    },
  );
  assert.equal(bad.durable.member.leads, false);
  assert.equal(await get(bad), "$4\r\ngood\r\n");
  await cluster.settled();
  const nodes = [...cluster.nodes.values()];
  assert.equal(new Set(nodes.map(({ engine }) => stateHash(engine))).size, 1);
  assert.deepEqual(nodes.map(({ durable }) => durable.stateCheck.failed).sort(), [0, 0, 1]);
});

test("a corrupt member refuses clients, also after a restart, and still counts toward the quorum", async (t) => {
  const { cluster, leader, others } = await started(t, "n1", "n2", "n3");
  const [id, third] = others as [string, string];
  cluster.loses = ({ type }) => type === "repairRequest";
  let bad = cluster.nodes.get(id)!;
  flipBit(bad);
  await bad.durable.save(true);
  await until(() => bad.durable.runner.isCorrupt);
  await assert.rejects(bad.durable.takeBackup(), /differs from the majority/);
  await bad.durable.runner.guard.repair.settled();
  cluster.kill(id);
  bad = await cluster.startNode(id);
  assert.match(bad.durable.member.unavailability?.everything ?? "", /^LOADING .* differs from the majority/);

  cluster.kill(third);
  assert.equal(await cluster.nodes.get(leader)!.client().call("SET", "later", "1"), "+OK\r\n");
  cluster.loses = () => false;
  await until(() => bad.durable.member.unavailability === undefined);
  cluster.kill(id);
  bad = await cluster.startNode(id);
  assert.equal(bad.durable.stateCheck.alarm, "none");
  assert.equal(await bad.client().call("MGET", "key", "later"), "*2\r\n$4\r\ngood\r\n$1\r\n1\r\n");
});

test("without a majority both members raise an alarm, keep their data, and clear it when they agree again", async (t) => {
  const { cluster, leader, others } = await started(t, "n1", "n2");
  const [good, bad] = [cluster.nodes.get(leader)!, cluster.nodes.get(others[0]!)!];
  flipBit(bad);
  await until(() => [good, bad].every(({ durable }) => durable.stateCheck.failed >= 2));
  for (const { durable } of [good, bad]) assert.equal(durable.stateCheck.alarm, "mismatch");
  assert.deepEqual([await get(good), await get(bad)], ["$4\r\ngood\r\n", "$4\r\nfood\r\n"]);
  await good.client().call("SET", "key", "new");
  await until(() => [good, bad].every(({ durable }) => durable.stateCheck.alarm === "none"));
});

test("a copy of a disputed leader's state does not outvote the healthy member", async (t) => {
  const cluster = await ClusterRun.start(
    ["n1", "n2", "n3"],
    { ...options, segmentBytes: 65_536 },
    patientRaft,
  );
  t.after(() => cluster.close());
  const { leader: bad, late } = await cluster.leaveBehind();
  const good = [...cluster.nodes.values()].find((node) => node !== bad)!;
  await bad.client().call("SET", "key", "good");
  flipBit(bad);
  await bad.durable.save(true);
  await until(() => [good, bad].every(({ durable }) => durable.stateCheck.alarm === "mismatch"));
  const copy = await cluster.startNode(late);
  await until(() => copy.durable.stateCheck.failed + copy.durable.stateCheck.passed >= 3);
  assert.deepEqual([await get(good), await get(copy)], ["$4\r\ngood\r\n", "$4\r\nfood\r\n"]);
  for (const { durable } of [good, bad, copy]) assert.equal(durable.stateCheck.alarm, "mismatch");

  await good.client().call("SET", "key", "good");
  await until(() => [good, bad, copy].every(({ durable }) => durable.stateCheck.alarm === "none"));
  flipBit(copy);
  await until(() => copy.durable.stateCheck.repairs === 1);
});

test("a member whose hash keeps failing reports that until a hash succeeds", async (t) => {
  const { cluster, others } = await started(t, "n1", "n2", "n3");
  const { durable, engine } = cluster.nodes.get(others[0]!)!;
  const { step } = SnapshotImageHash.prototype;
  const fault = t.mock.method(SnapshotImageHash.prototype, "step", function (this: SnapshotImageHash) {
    if (this.image === engine.image) throw new RangeError("bad record");
    return step.call(this);
  });
  await until(() => durable.stateCheck.hashFailure !== undefined);
  assert.equal(durable.stateCheck.hashFailure, "RangeError: bad record");
  fault.mock.restore();
  await until(() => durable.stateCheck.hashFailure === undefined);
});

test("checks write nothing to the log", async (t) => {
  const cluster = new ClusterRun(["n1", "n2", "n3"], options);
  t.after(() => cluster.close());
  for (const id of ["n1", "n2", "n3"]) await cluster.startNode(id);
  const { durable } = cluster.nodes.get(await cluster.leader())!;
  await until(() => durable.stateCheck.passed >= 1);
  const { passed, passedIndex } = durable.stateCheck;
  await until(() => durable.stateCheck.passed >= passed + 2);
  assert.equal(durable.member.status.lastIndex, passedIndex);
});
