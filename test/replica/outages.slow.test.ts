import { equal, notEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { sleep } from "../../src/platform/clock.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { DurableRun, MortalClock } from "../support/replica/durable-run.ts";
import { repeatWhile, until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** Expiry while there is no leader or no quorum. Time without a leader does not count toward the TTL of a lease. */

const ids = ["n1", "n2", "n3"];
const ttlMs = 3_000;
const gone = "$-1\r\n";

/** Creates the key "leased" with a lease, and the key "timed" with the same TTL. Returns the lease's ID. */
async function grant(node: DurableRun, ms: number = ttlMs): Promise<string> {
  await until(() => node.engine.version === engineVersionMax);
  const client = node.client();
  await client.call("SET", "timed", "1", "PX", String(ms));
  const lease = (await client.call("LEASE", "GRANT", String(ms))).slice(1, -2);
  await client.call("LEASE", "SET", lease, "leased", "1");
  return lease;
}

async function expectRenewal(node: DurableRun, lease: string, ms: number = ttlMs): Promise<void> {
  const client = node.client();
  equal(await client.call("LEASE", "RENEW", lease), `:${ms}\r\n`);
  notEqual(await client.call("GET", "leased"), gone);
  equal(await client.call("GET", "timed"), gone);
}

test("a lease outlasts an outage, even if the first new leader fails to replicate the extension", async (t) => {
  const cluster = await ClusterRun.start(ids);
  t.after(() => cluster.close());
  const lease = await grant(cluster.nodes.get(await cluster.leader())!);
  await cluster.settled();
  cluster.loses = () => true;
  await until(() => [...cluster.nodes.values()].every(({ durable }) => !durable.member.leads));
  await sleep(cluster.time, ttlMs);

  let failing: string | undefined;
  cluster.loses = (message) => {
    const isAppend = message.type === "consensus" && message.message.type === "appendEntries";
    if (isAppend && message.message.entries.some(({ payload }) => payload.includes("OUTAGE")))
      failing ??= message.from;
    return message.from === failing;
  };
  await until(() => failing !== undefined);
  cluster.kill(failing!);
  await expectRenewal(cluster.nodes.get(await cluster.leader())!, lease);
});

test("a lease outlasts the restart of a single node, and a key's TTL does not", async (t) => {
  using _ = new VirtualTime();
  const disk = new SimDisk({ seed: 1 });
  const before = await DurableRun.start(disk);
  const lease = await grant(before, 60_000);
  before.die();
  const clock = new MortalClock();
  clock.jump(3_600_000);
  const after = await DurableRun.start(disk.crash("all-lost"), { clock });
  t.after(() => after.die());
  await expectRenewal(after, lease, 60_000);
});

test("a lease that is not renewed expires although the leader changes more often than its TTL", async (t) => {
  const cluster = await ClusterRun.start(ids);
  t.after(() => cluster.close());
  const node = cluster.nodes.get(await cluster.leader())!;
  await grant(node, 1_500);
  const firstTerm = node.durable.member.status.term;
  await repeatWhile(
    () => node.engine.leases.all().length > 0,
    async () => {
      const { member } = cluster.nodes.get(await cluster.leader())!.durable;
      await member.transferLeadership();
      await sleep(cluster.time, 200);
    },
  );
  ok(node.durable.member.status.term > firstTerm);
  equal(await node.client().call("GET", "leased"), gone);
});

test("a leader that has lost its quorum expires no lease before it steps down", async (t) => {
  const cluster = await ClusterRun.start(ids, {}, patientRaft);
  t.after(() => cluster.close());
  const leaderId = await cluster.leader();
  const leader = cluster.nodes.get(leaderId)!;
  const shortTtlMs = 1_000;
  const lease = await grant(leader, shortTtlMs);
  cluster.loses = () => true;
  await until(() => !leader.durable.member.leads);
  // With only one follower, a former leader that has appended an entry is the only possible winner.
  const absent = ids.find((id) => id !== leaderId)!;
  cluster.loses = ({ from, to }) => from === absent || to === absent;
  await expectRenewal(cluster.nodes.get(await cluster.leader())!, lease, shortTtlMs);
});

test("a leader whose entries do not commit logs few of them for an expired key", async (t) => {
  const cluster = await ClusterRun.start(ids, {}, patientRaft);
  t.after(() => cluster.close());
  const leader = cluster.nodes.get(await cluster.leader())!;
  const { member } = leader.durable;
  await leader.client().call("SET", "k", "v", "PX", "100");
  cluster.loses = (sent) => sent.type === "consensus" && sent.message.type === "appendReply";
  const before = member.status.lastIndex;
  await sleep(cluster.time, 1_000);
  // Up to 11 entries in the first 100 ms, and then one in every 100 ms.
  const added = member.status.lastIndex - before;
  ok(added <= 25, `${added} entries`);
  cluster.loses = () => false;
  equal(await leader.client().call("GET", "k"), gone);
});
