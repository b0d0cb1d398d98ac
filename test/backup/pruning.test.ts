import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { KvorumError } from "../../src/base/errors.ts";
import { archiveName } from "../../src/log/archive/archive-name.ts";
import { backupName, parseBackupName } from "../../src/log/snapshots/backup-name.ts";
import { ArchiveStore } from "../../src/node/backups/archive-store.ts";
import { backupDestinationOf } from "../../src/node/backups/backup-destination.ts";
import { LogArchiver } from "../../src/node/backups/log-archiver.ts";
import { type BackupPlan, ScheduledBackups } from "../../src/node/backups/scheduled-backups.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { TransientError } from "../../src/platform/s3/errors.ts";
import { takeBackup } from "../../src/server/take-backup.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { SteppedTime } from "../support/stepped-time.ts";
import { lowerLimits } from "../support/with-limits.ts";
import { emptyBackup } from "./empty-backup.ts";

const hourMs = 3_600_000;
const archived = { logEveryMs: 5_000 };

/** A member that keeps three backups at intervals of ten hours, and has some of the given ages. Its wall clock is stopped. */
async function start(t: TestContext, ageHours: readonly number[], changes: Partial<BackupPlan> = {}) {
  const time = new SteppedTime();
  const nowMs = time.wallMs;
  const clock = time.newClock();
  const run = await time.finish(
    DurableRun.start(new SimDisk(), { clock, isArchived: true, segmentBytes: 65_536 }),
  );
  const { replica, history } = run.durable;
  const pathOf = (hours: number): string => `/backups/${backupName("n1", nowMs - hours * hourMs, history)}`;
  const content = await emptyBackup({ clusterId: history!.clusterId });
  const disk = SimDisk.fromFiles(new Map(ageHours.map((hours) => [pathOf(hours), content])));
  const lines: string[] = [];
  const log = (line: string): void => void lines.push(line);
  const logger = { ...silentLogger, info: log, error: log };
  const plan = { directory: "/backups", everyMs: 10 * hourMs, keep: 3, ...changes };
  const parts = {
    disk,
    clock: { ...clock, wallMs: () => nowMs },
    logger,
    replica,
    nodeId: "n1",
    history: () => history,
  };
  const backups = new ScheduledBackups(plan, parts);
  t.after(() => time.finish(backups.close().then(() => run.close())));
  /** Lets the next check complete, and resolves with the ages of the backups. */
  async function check(ms: number = 60_000): Promise<number[]> {
    await time.step(ms).then(() => time.step(50, 5));
    const names = [...(await disk.list("/backups"))].sort().flatMap((name) => parseBackupName(name) ?? []);
    return names.map(({ ms }) => (nowMs - ms) / hourMs);
  }
  return { time, run, disk, lines, plan, parts, backups, pathOf, check };
}

for (const [rule, changes, before, after] of [
  ["the first backup creates the directory", {}, [], [0]],
  ["only the newest backups are kept", {}, [4, 3, 2, 1], [2, 1, 0]],
  ["a backup from the future is neither counted nor deleted", {}, [30, 20, 10, -10], [20, 10, 0, -10]],
  ["a new backup is the newest after the clock was set back", { keep: 1 }, [-1], [-(hourMs + 1) / hourMs]],
  ["with an archive, scheduled backups expire as usual", archived, [40, 30, 20, 10], [20, 10, 0]],
  ["with an archive, a backup is kept for `keep` intervals", archived, [30, 29, 20, 10], [29, 20, 10, 0]],
  ["with an archive, one backup precedes the window", archived, [60, 50, 19, 10], [50, 19, 10, 0]],
  [
    "with an archive, at most twice `keep` backups remain",
    archived,
    [7, 6, 5, 4, 3, 2, 1],
    [5, 4, 3, 2, 1, 0],
  ],
] as const)
  test(rule, async (t) => {
    const { backups, check } = await start(t, before, changes);
    backups.request();
    assert.deepEqual([await check(), await check(), backups.isOk], [after, after, true]);
    assert.equal(backups.isWindowShort, before.length > 0 && before[0]! < 10);
  });

