import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimDisk } from "../../sim/disk/disk.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];

/** Damages the last segment. `at` is the offset of an acknowledged value in its bytes. */
type Damage = (disk: SimDisk, path: string, bytes: Buffer, at: number) => unknown;

const damages: Record<string, Damage> = {
  "ends in zeros": (disk, path, bytes, at) => disk.put(path, Buffer.from(bytes).fill(0, at)),
  "is truncated": (disk, path, bytes, at) => disk.put(path, bytes.subarray(0, at)),
  "is empty": (disk, path) => disk.put(path, Buffer.alloc(0)),
  "is missing": (disk, path) => disk.remove(path),
};

async function damageLog(disk: SimDisk, damage: Damage): Promise<void> {
  const segments = [...disk.snapshotFiles()].filter(([path]) => path.endsWith(".log"));
  const [path, bytes] = segments.sort(([a], [b]) => a.localeCompare(b)).at(-1)!;
  const at = bytes.indexOf("last value");
  assert.ok(at > 0);
  await damage(disk, path, bytes, at);
}

for (const [name, damage] of Object.entries(damages))
  for (const segmentBytes of [8_192, 1_048_576])
    test(`a follower whose last segment of ${segmentBytes} bytes ${name} receives its entries again`, async (t) => {
      const cluster = await ClusterRun.start(ids, { segmentBytes });
      t.after(() => cluster.close());
      const leader = await cluster.leader();
      const follower = ids.find((id) => id !== leader)!;
      const client = cluster.nodes.get(leader)!.client();
      for (let i = 0; i < 20; i++) await client.call("SET", `key${i}`, "x".repeat(1000));
      await client.call("SET", "last", "last value");
      await cluster.settled();
      cluster.kill(follower);
      await damageLog(cluster.disks.get(follower)!, damage);

      const node = await cluster.startNode(follower);
      await until(() => node.durable.member.appliedIndex > 21);
      await cluster.settled();
      assert.equal(await node.client().call("GET", "last"), "$10\r\nlast value\r\n");
    });

for (const name of ["ends in zeros", "is truncated"])
  test(`a follower whose log ${name} does not elect a member that lacks the lost write`, async (t) => {
    // The leader must keep its role without a majority until the damaged member has restarted.
    const raft = { ...patientRaft, checkQuorumTicks: 90, electionTicksMin: 95, electionTicksMax: 130 };
    const cluster = await ClusterRun.start(ids, {}, raft);
    t.after(() => cluster.close());
    const leader = await cluster.leader();
    const [damaged, lagging] = ids.filter((id) => id !== leader) as [string, string];
    await cluster.settled();
    cluster.kill(lagging);
    await cluster.nodes.get(leader)!.client().call("SET", "last", "last value");
    cluster.loses = (message) => message.type === "consensus" && message.message.type === "preVote";
    cluster.kill(damaged);
    await damageLog(cluster.disks.get(damaged)!, damages[name]!);
    const { term } = cluster.nodes.get(leader)!.durable.member.status;
    await cluster.startNode(damaged);
    await until(() => cluster.nodes.get(leader)!.durable.member.status.term > term);

    // The only copy of the write is offline now, and the follower must remember its loss across a restart.
    cluster.kill(leader);
    cluster.kill(damaged);
    const granted: boolean[] = [];
    cluster.loses = (message) => {
      if (message.type === "consensus" && message.message.type === "preVoteReply")
        granted.push(message.message.isGranted);
      return false;
    };
    const node = await cluster.startNode(damaged);
    await cluster.startNode(lagging);
    await until(() => granted.length >= 2);
    assert.deepEqual(granted.slice(0, 2), [false, false]);

    await cluster.startNode(leader);
    assert.equal(await node.client().call("GET", "last"), "$10\r\nlast value\r\n");
  });

test("the only voter refuses a truncated log, since no member can send the entries again", async (t) => {
  const cluster = await ClusterRun.start(["n1"]);
  t.after(() => cluster.close());
  await cluster.nodes
    .get(await cluster.leader())!
    .client()
    .call("SET", "last", "last value");
  cluster.kill("n1");
  await damageLog(cluster.disks.get("n1")!, damages["is truncated"]!);
  await assert.rejects(cluster.startNode("n1"), /the log is corrupt: .* bytes instead of/);
});
