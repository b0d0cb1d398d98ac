import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { machineOf } from "../../src/shards/control/reports.ts";
import { MachineFiles } from "../../src/supervisor/machine-files.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { CounterLoad } from "./counter-load.ts";

const environment = { KVORUM_CLUSTER_SECRET: "a secret that supervisors need too" };

/** Returns the machines of each shard's voters, in the order of the slots. */
async function layoutOf(cluster: ShardedProcesses): Promise<string[][]> {
  return (await cluster.list()).map(({ shard, members }) =>
    members.flatMap(({ id, kind }) => (kind === "voter" ? machineOf(id, shard) : [])).sort(),
  );
}

function hasData(cluster: ShardedProcesses, machine: string, shard: number): boolean {
  return existsSync(join(cluster.directoryOf(machine), `shard-${shard}`, "identity.json"));
}

test("a split survives the loss of the controller, and members move onto and off an added machine", async () => {
  await using cluster = await ShardedProcesses.start({ shards: 2, environment });
  await using load = new CounterLoad(cluster.founders.map((id) => cluster.addressOf(id)));
  await load.check();

  assert.equal((await cluster.control("SPLIT", "1", "AT", "12000"))?.state, "running");
  await assert.rejects(cluster.control("REBALANCE"), /a split is in progress/);
  const controller = await cluster.leaderOf(0);
  await cluster.killMachine(controller);
  const attached = cluster.spawn("shard", "split");
  await attached.sees(/attaching to the split in progress/, "stderr");
  cluster.startMachine(controller);
  const { stdout, stderr } = await attached.ended;
  assert.equal(stdout, "shard 2 has taken over the slots 12000-16383 from shard 1\n", stderr);
  assert.deepEqual(
    (await cluster.list()).map(({ first }) => first),
    [0, 8192, 12000],
  );
  await load.check();
  await cluster.until(async () => {
    const leaders = (await cluster.list()).map(({ shard, leader }) => machineOf(leader, shard));
    return leaders.sort().join() === "n1,n2,n3";
  }, 100);

  await cluster.startMachine("n4").sees(/shard rebalance/);
  assert.equal((await cluster.run("shard", "rebalance")).stdout, "2 members were moved\n");
  await cluster.until(
    async () => (await layoutOf(cluster)).flat().filter((id) => id === "n4").length === 2,
    100,
  );
  const layout = await layoutOf(cluster);
  assert.deepEqual(
    layout.map((voters) => voters.length),
    [3, 3, 3],
  );
  for (const shard of [1, 2]) {
    const former = cluster.founders.find((id) => !layout[shard]!.includes(id))!;
    await cluster.until(() => !hasData(cluster, former, shard));
  }
  await load.check();

  // The machine is down permanently, so its members must be replaced from the others.
  await cluster.killMachine("n4");
  assert.equal((await cluster.control("REBALANCE", "DRAIN", "n4"))?.drained, "n4");
  const drain = await cluster.run("shard", "rebalance", "--drain", "n4");
  assert.match(drain.stderr, /attaching to the rebalance in progress/);
  assert.equal(drain.stdout, "2 members were moved\n");
  await cluster.until(
    async () => (await layoutOf(cluster)).every((voters) => voters.join() === "n1,n2,n3"),
    100,
  );
  await load.check();

  // A machine that has lost its disk rejoins all of its shards, even if it reaches no other machine at first.
  for (const id of cluster.founders) await cluster.killMachine(id);
  rmSync(cluster.directoryOf("n3"), { recursive: true });
  const readyFile = `${cluster.directoryOf("n3")}.ready`;
  const added = { KVORUM_READY_FILE: readyFile, KVORUM_ETCD_LISTEN: `${cluster.addressOf("n3").host}:2379` };
  const replacement = cluster.startMachine("n3", 2, { environment: { ...environment, ...added } });
  await cluster.until(() => existsSync(join(cluster.directoryOf("n3"), "identity.json")));
  for (const id of ["n1", "n2"]) cluster.startMachine(id);
  await cluster.until(() => existsSync(readyFile), 20);
  assert.ok(hasData(cluster, "n3", 1) && hasData(cluster, "n3", 2));
  await replacement.sees(/"node":"n3\.2","msg":"follows/, "stderr");
  await cluster.machines.get("n3")!.sees(/"node":"n3\.1","msg":"follows/, "stderr");
  await cluster.until(
    async () => (await layoutOf(cluster)).every((voters) => voters.join() === "n1,n2,n3"),
    100,
  );
  await load.check();
  // Only founders choose the etcd database.
  using client = await RawClient.connect(cluster.addressOf("n3").port, cluster.addressOf("n3").host);
  assert.match(String(await client.call("INFO")), /etcd_database:0/);
});

test("a split or rebalance that cannot start its member fails cleanly, and can be canceled", async () => {
  await using cluster = await ShardedProcesses.start({ machines: 1 });
  await using load = new CounterLoad([cluster.addressOf()]);
  const other = createServer().listen(cluster.addressOf("n1.1")).unref();
  const failed = await cluster.run("shard", "split");
  assert.equal(failed.code, 1);
  assert.match(
    failed.stderr,
    /the split has failed \(shard 0 keeps its slots\): n1\.1 keeps exiting: .*7001.* in use/,
  );
  other.close();
  // The member has created its identity, although it has never joined.
  await cluster.until(() => !hasData(cluster, "n1", 1));

  await cluster.control("SPLIT");
  assert.equal((await cluster.control("CANCEL"))?.phase, "canceling");
  await cluster.untilServing(1);
  assert.equal((await cluster.control("STATUS"))?.state, "canceled");
  await cluster.until(() => !hasData(cluster, "n1", 1));
  assert.match((await cluster.run("shard", "cancel")).stderr, /no split, merge or rebalance is in progress/);

  assert.equal(await cluster.split(), 1);
  // Without the marker, no later cancellation of the ticket can erase the shard.
  await cluster.until(() => !existsSync(join(cluster.directoryOf("n1"), "shard-1", "split.json")));
  cluster.killMember("n1.1");
  await cluster.machines.get("n1")!.sees(/n1\.1 exited \(SIGKILL\): restarting/, "stderr");
  await load.check();
  assert.equal((await cluster.stopMachine("n1")).code, 0);
  cluster.startMachine("n1");
  await load.check();

  // A rebalance adds a member of shard 0, as after a restore. One that cannot start does not end its supervisor.
  const { host } = cluster.addressOf("n2");
  const added = cluster.startMachine("n2", 1, { environment: { KVORUM_PEER_ANNOUNCE: `${host}:18000` } });
  await added.sees(/shard rebalance/);
  const third = cluster.startMachine("n3");
  await third.sees(/shard rebalance/);
  other.listen(cluster.addressOf("n2"));
  assert.match((await cluster.run("shard", "rebalance")).stderr, /n2 keeps exiting: .*7000.* in use/);
  other.close();

  // Nothing listens on the announced port, so the member remains a learner until the rebalance is canceled.
  await cluster.control("REBALANCE");
  await cluster.until(async () => (await cluster.list())[0]!.members.length === 2);
  await cluster.until(() => new MachineFiles(systemDisk, cluster.directoryOf("n2")).hasData(0));
  assert.equal((await cluster.run("shard", "cancel")).code, 0);
  await added.sees(/n2 is no longer a member: its data was erased/, "stderr");

  // Once the ports are forwarded, the member is added again. As a voter it is no longer provisional.
  for (const shard of [0, 1])
    createServer((socket) => pipeline(socket, connect(17_000 + shard, host), socket, () => {}))
      .listen(18_000 + shard, host)
      .unref();
  assert.equal((await cluster.run("shard", "rebalance")).stdout, "4 members were moved\n");
  await cluster.until(
    async () => !(await new MachineFiles(systemDisk, cluster.directoryOf("n2")).isHomeProvisional()),
  );
  await load.check();
});
