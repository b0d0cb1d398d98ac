import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { backupName } from "../../src/log/snapshots/backup-name.ts";
import { LogArchiver } from "../../src/node/backups/log-archiver.ts";
import { ScheduledBackups } from "../../src/node/backups/scheduled-backups.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { SteppedTime } from "../support/stepped-time.ts";

const dayMs = 86_400_000;

/** Members with the same log that back up daily into one directory, and keep three backups. */
async function start(...ids: string[]) {
  const time = new SteppedTime();
  const clock = time.newClock();
  const run = await time.finish(DurableRun.start(new SimDisk(), { clock, isArchived: true }));
  const disk = new SimDisk();
  const { replica, history } = run.durable;
  const plan = { directory: "/backups", everyMs: dayMs, keep: 3, logEveryMs: 5_000 };
  const members = ids.map((nodeId) => {
    const parts = { disk, clock, logger: silentLogger, replica, nodeId, history: () => history };
    const backups = new ScheduledBackups(plan, parts);
    return { backups, archiver: new LogArchiver(plan, 5_000, { ...parts, backups }) };
  });
  const pass = (ms: number): Promise<void> => time.step(ms).then(() => time.step(10_000, 8));
  async function writeForDays(...values: string[]): Promise<void> {
    for (const value of values) {
      await time.finish(run.client().call("SET", "key", value));
      await pass(0);
      await pass(dayMs);
    }
  }
  const logsWith = (text: string): string[] =>
    [...disk.snapshotFiles()]
      .flatMap(([path, bytes]) => (path.endsWith(".kvlog") && bytes.includes(text) ? [path] : []))
      .sort();
  await pass(0);
  return { ...members[0]!, owner: history!, disk, pass, writeForDays, logsWith };
}

test("a member prunes its log and its backups of earlier releases, but not those of another Raft group", async () => {
  const { backups, owner, disk, writeForDays, logsWith } = await start("n1");
  const content = disk.peek(`/backups/${backups.catalog.newest!.name}`)!;
  const foreign = backupName("n1", 1, { clusterId: owner.clusterId, group: 1 });
  const names = [backupName("n1", 1), foreign, `${foreign}.partial`];
  for (const name of names) disk.put(`/backups/${name}`, content);
  await writeForDays("first", "second", "third", "fourth", "fifth");
  assert.deepEqual(
    names.map((name) => disk.peek(`/backups/${name}`) !== undefined),
    [false, true, true],
  );
  assert.deepEqual(
    [logsWith("first").length, logsWith("fourth").length, backups.isWindowShort],
    [0, 1, false],
  );
});

test("a gap shortens the window only if no other member fills it, and only until it has expired", async () => {
  const { archiver, disk, pass, writeForDays, logsWith } = await start("n1", "n2");
  await writeForDays("first", "second");
  const states: boolean[] = [];
  for (const path of logsWith("second")) {
    await disk.remove(path);
    await pass(dayMs / 12);
    states.push(archiver.isWindowShort);
  }
  await writeForDays("third", "fourth");
  assert.deepEqual([...states, archiver.isWindowShort], [false, true, false]);
});

test("an unreadable backup of an earlier release prevents pruning, which is reported", async () => {
  const { archiver, disk, writeForDays, logsWith } = await start("n1");
  const path = `/backups/${backupName("n1", 1)}`;
  const open = disk.open.bind(disk);
  disk.put(path, Buffer.alloc(1));
  disk.open = (file, options) =>
    file === path ? Promise.reject(new Error("no access")) : open(file, options);
  await writeForDays("first", "second", "third", "fourth", "fifth");
  assert.deepEqual([archiver.pruneError, logsWith("first").length], ["no access", 1]);
  await disk.remove(path);
  await writeForDays("sixth");
  assert.deepEqual([archiver.pruneError, logsWith("first").length], [undefined, 0]);
});
