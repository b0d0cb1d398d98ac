import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { shardDirectory } from "../../src/log/directory/shard-directories.ts";
import { Neighbors } from "../../src/log/retention/neighbors.ts";
import { sleep } from "../../src/platform/clock.ts";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { eraseNode } from "../../src/supervisor/erase.ts";
import { SmallFileSystem } from "../support/disk/small-file-system.ts";
import { requireRight } from "../support/programs.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** The members of several shards on one simulated volume. */
class Machine {
  readonly time = new VirtualTime();
  readonly disk = new SimDisk();
  readonly runs: DurableRun[] = [];
  readonly errors: string[] = [];
  #usableBytes = Number.POSITIVE_INFINITY;

  async start(...shards: number[]): Promise<void> {
    for (const shard of shards)
      this.runs[shard] = await DurableRun.start(this.disk, {
        directory: shardDirectory("/data", shard),
        segmentBytes: 16_384,
        ballastBytes: 196_608,
        retention: { windowMs: 3_600_000, bytesMax: 0, machineDirectory: "/data" },
        logger: { ...silentLogger, error: (line) => void this.errors.push(line) },
      });
  }

  /** In each round, each of the shards fills two segments and takes a snapshot. */
  async churn(rounds: number, ...shards: number[]): Promise<void> {
    for (let round = 0; round < rounds; round++)
      for (const run of shards.map((shard) => this.runs[shard]!)) {
        for (const key of ["a", "b"])
          assert.equal(await run.client().call("SET", key, "x".repeat(10_000)), "+OK\r\n");
        await run.durable.save(true);
        await sleep(this.time, 300);
      }
  }

  /** Resizes the volume, so that `bytes` more than the minimum are free. */
  leaveFree(bytes: number): void {
    this.#usableBytes = this.disk.usedBytes + bytes;
    this.disk.capacityBytes = this.#usableBytes + limits.retentionFreeBytesMin;
  }

  get spareBytes(): number {
    return this.#usableBytes - this.disk.usedBytes;
  }

  retainedBytes(shard: number): number {
    const folder = `${shardDirectory("/data", shard)}/retained/`;
    return [...this.disk.snapshotFiles()].reduce(
      (sum, [path, bytes]) => sum + (path.startsWith(folder) ? bytes.length : 0),
      0,
    );
  }

  /** Waits longer than any member waits for the others, and returns the shards whose window is short. */
  async shortShards(): Promise<number[]> {
    await sleep(this.time, 2 * limits.retentionReleaseMs);
    return this.runs.flatMap((run, shard) => (run.durable.isRetentionShort ? [shard] : []));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const run of Object.values(this.runs)) await run.close();
    this.time[Symbol.dispose]();
  }
}

for (const [large, small, busy] of [
  [0, 1, 2],
  [2, 1, 0],
] as const)
  test(`quiet shards keep their logs and their reserve beside the busy shard ${busy}`, async () => {
    await using machine = new Machine();
    await machine.start(0, 1, 2);
    await machine.churn(3, large, small);
    const { durable } = machine.runs[large]!;
    await machine.runs[large]!.client().call("SET", "large", "x".repeat(150_000));
    await durable.save(true);
    machine.leaveFree(1_500_000);
    for (let round = 0; round < 10; round++) {
      await machine.churn(6, busy);
      assert.ok(machine.spareBytes >= 300_000);
    }
    assert.deepEqual(await machine.shortShards(), [busy]);
    const retained = [0, 1, 2].reduce((sum, shard) => sum + machine.retainedBytes(shard), 0);
    assert.equal(
      (await durable.diskSpace()).availableBytes,
      (await machine.disk.freeBytes("/data")) + retained,
    );
  });

test("a new shard gets its share from a busy one, which gets it back when that shard is removed", async () => {
  await using machine = new Machine();
  await machine.start(0);
  machine.leaveFree(2_000_000);
  await machine.churn(70, 0);
  await machine.start(1);
  await machine.churn(12, 1);
  assert.deepEqual(await machine.shortShards(), [0]);
  await machine.churn(40, 0, 1);
  for (const shard of [0, 1]) assert.ok(machine.retainedBytes(shard) > 500_000);
  await machine.runs.pop()!.close();
  await eraseNode(machine.disk, shardDirectory("/data", 1));
  await machine.churn(50, 0);
  assert.ok(machine.retainedBytes(0) > 1_200_000);
});

test("when another program uses the reserve, only the largest log is shortened", async () => {
  await using machine = new Machine();
  await machine.start(0, 1);
  await machine.churn(4, 0);
  await machine.churn(40, 1);
  machine.leaveFree(-400_000);
  assert.deepEqual(await machine.shortShards(), [1]);
  assert.ok(machine.spareBytes >= 0);
});

test("a stopped shard keeps its files, and a running one restores the reserve with its own", async () => {
  await using machine = new Machine();
  await machine.start(0, 1);
  await machine.churn(10, 0);
  await machine.churn(40, 1);
  await machine.runs.pop()!.close();
  const bytes = machine.retainedBytes(1);
  machine.leaveFree(-50_000);
  await until(() => machine.spareBytes >= 0, 100);
  assert.equal(machine.retainedBytes(1), bytes);
});

for (const isStopped of [false, true])
  test(`a write on a full disk deletes the larger log of a ${isStopped ? "stopped" : "running"} shard`, async () => {
    await using machine = new Machine();
    await machine.start(0, 1, 2);
    await machine.churn(4, 1);
    await machine.churn(40, 2);
    if (isStopped) await machine.runs.pop()!.close();
    // A quota, which the free space does not show, so that no pruning can prevent the error.
    machine.disk.inject({ call: "write", path: "/data/snapshots", code: "EDQUOT", times: 1 });
    await sleep(machine.time, 1000);
    await machine.runs[0]!.durable.diskSpace();
    await machine.churn(1, 0);
    assert.equal(machine.retainedBytes(2), 0);
    assert.deepEqual(await machine.shortShards(), isStopped ? [] : [2]);
    assert.deepEqual(machine.errors, []);
  });

test("a write fails if the files of another shard cannot be deleted", async () => {
  await using machine = new Machine();
  await machine.start(0, 1);
  await machine.churn(10, 1);
  await machine.churn(4, 0);
  const times = Number.POSITIVE_INFINITY;
  machine.disk.inject({ call: "remove", path: "/shard-1/retained", code: "EIO", times });
  machine.disk.inject({ call: "write", path: "/data/snapshots", code: "ENOSPC", times });
  await assert.rejects(machine.churn(1, 0));
  assert.match(machine.errors.join("\n"), /log retention: remove .*EIO/);
});

const otherVolume = SmallFileSystem.make(1);
after(() => otherVolume?.[Symbol.dispose]());

test(
  "only the shards on the same volume are neighbors",
  requireRight(
    otherVolume !== undefined,
    "mount a small file system here",
    "the other tests have one volume",
  ),
  async () => {
    using data = new TemporaryFolder();
    symlinkSync(otherVolume!.path, shardDirectory(data.path, 1));
    const directories = [0, 1, 2].map((shard) => shardDirectory(data.path, shard));
    for (const [shard, directory] of directories.entries()) {
      mkdirSync(join(directory, "retained"), { recursive: true });
      writeFileSync(join(directory, "retained/0000000000000001.log"), Buffer.alloc(100 + shard));
    }
    const measured = await Promise.all(
      directories.map((directory) => new Neighbors(systemDisk, directory, data.path).measure()),
    );
    assert.deepEqual(
      measured.map((neighbors) => neighbors.map(({ retainedBytes }) => retainedBytes)),
      [[102], [], [100]],
    );
  },
);
