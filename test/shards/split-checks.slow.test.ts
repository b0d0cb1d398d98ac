import assert from "node:assert/strict";
import { test } from "node:test";
import { childrenOf, readProcFile } from "../../scripts/process-tree.ts";
import { containerHeapOptions } from "../support/container-heap.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { testSize } from "../support/test-size.ts";

function connect(cluster: ShardedProcesses, member: string = "n1"): Promise<RawClient> {
  const { host, port } = cluster.addressOf(member);
  return RawClient.connect(port, host);
}

async function info(client: RawClient, field: string): Promise<number> {
  return Number(new RegExp(`^${field}:(\\d+)`, "m").exec(String(await client.call("INFO")))![1]);
}

test("a split is refused for what clients of any member have used, unless it is forced", async () => {
  await using cluster = await ShardedProcesses.start({ machines: 2 });
  const follower = (await cluster.leaderOf(0)) === "n1" ? "n2" : "n1";
  using client = await connect(cluster, follower);
  await client.call("MGET", "a", "b");
  await client.call("SINTER", "a", "b");
  await client.call("WATCH", "a", "b");
  const elsewhere = await cluster.run("shard", "split", "--dry-run", "--at", "16000");
  assert.match(elsewhere.stdout, /^The slots 16000-16383 would move.*No problems were found/s);
  assert.equal(elsewhere.code, 0);

  const lease = String(await client.call("LEASE", "GRANT", 600_000));
  await client.call("LOCK", "TRY", "job", lease);
  await client.call("CHANGES", "PREFIX", "a", "TIMEOUT", 1);
  await assert.rejects(
    cluster.control("SPLIT", "FORCE"),
    /refused:\s+- database 0 has keys with leases.*such as "job/,
  );
  await client.call("LEASE", "REVOKE", lease);
  for (const flags of [["--dry-run"], []]) {
    const { code, stdout, stderr } = await cluster.run("shard", "split", ...flags);
    assert.equal(code, 1);
    for (const part of [
      /SINTER with "b" and "a"/,
      /WATCH with/,
      /hash tag/,
      /LOCK TRY/,
      /history for watches/,
      /--force/,
      /^ {2}- Recent commands/m,
    ])
      assert.match(stdout + stderr, part);
    assert.doesNotMatch(stdout + stderr, /MGET/);
  }
  assert.equal(await cluster.control("STATUS"), undefined);
  await cluster.control("SPLIT", "FORCE");
  // This small split can finish before `kvorum shard cancel` has started.
  assert.equal((await cluster.control("CANCEL"))?.phase, "canceling");
  await cluster.until(async () => (await cluster.control("STATUS"))?.state === "canceled");
  assert.match((await cluster.run("shard", "split", "--dry-run")).stdout, /history for watches/);
  assert.equal(await cluster.split("--force"), 1);
  assert.equal((await cluster.run("shard", "split", "1", "--dry-run")).code, 0);
});

test("a restart with more shards waits for the clients, and checks all cuts before the first", async () => {
  await using cluster = await ShardedProcesses.start({ machines: 1 });
  using writer = await connect(cluster);
  await writer.call("SET", "key", 1);
  await cluster.stopMachine("n1");
  const machine = cluster.startMachine("n1", 4);
  await cluster.leaderOf(0);
  using client = await connect(cluster);
  // Only the last of the three cuts separates these keys.
  await client.call("SINTER", "d", "a");
  await cluster.until(() => /no shard can be added.*SINTER/.test(machine.recentOutput()));
  assert.equal((await cluster.list()).length, 1);
});

// The size of the data is nearly the most that is accepted, too much for the new maxmemory, or too much for the copy.
for (const [dataMiB, limitMiB, policy, bound] of [
  [testSize(24, 290), testSize(384, 1024), "noeviction", "its memory"],
  [38, 384, "allkeys-lru", "its memory"],
  [testSize(64, 380), testSize(384, 1024), "allkeys-lru", "the size in the warning"],
] as const)
  test(`a machine stays within ${bound} and accepts writes during a split with ${policy}`, {
    skip: process.platform !== "linux",
  }, async (t) => {
    const limitBytes = limitMiB * 2 ** 20;
    const args = ["--container-memory", String(limitBytes), "--maxmemory-policy", policy];
    const environment = { NODE_OPTIONS: containerHeapOptions(limitMiB).join(" ") };
    await using cluster = await ShardedProcesses.start({ machines: 1, args, environment });
    using client = await connect(cluster);
    const value = "x".repeat(4_000);
    const keys = Math.floor((dataMiB * 2 ** 20) / 4_200);
    let written = 0;
    const write = async (): Promise<void> => {
      const commands = Array.from({ length: 100 }, () => ["SET", `page:${written++ % keys}`, value]);
      assert.deepEqual([...new Set(await client.pipeline(commands))], ["OK"]);
    };
    while (written < keys) await write();
    const { stdout } = await cluster.run("shard", "split", "--dry-run");
    const [, warnedMiB] = /^Warning: n1 needs about (\d+) MiB of its/m.exec(stdout) ?? [];
    if (bound === "its memory") assert.equal(warnedMiB, undefined);
    const boundMiB = bound === "its memory" ? limitMiB : Number(warnedMiB);
    const isForced = policy !== "noeviction";
    if (isForced) await assert.rejects(cluster.control("SPLIT"), /Raise the memory limit to \d+ MiB/);
    await cluster.control("SPLIT", ...(isForced ? ["FORCE"] : []));

    const { pid } = cluster.machines.get("n1")!;
    // As in a cgroup, pages that the processes share count once.
    const bytesOf = (id: number): number =>
      1024 * Number(/^Pss: +(\d+)/m.exec(readProcFile(`${id}/smaps_rollup`))![1]);
    let peakBytes = 0;
    let roundsAfter = 0;
    await cluster.until(async () => {
      await write();
      peakBytes = Math.max(
        peakBytes,
        [pid, ...childrenOf(pid)].reduce((sum, id) => sum + bytesOf(id), 0),
      );
      return (await info(client, "maxmemory")) === limitBytes / 4 && ++roundsAfter >= testSize(30, 500);
    }, 20);
    t.diagnostic(`peak: ${Math.round(peakBytes / 2 ** 20)} of ${boundMiB} MiB`);
    assert.ok(peakBytes < boundMiB * 2 ** 20, `${peakBytes} bytes`);
    assert.equal(Number(await client.call("DBSIZE")) < keys, isForced);
    if (isForced) return;

    // The data of both shards exceeds the target's current share.
    const merge = await cluster.run("shard", "merge");
    assert.equal(merge.code, 0, merge.stderr);
    assert.equal(await info(client, "maxmemory"), limitBytes / 2);
    assert.equal(await client.call("DBSIZE"), keys);
  });
