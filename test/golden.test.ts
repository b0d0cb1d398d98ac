import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { SimDisk } from "../sim/disk/disk.ts";
import { readHardState, saveHardState } from "../src/log/directory/hard-state.ts";
import { readIdentity, saveIdentity } from "../src/log/directory/identity.ts";
import { entryKinds } from "../src/log/entry.ts";
import type { SnapshotMeta } from "../src/log/snapshots/snapshot-file.ts";
import { SnapshotStore } from "../src/log/snapshots/snapshots.ts";
import { systemClock } from "../src/platform/clock.ts";
import { silentLogger } from "../src/platform/logger.ts";
import type { Entry } from "../src/raft/types.ts";
import { allEntries, clusterId, directory, entry, scanned, TestLog } from "./support/log/harness.ts";
import { sparse } from "./support/log/shapes.ts";

/**
 * Data directories as each format version wrote them. Every later version must read them. A new format gets
 * its own folder, created by
 *
 *     KVORUM_WRITE_GOLDEN=1 npm test -- golden
 *
 * The folders of formats that no release writes any more are never regenerated.
 */
const root = join(import.meta.dirname, "../../test/golden");
/** Directories with a state of the first engine version, and of a later one. */
const written = ["format-2", "format-3", "format-4", "format-5", "format-6", "format-7", "format-8"];

const identity = {
  clusterId: clusterId.toString("hex"),
  nodeId: "n1",
  incarnation: "0123456789abcdef",
  boot: 3,
  hashKey: [7, -8],
} as const;
const hardState = { term: 4, vote: "n2", commit: 24 };
const base = { term: 3, index: 20 };

const meta: SnapshotMeta = {
  format: 2,
  clusterId: identity.clusterId,
  ...base,
  revision: 17,
  timeMs: 1_700_000_000_000,
  hashKey: identity.hashKey,
  keys: [2, 0, 1],
  sessions: 0,
  engineVersion: 1,
  createdWallMs: 1_700_000_000_500,
};

function metaIn(format: string): SnapshotMeta {
  if (format === "format-8") return { ...meta, format: 8, engineVersion: 8, wallAheadMs: -3_600_000 };
  if (format === "format-7") return { ...meta, format: 7, engineVersion: 7, wallAheadMs: -3_600_000 };
  if (format === "format-6") return { ...meta, format: 6, engineVersion: 6, wallAheadMs: -3_600_000 };
  if (format === "format-5") return { ...meta, format: 5, engineVersion: 5, wallAheadMs: -3_600_000 };
  if (format === "format-4") return { ...meta, format: 4, engineVersion: 4, wallAheadMs: -3_600_000 };
  if (format === "format-3") return { ...meta, format: 3, engineVersion: 2, wallAheadMs: -3_600_000 };
  return { ...meta, format: Number(format.slice("format-".length)) };
}
const chunks = ["chunk one", "chunk two"];

/** The live contents of the log, which covers segments, entry kinds, masks, truncation and a base. */
function goldenEntries(format: string): Entry[] {
  const entries = [
    entry(21, 3, "", entryKinds.noop),
    entry(22, 3, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"),
    entry(23, 4, sparse(1100, [600, 7]), entryKinds.commands),
    entry(24, 4, "configuration", entryKinds.configuration),
    entry(25, 4, "time", entryKinds.time),
    entry(26, 4, "session", entryKinds.session),
    entry(27, 4, "engine version", entryKinds.engineVersion),
    entry(28, 4, "system", entryKinds.system),
  ];
  if (format === "format-3") entries.push(entry(29, 4, "wall time", entryKinds.wallTime));
  return entries;
}

async function write(format: string): Promise<Map<string, Buffer>> {
  const disk = new SimDisk();
  await disk.makeDirectory(directory);
  await saveIdentity(disk, directory, identity);
  await saveHardState(disk, directory, hardState);
  const snapshot = await (await openSnapshots(disk)).create(metaIn(format));
  for (const chunk of chunks) await snapshot.write([Buffer.from(chunk)]);
  await snapshot.finish();
  const log = await TestLog.open(disk, { segmentBytes: 2560 });
  log.append(entry(1, 1), entry(2, 1), entry(3, 1));
  log.wal.reset(base);
  const [noop, set, ...others] = goldenEntries(format);
  log.append(noop!, set!, entry(23, 3, "never committed"), ...others);
  await log.settled();
  await log.wal.close();
  const files = disk.snapshotFiles();
  files.delete(`${directory}/wal/spare`);
  return files;
}

function openSnapshots(disk: SimDisk): Promise<SnapshotStore> {
  return SnapshotStore.open(disk, `${directory}/snapshots`, systemClock, silentLogger);
}

function readFolder(format: string): Map<string, Buffer> {
  const folder = join(root, format);
  const names = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
  const paths = names.map((each) => join(each.parentPath, each.name));
  return new Map(paths.map((path) => [path.replace(folder, directory), readFileSync(path)]));
}

if (process.env.KVORUM_WRITE_GOLDEN === "1") {
  for (const format of written) {
    for (const [path, bytes] of await write(format)) {
      const target = path.replace(directory, join(root, format));
      mkdirSync(dirname(target), { recursive: true });
      writeFileSync(target, bytes);
    }
  }
}

for (const format of readdirSync(root)) {
  test(`a data directory of ${format} is read`, async () => {
    const disk = SimDisk.fromFiles(readFolder(format));
    assert.deepEqual(await readIdentity(disk, directory), identity);
    assert.deepEqual(await readHardState(disk, directory), hardState);
    const found = await scanned(disk);
    assert.equal(found.state, "whole");
    assert.ok(found.segments.length > 1);
    const log = await TestLog.open(disk, { base });
    assert.deepEqual(await allEntries(log.wal), goldenEntries(format));
    assert.equal(log.wal.termOf(base.index), base.term);
    const snapshots = await openSnapshots(disk);
    assert.deepEqual(snapshots.all, [metaIn(format)]);
    const chunksFound: string[] = [];
    await snapshots.read(
      metaIn(format),
      (chunk) => void chunksFound.push(chunk.toString()),
      () => {},
    );
    assert.deepEqual(chunksFound, chunks);
  });
}

for (const format of written) {
  test(`this version writes ${format}, byte for byte`, async () => {
    assert.deepEqual(await write(format), readFolder(format));
  });
}
