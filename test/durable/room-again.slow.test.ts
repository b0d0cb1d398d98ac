import assert from "node:assert/strict";
import { after, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { stayAwake } from "../../src/platform/awake.ts";
import { DurableRun, type RunOptions } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

const awake = stayAwake();
after(() => awake.cancel());

/** A node on a full disk, on which all its files have their full length. */
async function full(options: RunOptions): Promise<readonly [SimDisk, DurableRun]> {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, options);
  assert.equal(await run.client().call("SET", "key", "value"), "+OK\r\n");
  await until(() => disk.usedBytes >= 3 * limits.logSegmentBytesMin + limits.logBallastBytes);
  disk.capacityBytes = disk.usedBytes;
  return [disk, run];
}

/** Writes values of 50 kB to one key until the given number is acknowledged. */
async function overwrite(run: DurableRun, count: number): Promise<void> {
  let written = 0;
  const write = async (): Promise<void> => {
    const client = run.client();
    while (written < count) {
      const reply = await client.call("SET", "key", Buffer.alloc(50_000, written));
      if (reply === "+OK\r\n") written++;
      // On a busy machine, freeing space may take longer than the write timeout.
      else assert.match(reply, /^-(?:MISCONF|UNKNOWN_OUTCOME) /);
    }
  };
  await Promise.all(Array.from({ length: 80 }, write));
}

test("on a full disk many clients can keep writing one key, because snapshots replace the log", async () => {
  const [disk, run] = await full({ snapshotLogBytes: 1 });
  // Three times what the disk holds.
  await overwrite(run, 800);
  assert.ok(disk.usedBytes < 20_000_000);
  run.die();
});

test("freed space is used while a snapshot is still being verified", async () => {
  const [disk, run] = await full({ snapshotLogBytes: 1 });
  // The check of the first snapshot hangs.
  disk.inject({ call: "read", path: ".snapshot", delayMs: 2 ** 30 });
  void overwrite(run, Number.POSITIVE_INFINITY).catch(() => {});
  const { member } = run.durable;
  await until(
    () =>
      run.durable.isSaving &&
      member.unavailability !== undefined &&
      disk.snapshotFiles().has("/data/snapshots/manifest.json"),
  );
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await until(() => member.unavailability === undefined);
  assert.ok(run.durable.isSaving);
  run.die();
});
