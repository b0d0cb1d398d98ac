import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { SimDisk } from "../../sim/disk/disk.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import type { DurableRun } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

type Damage = (disk: SimDisk, path: string, bytes: Buffer) => unknown;

const damages: Record<string, Damage> = {
  "has a flipped bit": (disk, path, bytes) => disk.flipBit(path, 8 * bytes.indexOf("last value")),
  "is truncated": (disk, path, bytes) => disk.put(path, bytes.subarray(0, bytes.indexOf("last value"))),
  "is empty": (disk, path) => disk.put(path, Buffer.alloc(0)),
  "is deleted": (disk, path) => disk.remove(path),
  "is unreadable": (disk, path) => disk.inject({ call: "read", path, nth: 1, code: "EIO" }),
};

/** A cluster whose only voter, n1, has written entries that the learner n2 lacks. */
async function startLeader(t: TestContext, segmentBytes: number) {
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (line: string) => void errors.push(line) };
  const cluster = new ClusterRun(["n1"], { logger, segmentBytes }, patientRaft);
  t.after(() => cluster.close());
  const leader = await cluster.startNode("n1");
  await leader.durable.member.changeMembers({ type: "addLearner", id: "n2", about: "" });
  for (let i = 0; i < 20; i++) await leader.client().call("SET", `key${i}`, "x".repeat(1000));
  await leader.client().call("SET", "last", "last value");
  return { cluster, leader, errors };
}

function newestFile(disk: SimDisk, suffix: string): [path: string, bytes: Buffer] {
  const files = [...disk.snapshotFiles()].filter(
    ([path, bytes]) => path.endsWith(suffix) && bytes.includes("last value"),
  );
  return files.sort(([a], [b]) => a.localeCompare(b)).at(-1)!;
}

async function assertCatchesUp(cluster: ClusterRun): Promise<void> {
  const learner = await cluster.startNode("n2", { members: [] });
  await cluster.settled();
  await assertHasData(learner);
}

async function assertHasData(node: DurableRun): Promise<void> {
  assert.equal(await node.client().call("GET", "last"), "$10\r\nlast value\r\n");
}

for (const [name, damage] of Object.entries(damages)) {
  test(`an idle leader replaces a snapshot that ${name}`, async (t) => {
    const { cluster, leader, errors } = await startLeader(t, 8_192);
    await leader.durable.save(true);
    await leader.client().call("SET", "more", "1");
    await leader.durable.save(true);
    const disk = cluster.disks.get("n1")!;
    await damage(disk, ...newestFile(disk, ".snapshot"));
    await assertCatchesUp(cluster);
    assert.equal(errors.filter((line) => line.includes("replacing the damaged snapshot")).length, 1);
  });

  test(`a leader sends a snapshot in place of a log segment that ${name}, and drops the segment`, async (t) => {
    const { cluster, errors } = await startLeader(t, 1_048_576);
    // After a restart the entries are on the disk only.
    cluster.kill("n1");
    const leader = await cluster.startNode("n1");
    const disk = cluster.disks.get("n1")!;
    const [path, bytes] = newestFile(disk, ".log");
    await damage(disk, path, bytes);
    await assertCatchesUp(cluster);
    assert.equal(errors.filter((line) => line.startsWith("cannot read entry")).length, 1);
    assert.equal(await leader.client().call("SET", "more", "1"), "+OK\r\n");
    await until(() => leader.durable.logBytes < 1000 && !disk.snapshotFiles().has(path));
    cluster.kill("n1");
    await assertHasData(await cluster.startNode("n1"));
  });
}

test("a leader sends a snapshot in place of a damaged segment that ends in an uncommitted write", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { segmentBytes: 1_048_576 });
  t.after(() => cluster.close());
  await cluster.leader();
  await cluster.settled();
  cluster.kill("n3");
  const client = cluster.nodes.get(await cluster.leader())!.client();
  await client.call("SET", "last", "last value");
  await cluster.settled();
  // After a restart the entries are on the disk only.
  for (const id of ["n1", "n2"]) cluster.kill(id);
  for (const id of ["n1", "n2"]) await cluster.startNode(id);
  const id = await cluster.leader();
  await cluster.settled();
  cluster.kill(id === "n1" ? "n2" : "n1");
  const { member } = cluster.nodes.get(id)!.durable;
  void cluster.nodes.get(id)!.client().call("SET", "more", "1");
  await until(() => member.status.stableIndex > member.appliedIndex);
  const disk = cluster.disks.get(id)!;
  await damages["has a flipped bit"]!(disk, ...newestFile(disk, ".log"));
  const lagging = await cluster.startNode("n3");
  await cluster.settled();
  await assertHasData(lagging);
});

test("a leader reads a damaged segment that its start has skipped once, and then sends the snapshot", async (t) => {
  const { cluster, leader, errors } = await startLeader(t, 8_192);
  await leader.durable.save(true);
  cluster.kill("n1");
  const disk = cluster.disks.get("n1")!;
  const [path, bytes] = [...disk.snapshotFiles()].find(
    ([path, bytes]) => path.endsWith(".log") && bytes.includes("key9"),
  )!;
  // Damage the header of the record, so that the segment cannot even be indexed.
  await disk.flipBit(path, 8 * (bytes.lastIndexOf(0xa7, bytes.indexOf("key9")) - 40));
  await cluster.startNode("n1");
  let opens = 0;
  cluster.disks.get("n1")!.onCall = (_, call, opened) => {
    if (call === "open" && opened === path) opens++;
  };
  await assertCatchesUp(cluster);
  assert.equal(errors.filter((line) => line.startsWith("cannot read entry")).length, 1);
  assert.equal(opens, 1);
});