test("backups are deleted only after a new one, and a lost one is replaced", async (t) => {
  const { time, run, disk, lines, pathOf, check } = await start(t, [40, 30, 20, 9]);
  await time.finish(run.client().call("SET", "k", "v"));
  assert.deepEqual(await check(), [40, 30, 20, 9]);
  await disk.remove(pathOf(9));
  assert.deepEqual(await check(), [30, 20, 0]);
  assert.match(String(lines), /^backup n1-\S+: 1 keys$/);
  disk.put(pathOf(50), Buffer.alloc(1));
  assert.deepEqual(await check(), [50, 30, 20, 0]);
});

test("with an archive, the schedule lists the destination only when a backup is due, or after a failure", async (t) => {
  const { disk, backups, pathOf, check } = await start(t, [9], archived);
  assert.deepEqual(await check(), [9]);
  const { mock } = t.mock.method(disk, "list");
  await check();
  assert.equal(mock.callCount(), 1, "only the test has listed it");
  t.mock.method(disk, "rename", () => Promise.reject(new Error("no access")));
  backups.request();
  await check();
  await disk.remove(pathOf(9));
  await check();
  assert.deepEqual(backups.catalog.all, []);
});

test("the complete and partial backups of others are not deleted", async (t) => {
  const { run, disk, pathOf, check } = await start(t, [10], { keep: 1 });
  const { clusterId } = run.durable.history!;
  const foreign = [
    backupName("n1", 1, { clusterId: "b".repeat(32), group: 0 }),
    backupName("n1", 1, { clusterId, group: 1 }),
    backupName("n2", 1, { clusterId, group: 0 }),
    "manual.kvorum",
  ].flatMap((name) => [`/backups/${name}`, `/backups/${name}.partial`]);
  foreign.push(`${pathOf(20)}.keep-me`);
  for (const path of [...foreign, `${pathOf(20)}.partial`]) disk.put(path, disk.peek(pathOf(10))!);
  await check();
  assert.deepEqual([...disk.snapshotFiles().keys()].sort(), [...foreign, pathOf(0)].sort());
});

test("nothing is deleted if the new backup is damaged, or missing from the listing", async (t) => {
  const { disk, backups, check } = await start(t, [40, 30, 20, 10]);
  const open = disk.open.bind(disk);
  const { mock } = t.mock.method(disk, "open", ((path, options) => {
    if (options.mode === "read") disk.put(path, Buffer.alloc(100));
    return open(path, options);
  }) as typeof open);
  assert.deepEqual([await check(), backups.isOk], [[40, 30, 20, 10], false]);
  mock.restore();
  t.mock.method(disk, "rename", (from: string) => disk.remove(from));
  assert.deepEqual(await check(), [40, 30, 20, 10]);
});

test("nothing is deleted in favor of a backup during which a state check has failed", async (t) => {
  const { run, disk, backups, check } = await start(t, [30, 20, 10]);
  const stateCheck = { ...run.durable.stateCheck, failed: 1 };
  t.mock.getter(run.durable, "stateCheck", () => stateCheck);
  const rename = disk.rename.bind(disk);
  t.mock.method(disk, "rename", (from: string, to: string) =>
    rename(from, to).finally(() => stateCheck.failed++),
  );
  for (const isOk of [false, true]) assert.deepEqual([await check(), backups.isOk], [[30, 20, 10, 0], isOk]);
});

test("a retry waits longer for a large store, unless no snapshot was taken", async (t) => {
  using _ = lowerLimits({ backupRetryBytesPerMs: 0.001 });
  const { time, run, check } = await start(t, [10]);
  await time.finish(run.client().call("SET", "k", "v"));
  const errors = [new KvorumError("CLUSTERDOWN", "no leader"), new Error("no space")];
  t.mock.method(run.durable, "takeBackup", () => Promise.reject(errors.shift()), { times: 2 });
  assert.deepEqual([await check(), await check(), await check(), errors], [[10], [10], [10], []]);
  assert.deepEqual(await check(hourMs), [10, 0]);
});

