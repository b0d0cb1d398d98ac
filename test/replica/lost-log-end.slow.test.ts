import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { entryKinds } from "../../src/log/entry.ts";
import { Survivor } from "../../src/replica/snapshots/survivor.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { DurableRun, MortalClock } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];

type Damage = (bytes: Buffer, at: number) => Buffer;
const truncate: Damage = (bytes, at) => bytes.subarray(0, at);
const zero: Damage = (bytes, at) => Buffer.from(bytes).fill(0, at);

async function startCluster(t: TestContext, members: readonly string[]) {
  const cluster = await ClusterRun.start(members, { segmentBytes: 1_048_576 });
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  await cluster.settled();
  return { cluster, leader, others: members.filter((id) => id !== leader) };
}

/** Kills a member and damages its log from the middle of a value on. */
function loseLogFrom(cluster: ClusterRun, id: string, value: string, damage: Damage): void {
  cluster.kill(id);
  const disk = cluster.disks.get(id)!;
  const [path, bytes] = [...disk.snapshotFiles()].find(
    ([path, bytes]) => path.endsWith(".log") && bytes.includes(value),
  )!;
  disk.put(path, damage(bytes, bytes.indexOf(value)));
}

for (const [name, damage, writes, role] of [
  ["is truncated", truncate, 20, "leader"],
  ["ends in zeros before the commit index", zero, 2, "leader"],
  ["ends in zeros after the commit index", zero, 20, "leader"],
  ["ends in zeros after the commit index", zero, 20, "follower"],
] as const)
  test(`a ${role} whose log ${name} does not apply entries that a leader had replaced`, async (t) => {
    const { cluster, leader: id, others } = await startCluster(t, ids);
    const { member } = cluster.nodes.get(id)!.durable;
    const committed = member.appliedIndex;
    cluster.loses = ({ from, to }) => from === id || to === id;
    for (let i = 1; i <= writes; i++)
      member.consensus.propose(entryKinds.commands, Buffer.from(`uncommitted ${i};`));
    await until(() => member.status.stableIndex >= committed + writes);
    await until(() => others.some((other) => cluster.nodes.get(other)!.durable.member.leads));
    const next = cluster.nodes.get(await cluster.leader())!;
    for (let i = 0; i < 3; i++) await next.client().call("SET", "key", "committed");
    cluster.loses = () => false;
    await until(() => member.appliedIndex === next.durable.member.appliedIndex);
    // An election saves the commit index.
    const { appliedIndex, status } = member;
    const { term } = status!;
    const third = others.find((other) => cluster.nodes.get(other) !== next);
    await cluster.settled();
    await next.durable.member.transferLeadership(role === "leader" ? id : third);
    await cluster.leader();
    await until(() => member.status.term > term && member.appliedIndex > appliedIndex);
    // An idle leader sends only heartbeats, which must be enough to reveal the loss.
    await cluster.settled();

    cluster.loses = () => true;
    loseLogFrom(cluster, id, `uncommitted ${writes};`, damage);
    const restarted = (await cluster.startNode(id)).durable.member;
    assert.ok(restarted.status!.lastIndex > committed, "the replaced entries are in the log again");
    assert.ok(restarted.appliedIndex <= committed);
    cluster.loses = () => false;
    assert.equal(await cluster.nodes.get(id)!.client().call("GET", "key"), "$9\r\ncommitted\r\n");
  });

test("a member that became the only voter in a truncated segment exits, and can be recovered", async (t) => {
  const { cluster, leader: id, others } = await startCluster(t, ids);
  const node = cluster.nodes.get(id)!;
  for (const other of others) await node.durable.member.changeMembers({ type: "remove", id: other });
  await node.client().call("SET", "kept", "1");
  await node.client().call("SET", "last", "last value");
  loseLogFrom(cluster, id, "last value", truncate);
  for (let start = 0; start < 2; start++) {
    await assert.rejects(cluster.startNode(id), /only voter and has lost the end of its log/);
    cluster.disks.set(id, cluster.disks.get(id)!.crash("all-lost"));
  }
  const disk = cluster.disks.get(id)!;
  const parts = { disk, directory: "/data", clock: new MortalClock(), random: new Prng(1) };
  const survivor = await Survivor.open(parts);
  assert.equal(survivor.info.knownLoss, "lostEntries");
  await survivor.bootstrap();
  await survivor.close();
  const recovered = await DurableRun.start(disk, { nodeId: id });
  assert.equal(await recovered.client().call("GET", "kept"), "$1\r\n1\r\n");
  await recovered.close();
});

test("two voters elect a leader after the follower's log was truncated", async (t) => {
  const { cluster, leader, others } = await startCluster(t, ["n1", "n2"]);
  const node = cluster.nodes.get(leader)!;
  await node.client().call("SET", "last", "last value");
  loseLogFrom(cluster, others[0]!, "last value", truncate);
  await until(() => !node.durable.member.leads);
  const follower = await cluster.startNode(others[0]!);
  assert.equal(follower.durable.member.status.isMissingEntries, true);
  assert.equal(await follower.client().call("GET", "last"), "$10\r\nlast value\r\n");
  assert.equal(follower.durable.member.status.isMissingEntries, false);
});
