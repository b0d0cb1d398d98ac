import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { SimDisk } from "../../sim/disk/disk.ts";
import { emptyBackup } from "../../test/backup/empty-backup.ts";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { archiveName } from "../log/archive/archive-name.ts";
import { backupName } from "../log/snapshots/backup-name.ts";
import type { WritableLocation } from "./locate.ts";
import { findRemovable, removeCluster, signOfUse } from "./remove-cluster.ts";

const dayMs = 86_400_000;
const [former, current] = ["a".repeat(32), "b".repeat(32)];
const backupOf = (clusterId: string, day: number, nodeId = "n1"): string =>
  `/${backupName(nodeId, day * dayMs, { clusterId, group: 0 })}`;
const logOf = (clusterId: string, coveredWallMs: number): string =>
  `/log/${archiveName({ nodeId: "n1", clusterId, group: 0, previousIndex: 1, lastIndex: 2, coveredWallMs })}`;

/** Each file has the cluster ID in its header, or "" if it has no valid header. */
async function locationOf(files: Record<string, string>): Promise<WritableLocation & { paths(): string[] }> {
  const contents = new Map<string, Buffer>();
  for (const [path, clusterId] of Object.entries(files))
    contents.set(path, clusterId ? await emptyBackup({ clusterId }) : Buffer.alloc(1));
  const disk = SimDisk.fromFiles(contents);
  const paths = (): string[] => Object.keys(files).filter((path) => disk.peek(path));
  const isLog = (path: string): boolean => path.startsWith("/log/");
  return {
    path: "/",
    source: disk,
    files: paths().filter((path) => !isLog(path)),
    archive: {
      async forEach(visit) {
        for (const path of paths().filter(isLog)) await visit(path);
        await setImmediate();
      },
    },
    remove: (path) => disk.remove(path),
    paths,
  };
}

test("only the log and the scheduled backups of the chosen cluster are deleted", async () => {
  const deleted = {
    [backupOf(former, 1)]: former,
    [backupOf(former, 2, "n2")]: "",
    [`${backupOf(former, 3)}.partial`]: "",
    [`/${backupName("n1", 0)}`]: former,
    [`${logOf(former, 9)}.partial`]: "",
    [logOf(former, 5)]: "",
  };
  const kept = {
    "/manual.kvorum": former,
    [backupOf(current, 1)]: current,
    [backupOf(former, 4)]: current,
    [`/${backupName("n1", 1)}`]: "",
    [logOf("c".repeat(32), 0)]: "",
    "/notes.txt": "",
    "/log/notes.txt": "",
  };
  const location = await locationOf({ ...deleted, ...kept });
  const all = await findRemovable(location);
  assert.deepEqual(
    all.map(({ clusterId, backups, archivedMs }) => [clusterId[0], backups.length, archivedMs]),
    [
      ["a", 3, 9],
      ["b", 2, 0],
      ["c", 0, 0],
    ],
  );
  let count = 0;
  await removeCluster(location, all[0]!, () => count++);
  assert.deepEqual([location.paths(), count], [Object.keys(kept), Object.keys(deleted).length]);
});

test("the backups are kept if a file of the log remains", async () => {
  const location = await locationOf({ [backupOf(former, 1)]: former, [logOf(former, 1)]: "" });
  const [cluster] = await findRemovable(location);
  for (const [removeLog, error] of [
    [() => Promise.reject(new Error("no access")), /no access/],
    [() => Promise.resolve(), /exists after the log was deleted/],
  ] as const) {
    const remove = (path: string) => (path.endsWith(".kvlog") ? removeLog() : location.remove(path));
    await assert.rejects(
      removeCluster({ ...location, remove }, cluster!, () => {}),
      error,
    );
    assert.equal(location.paths().length, 2);
  }
});

test("a limited number of files is deleted at a time", async () => {
  using _ = lowerLimits({ archiveRequestsMax: 2 });
  const location = await locationOf(Object.fromEntries([1, 2, 3, 4].map((ms) => [logOf(former, ms), ""])));
  let [running, runningMax] = [0, 0];
  const remove = (path: string): Promise<void> => {
    runningMax = Math.max(runningMax, ++running);
    return setImmediate(path).then(location.remove);
  };
  await removeCluster({ ...location, remove }, (await findRemovable(location))[0]!, () => running--);
  assert.equal(runningMax, 2);
});

test("a cluster may be in use for two days or two backup intervals, and while it has the newest files", () => {
  for (const [scheduled, archivedDay, unusedDay] of [
    [[], 10, 12],
    [[backupOf(former, 10), backupOf(former, 5, "n2")], 0, 12],
    [[`${backupOf(former, 10)}.partial`, backupOf(former, 2), backupOf(former, 9)], 0, 24],
    [[backupOf(former, 5)], 10, 12],
  ] as const) {
    const cluster = { clusterId: former, backups: [], archivedMs: archivedDay * dayMs, scheduled };
    const sign = (otherMs: number, nowMs: number): string =>
      signOfUse(cluster, [cluster, { clusterId: current, backups: [], archivedMs: otherMs }], nowMs);
    const [lastMs, unusedMs] = [10 * dayMs, unusedDay * dayMs];
    assert.equal(sign(lastMs + 1, unusedMs), "");
    assert.match(sign(lastMs + 1, unusedMs - 1), /^it wrote a file as recently as 1970-01-11/);
    assert.equal(sign(lastMs, unusedMs), "no other cluster has newer files");
  }
});
