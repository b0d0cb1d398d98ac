import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { archiveSample } from "../../../test/support/log/archive-sample.ts";
import { type ArchiveWriter, archiveName, archivePrefix } from "../../log/archive/archive-name.ts";
import { ArchiveStore } from "./archive-store.ts";
import type { BackupParts } from "./scheduled-backups.ts";

const writer = archiveSample.header;
const nameOf = (previousIndex: number, lastIndex: number, other: Partial<ArchiveWriter> = {}): string =>
  archiveName({ ...writer, previousIndex, lastIndex, ...other });

function newStore(...names: string[]) {
  const disk = SimDisk.fromFiles(new Map(names.map((name) => [`/backups/log/${name}`, Buffer.alloc(1)])));
  const store = new ArchiveStore({ directory: "/backups", everyMs: 1, keep: 1 }, {
    disk,
  } as unknown as BackupParts);
  const append = (previousIndex: number, lastIndex: number, checksPrevious = true): Promise<boolean> => {
    const entries = archiveSample.entries.slice(0, lastIndex - previousIndex);
    return store.append({ header: { ...writer, previousIndex, lastIndex }, entries }, checksPrevious);
  };
  return { disk, store, append, list: async () => [...(await disk.list("/backups/log"))].sort() };
}

test("pruning deletes only the writer's files that end before the oldest backup", async (t) => {
  const kept = [
    nameOf(9, 10),
    nameOf(9, 12),
    nameOf(10, 10),
    nameOf(0, 1, { nodeId: "n2" }),
    nameOf(0, 1, { nodeId: `${archivePrefix(writer)}0` }),
    nameOf(0, 1, { clusterId: "b".repeat(32) }),
    nameOf(0, 1, { group: 30 }),
    `${nameOf(0, 1)}.copy`,
  ];
  const { store, list } = newStore(nameOf(0, 5), `${nameOf(5, 8)}.partial`, nameOf(9, 9), ...kept);
  const oldestIndex = t.mock.fn(async () => 10);
  await store.prune(writer, oldestIndex);
  assert.deepEqual([await list(), oldestIndex.mock.callCount()], [kept.sort(), 1]);
  store.close();
  await store.prune(writer, async () => 100);
  assert.deepEqual(await list(), kept);
});

test("a file replaces the previous one only if that has no entries and directly precedes it", async () => {
  const { append, list } = newStore();
  for (const [from, to] of [
    [5, 5],
    [5, 5],
    [20, 20],
    [20, 22],
    [22, 22],
  ] as const)
    await append(from, to);
  assert.deepEqual(await list(), [nameOf(5, 5), nameOf(20, 22), nameOf(22, 22)]);
});

test("an append reports whether the previous file is known to exist", async () => {
  const { disk, append } = newStore();
  assert.deepEqual([await append(1, 1), await append(1, 1), await append(2, 2)], [false, false, true]);
  for (const [index, checksPrevious] of [
    [2, true],
    [3, false],
  ] as const) {
    await disk.remove(`/backups/log/${nameOf(index, index)}`);
    assert.equal(await append(index + 1, index + 1, checksPrevious), !checksPrevious);
  }
});