test("a failed deletion is reported and retried", async (t) => {
  const { backups, lines, check } = await start(t, [30, 20, 10]);
  t.mock.method(backups.catalog, "remove", () => Promise.reject(new Error("no access")), { times: 1 });
  assert.deepEqual(
    [await check(), await check()],
    [
      [30, 20, 10, 0],
      [20, 10, 0],
    ],
  );
  assert.match(String(lines), /was written, but .* cannot be deleted: no access/);
});

test("the archive is pruned up to the oldest backup, once after each change of that backup", async (t) => {
  const { time, run, disk, lines, plan, parts, backups, pathOf, check } = await start(t, [40, 30, 20, 10], {
    ...archived,
    keep: 9,
  });
  const { clusterId, group } = run.durable.history!;
  const old = `/backups/log/${archiveName({ nodeId: "n1", clusterId, group, previousIndex: 0, lastIndex: 0, coveredWallMs: 0 })}`;
  await check();
  const archiver = new LogArchiver(plan, 5_000, { ...parts, backups });
  t.after(() => archiver.close(false));
  await time.step(5_000, 4);
  disk.put(old, Buffer.alloc(1));
  const remove = disk.remove.bind(disk);
  const errors = [new TransientError("ERR", "busy"), new Error("no access")];
  t.mock.method(disk, "remove", (path: string) =>
    path === old && errors.length > 0 ? Promise.reject(errors.shift()) : remove(path),
  );
  const pruneAfterExpiry = async (): Promise<unknown[]> => {
    await backups.catalog.remove(backups.catalog.all[0]!, false);
    await time.step(5_000, 4);
    return [disk.peek(old) !== undefined, archiver.pruneError];
  };
  assert.deepEqual(await pruneAfterExpiry(), [true, undefined]);
  assert.deepEqual(await pruneAfterExpiry(), [true, "no access"]);
  assert.equal(lines.filter((line) => line.startsWith("cannot prune")).length, 2);
  // A backup that the catalog does not know yet also needs its log.
  disk.put(pathOf(50), await emptyBackup({ clusterId, index: 0 }));
  assert.deepEqual(await pruneAfterExpiry(), [true, undefined]);
  assert.deepEqual(await pruneAfterExpiry(), [false, undefined]);
});

test("one pruning of the archive runs at a time, and it deletes nothing without a backup", async (t) => {
  const { time, plan, parts, backups, check } = await start(t, [10], archived);
  await check();
  const { mock } = t.mock.method(ArchiveStore.prototype, "prune", () => new Promise(() => {}));
  const archiver = new LogArchiver(plan, 5_000, { ...parts, backups });
  t.after(() => archiver.close(false));
  for (const backup of backups.catalog.all) {
    await time.step(5_000, 3);
    await backups.catalog.remove(backup, false);
  }
  const oldestIndex = mock.calls[0]!.arguments[1]!;
  assert.deepEqual([mock.callCount(), await oldestIndex()], [1, 0]);
});

test("in a bucket, only the member's own uploads are aborted, and empty objects do not count as backups", async (t) => {
  const { time, run, disk } = await start(t, []);
  const changes: string[] = [];
  const server = createServer((request, response) => {
    if (request.method !== "GET") changes.push(`${request.method} ${request.url}`);
    const xml = ["own", "other"].map(
      (name, i) =>
        `<Upload><Key>in/${name}</Key><UploadId>${i}</UploadId></Upload><Contents><Key>in/${name}</Key><Size>${i}</Size></Contents>`,
    );
    request.resume().on("end", () => response.end(xml.join("")));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = {
    identity: { keyId: "key", secret: "secret", sessionToken: "" },
    endpoint,
    region: "us-east-1",
  };
  const bucket = backupDestinationOf("s3://backups/in", access, { disk, clock: systemClock });
  const snapshot = await time.finish(takeBackup(run.durable.replica));
  await bucket.write(
    "new",
    snapshot,
    () => {},
    (name) => name === "own",
  );
  await snapshot.release();
  await bucket.remove("old");
  assert.deepEqual(changes, [
    "DELETE /backups/in/own?uploadId=0",
    "PUT /backups/in/new",
    "DELETE /backups/in/old",
  ]);
  assert.deepEqual((await bucket.list("", "")).names, ["other"]);
});
