import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { emptyBackup } from "../../../test/backup/empty-backup.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { unsplit } from "../../engine/state/shard/ownership.ts";
import { backupName } from "../../log/snapshots/backup-name.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { encodeMemberMetadata } from "../../peers/member-metadata.ts";
import { TransientError } from "../../platform/s3/errors.ts";
import type { Configuration } from "../../raft/configuration.ts";
import { BackupCatalog } from "./backup-catalog.ts";
import { backupDestinationOf } from "./backup-destination.ts";
import type { BackupParts } from "./scheduled-backups.ts";

const owner = { clusterId: "a".repeat(32), group: 0 };
const otherCluster = { ...owner, clusterId: "b".repeat(32) };
const own = (atMs: number) => ({ name: backupName("n1", atMs, owner), atMs });

/** The catalog of member n1 at the time 100. It keeps three backups at intervals of 10 ms. */
function newCatalog(group = 0, configuration?: Configuration) {
  const disk = SimDisk.fromFiles(new Map([["/backups/n1-notes.txt", Buffer.alloc(1)]]));
  const errors: string[] = [];
  const parts = {
    disk,
    clock: { wallMs: () => 100 },
    logger: { error: (line: string) => errors.push(line) },
    replica: { status: { configuration } },
    nodeId: "n1",
    history: () => ({ ...owner, group }),
  } as unknown as BackupParts;
  const destination = backupDestinationOf("/backups", undefined, parts);
  const catalog = new BackupCatalog({ directory: "/backups", everyMs: 10, keep: 3 }, parts, destination);
  const put = async (name: string, meta: Partial<SnapshotMeta> = {}): Promise<void> =>
    disk.put(`/backups/${name}`, await emptyBackup({ clusterId: owner.clusterId, ...meta }));
  const times = (): number[] => catalog.all.map(({ atMs }) => atMs);
  return { catalog, destination, errors, put, times };
}

test("a member owns only the backups with its node ID, cluster and Raft group", async () => {
  const { catalog, put, times } = newCatalog();
  const foreign = [
    backupName("n1", 3, otherCluster),
    backupName("n1", 4, { ...owner, group: 1 }),
    backupName("n1-b", 5),
    backupName("n2", 6, owner),
    backupName("n3", 7, otherCluster),
    `${own(8).name}.partial`,
  ];
  for (const name of [own(1).name, backupName("n1", 2), ...foreign]) await put(name);
  await put(backupName("n1", 9), otherCluster);
  await catalog.refresh();
  assert.deepEqual(
    [times(), await catalog.otherWriters()],
    [
      [1, 2],
      ["n1-b", "n2"],
    ],
  );
  assert.deepEqual(
    foreign.filter((name) => catalog.isOwnName(name)),
    [],
  );
});

test("a backup without an owner in its name is identified by its shard, or after a recovery by the incarnation", async () => {
  const configurationOf = (incarnation: string): Configuration => ({
    members: Object.entries({ n0: "0", n1: incarnation }).map(([id, digit]) => ({
      id,
      isVoter: true,
      about: encodeMemberMetadata({ peer: "host:1", client: "host:2", incarnation: digit.repeat(16) }),
    })),
  });
  const { splitsMax } = limits;
  for (const [group, configuration, expected] of [
    [0, undefined, [2, 3]],
    [splitsMax, undefined, [1]],
    [splitsMax + 1, configurationOf("b"), [3]],
    [splitsMax + 1, undefined, []],
  ] as const) {
    const { catalog, put, times } = newCatalog(group, configuration);
    await put(backupName("n1", 1), {
      sharding: { ownership: { ...unsplit, ticket: splitsMax }, locations: [] },
    });
    await put(backupName("n1", 2), { configuration: configurationOf("a") });
    await put(backupName("n1", 3), { configuration: configurationOf("b") });
    await catalog.refresh();
    assert.deepEqual([times(), (await catalog.bases()).length], [expected, expected.length]);
  }
});

test("the bases of the archive are the intact backups in log order, and each header is read once", async () => {
  const { catalog, destination, errors, put, times } = newCatalog();
  await put(own(2).name, { index: 9 });
  await put(own(3).name, { index: 5 });
  await destination.put(own(4).name, Buffer.alloc(1));
  await catalog.refresh();
  for (const _ of [1, 2]) {
    catalog.add(own(1), { index: 7 } as SnapshotMeta);
    assert.deepEqual(
      (await catalog.bases()).map(({ index }) => index),
      [5, 7, 9],
    );
  }
  assert.deepEqual([times(), errors.length], [[1, 2, 3, 4], 1]);
  await catalog.remove(own(2), false);
  await assert.rejects(catalog.metaOf(own(2).name), /ENOENT/);
});

test("while the owner of a backup is unknown, it is not listed, and the archive has no bases", async (t) => {
  const { catalog, destination, put, times } = newCatalog();
  await put(backupName("n1", 1));
  let error: Error = new TransientError("ERR", "busy");
  const { mock } = t.mock.method(destination, "open", () => Promise.reject(error));
  await assert.rejects(catalog.refresh(), error);
  for (error of [new Error("no access"), new KvorumError("ERR", "cold storage")]) {
    await catalog.refresh();
    assert.deepEqual(times(), []);
    await assert.rejects(catalog.bases(), error);
  }
  mock.restore();
  await catalog.refresh();
  assert.deepEqual(await catalog.bases(), [{ index: 1, atMs: 1 }]);
});

test("a listing is repeated if a backup was added or deleted meanwhile", async (t) => {
  const { catalog, destination, put, times } = newCatalog();
  const list = destination.list.bind(destination);
  const { mock } = t.mock.method(destination, "list");
  for (const [change, expected] of [
    [() => put(own(1).name).then(() => catalog.add(own(1), {} as SnapshotMeta)), [1]],
    [() => catalog.remove(own(1), false), []],
  ] as const) {
    mock.mockImplementationOnce((prefix, after) => list(prefix, after).finally(change));
    await catalog.refresh();
    assert.deepEqual(times(), expected);
  }
});

test("the newest backup is less than one interval ahead of the clock", () => {
  const { catalog } = newCatalog();
  for (const atMs of [110, 109, 90]) catalog.add(own(atMs), {} as SnapshotMeta);
  assert.equal(catalog.newest?.atMs, 109);
});

test("the window is short only if a backup that it needs was deleted early", async () => {
  for (const [times, removals, isShort] of [
    [[], [], false],
    [[95], [], false],
    [[95], [true], true],
    [[70, 81, 90], [true], true],
    [[70, 80, 90], [true], false],
    [[70, 81, 90], [false], false],
    [[70, 81, 90], [true, false], true],
  ] as const) {
    const { catalog } = newCatalog();
    for (const atMs of times) catalog.add(own(atMs), {} as SnapshotMeta);
    for (const isEarly of removals) await catalog.remove(catalog.all[0]!, isEarly);
    assert.equal(catalog.isWindowShort, isShort, `${times} after ${removals}`);
  }
});
