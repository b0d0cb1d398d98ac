import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { clusterId as clusterBytes, fixedRandom, TestLog } from "../../../test/support/log/harness.ts";
import { Engine } from "../../engine/engine.ts";
import { encodeEntry } from "../../engine/executor/batch.ts";
import type { Ownership } from "../../engine/state/shard/ownership.ts";
import { engineVersionMax } from "../../engine/version.ts";
import { type ArchiveHeader, encodeArchive } from "../../log/archive/archive-file.ts";
import { archiveName } from "../../log/archive/archive-name.ts";
import { saveHardState } from "../../log/directory/hard-state.ts";
import { newIdentity, saveIdentity } from "../../log/directory/identity.ts";
import { addSkipped } from "../../log/directory/skipped-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import { backupName } from "../../log/snapshots/backup-name.ts";
import { systemClock as clock } from "../../platform/clock.ts";
import type { Entry } from "../../raft/types.ts";
import { Applier } from "../../replica/apply/applier.ts";
import { encodeWallTimeEntry } from "../../replica/apply/wall-time-entry.ts";
import { encodeCall } from "../../replica/caller.ts";
import { writeState } from "../../replica/snapshots/state-file.ts";
import { replayedMetaOf } from "../../replica/snapshots/state-meta.ts";
import { readArchiveHistories } from "./archive-history.ts";
import { crossShardProblem } from "./cross-shard.ts";
import { readDirectoryHistory } from "./directory-history.ts";
import { type History, rangesOf } from "./history.ts";
import { replayTo } from "./replay.ts";
import { type RecoveryPoint, replayCluster } from "./replay-cluster.ts";
import { revisionFloor } from "./revision-floor.ts";
import { ofCluster } from "./source.ts";

const clusterId = clusterBytes.toString("hex");
const hashKey = [1, 2] as const;
const second = (count: number): number => Date.UTC(2020, 0, 1) + count * 1000;
const until = (seconds: number): RecoveryPoint => ({ untilMs: second(seconds) });
const before = (index: number): RecoveryPoint => ({ before: [{ shard: undefined, index }] });
const latest: RecoveryPoint = { isLatest: true };

/** Entry N is written at second N. By default it adds one key. */
function write(index: number, term = 1, words = ["SET", `key:${index}`, "x".repeat(500)]): Entry {
  return {
    index,
    term,
    kind: entryKinds.commands,
    payload: Buffer.from(encodeEntry(second(index), encodeCall(words))),
  };
}

function writes(first: number, last: number, term = 1): Entry[] {
  return Array.from({ length: last - first + 1 }, (_, at) => write(first + at, term));
}

function setClock(index: number, aheadSeconds: number): Entry {
  const payload = encodeWallTimeEntry(second(index), aheadSeconds * 1000);
  return { index, term: 1, kind: entryKinds.wallTime, payload };
}

async function saveSnapshot(
  disk: SimDisk,
  directory: string,
  name: string,
  entries: Entry[],
  id = clusterId,
  revision?: number,
  ownership?: Partial<Ownership>,
): Promise<void> {
  const engine = new Engine(hashKey);
  engine.raiseVersion(engineVersionMax);
  const applier = new Applier(engine, clock);
  for (const entry of entries) applier.applyEntry(entry);
  if (ownership !== undefined) engine.shard.update(ownership);
  const { index, term } = entries.at(-1)!;
  const meta = replayedMetaOf(clock, { clusterId: id, hashKey }, engine, { index, term });
  await disk.makeDirectory(directory);
  await writeState(
    { disk, directory, clock },
    { engine, meta: { ...meta, revision: revision ?? meta.revision } },
    name,
  );
}

async function keysAt(histories: readonly History[], point: RecoveryPoint): Promise<number> {
  return (await replayCluster(histories, point, clock, () => {}))[0]!.meta.keys[0]!;
}

class Archive {
  readonly disk = new SimDisk();

  static async withBackup(): Promise<Archive> {
    const archive = new Archive();
    await archive.disk.makeDirectory("/backups/log");
    await archive.backUp(1);
    return archive;
  }

  async backUp(index: number, id = clusterId, atSecond = index, revision?: number): Promise<string> {
    const name = backupName("n1", second(atSecond));
    await saveSnapshot(this.disk, "/backups", name, writes(1, index), id, revision);
    return `/backups/${name}`;
  }

  add(entries: Entry[], fields: Partial<ArchiveHeader> = {}): string {
    const lastIndex = entries.at(-1)?.index ?? fields.lastIndex!;
    const header = {
      ...{ nodeId: "n1", clusterId, group: 0, previousTerm: 1, lastTerm: 1, skipped: [] },
      ...{
        previousIndex: lastIndex - entries.length,
        lastIndex,
        coveredWallMs: second(lastIndex + 0.5),
        ...fields,
      },
    };
    const file = `/backups/log/${archiveName(header)}`;
    this.disk.put(file, encodeArchive({ header, entries }));
    return file;
  }

  histories(): Promise<History[]> {
    const files = [...this.disk.snapshotFiles().keys()];
    const archive = files.filter((file) => file.endsWith(".kvlog"));
    return readArchiveHistories({ path: "/backups", source: this.disk, files, archive });
  }

  async keysAt(point: RecoveryPoint): Promise<number> {
    return keysAt(await this.histories(), point);
  }
}

test("an archive restores each covered time and index, and no other", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 4));
  archive.add(writes(5, 6));
  for (const seconds of [1, 2.999, 3, 4.7, 6.5])
    assert.equal(await archive.keysAt(until(seconds)), Math.floor(seconds));
  for (const index of [2, 5, 7]) assert.equal(await archive.keysAt(before(index)), index - 1);
  for (const point of [until(0.999), until(6.501), before(8)])
    await assert.rejects(
      archive.keysAt(point),
      /recoverable from \S+01.000Z to \S+06.500Z \(--before 2 to 7\)/,
    );
});

test("a damaged or missing file ends a range, unless another member has its entries", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 3));
  const file = archive.add(writes(4, 5));
  archive.add(writes(6, 9));
  await archive.backUp(8);
  archive.disk.flipBit(file, 8_000);
  await assert.rejects(archive.keysAt(until(7)), /is damaged.*--before 2 to 4.*--before 9 to 10/);
  await archive.disk.remove(file);
  await assert.rejects(
    archive.keysAt(before(7)),
    /missing entries 4 to 5.*--before 2 to 4.*--before 9 to 10/,
  );
  assert.equal(await archive.keysAt(until(9)), 9);
  archive.add(writes(3, 6), { nodeId: "n2" });
  assert.equal(await archive.keysAt(until(7)), 7);
});

test("a gap blocks the replay unless a backup has the state at its end", async () => {
  const archive = await Archive.withBackup();
  for (const first of [3, 7, 11]) archive.add(writes(first, first + 1));
  const gaps = async () => (await archive.histories())[0]!.gaps!.map((gap) => Object.values(gap).join());
  assert.deepEqual(await gaps(), ["2,2,true", "5,6,true", "9,10,true"]);
  for (const index of [3, 6, 11]) await archive.backUp(index);
  assert.deepEqual(await gaps(), ["2,2,false", "5,6,false", "9,10,true"]);
});

test("a cross-shard command is matched with the nearest one in another shard", async () => {
  async function shardWith(shard: number, flushes: number[]) {
    const archive = await Archive.withBackup();
    archive.add(
      writes(2, 25).map((one) => (flushes.includes(one.index) ? write(one.index, 1, ["FLUSHALL"]) : one)),
    );
    return (await replayTo({ ...(await archive.histories())[0]!, shard }, { beforeIndex: 20 }, clock))!;
  }
  const named = [await shardWith(1, [20])];
  const others = [await shardWith(0, [15, 19]), await shardWith(2, [21])];
  assert.match(await crossShardProblem(named, others), /\(FLUSHALL at 0:19\).*--before 0:19,1:20,2:21 /);
  for (const flushes of [[5], [15, 21]])
    assert.equal(await crossShardProblem(named, [await shardWith(0, flushes)]), "");
});

test("an older backup replaces a damaged one", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 6));
  archive.disk.flipBit(await archive.backUp(4), 12_000);
  const histories = await archive.histories();
  assert.equal(await keysAt(histories, until(5)), 5);
  assert.equal(histories[0]!.damage.size, 1);
});

test("overlapping files must agree", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 9));
  archive.add([write(4, 1, ["DEL", "a"])], { nodeId: "n2" });
  await assert.rejects(archive.keysAt(before(5)), /n1-.* and .*n2-.* disagree about entry 4/);
});

test("a command stays skipped if only a later file says so", async () => {
  const archive = await Archive.withBackup();
  for (const entry of writes(2, 9)) archive.add([entry]);
  archive.add([write(10)], { skipped: [{ index: 2, term: 1, position: 1 }] });
  assert.equal(await archive.keysAt(before(4)), 2);
  archive.disk.flipBit(archive.add([write(11)]), 200);
  assert.equal(await archive.keysAt(before(4)), 2, "the newest file is damaged");
});

test("a target is a wall time, which includes downtime", async () => {
  const archive = await Archive.withBackup();
  archive.add([setClock(2, 100), ...writes(3, 5)]);
  assert.deepEqual([await archive.keysAt(until(50)), await archive.keysAt(until(104))], [1, 3]);
});

test("a time that the clock has passed twice is refused, wherever the backups are", async () => {
  const entries = [...writes(1, 2), setClock(3, 10), write(4), setClock(5, 0), ...writes(6, 20)];
  for (const indexes of [[], [4], [4, 6], [4, 18]]) {
    const archive = await Archive.withBackup();
    archive.add(entries.slice(1));
    for (const index of indexes)
      await saveSnapshot(archive.disk, "/backups", `${index}.kvorum`, entries.slice(0, index));
    await assert.rejects(
      archive.keysAt(until(8)),
      /set back from \S+15.000Z to \S+05.000Z at entry 5.*--before/,
    );
    assert.deepEqual([await archive.keysAt(until(2)), await archive.keysAt(until(16))], [2, 14]);
    assert.equal(await archive.keysAt(before(9)), 6);
  }
});

test("the time that an archive covered while the clock was ahead is not trusted", async () => {
  const entries = [write(1), setClock(2, 1000), setClock(3, 0), ...writes(4, 6)];
  const archive = await Archive.withBackup();
  for (const entry of entries.slice(1)) archive.add([entry], { coveredWallMs: second(1002) });
  await saveSnapshot(archive.disk, "/backups", "5.kvorum", entries.slice(0, 5));
  await assert.rejects(archive.keysAt(until(500)), /is ambiguous/);
});

test("a file without entries covers no time if it is damaged, but a running member may replace it", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 3));
  const file = archive.add([], { lastIndex: 3, coveredWallMs: second(50) });
  const listed = await archive.histories();
  archive.disk.flipBit(file, 200);
  await assert.rejects(archive.keysAt(until(40)), /is damaged.* to \S+03.500Z/);
  await archive.disk.remove(file);
  assert.equal(await keysAt(listed, until(40)), 3);
});

test("a restored cluster is chosen for a time that only it covers, unless that precedes its first backup", async () => {
  const archive = await Archive.withBackup();
  const other = "f".repeat(32);
  archive.add(writes(2, 5));
  await archive.backUp(2, other, 20, 2e9);
  archive.add([], { clusterId: other, lastIndex: 2, coveredWallMs: second(30) });
  const histories = await archive.histories();
  await assert.rejects(keysAt(histories, until(10)), /choose one with --cluster-id/);
  assert.equal(await keysAt(histories, until(25)), 2);
});

test("a copy that ran beside its original is never chosen automatically", async () => {
  const archive = await Archive.withBackup();
  const drill = "f".repeat(32);
  archive.add(writes(2, 22));
  await archive.backUp(2, drill, 20, 2e9);
  archive.add([], { clusterId: drill, lastIndex: 2, coveredWallMs: second(30) });
  await assert.rejects(keysAt(await archive.histories(), until(25)), /--cluster-id.*written by n1/s);
});

test("the histories of two clusters are never joined", async () => {
  const archive = await Archive.withBackup();
  const other = "f".repeat(32);
  archive.add(writes(2, 5));
  await archive.backUp(3, other);
  archive.add([write(4, 1, ["FLUSHALL"]), ...writes(5, 8)], { clusterId: other });
  assert.equal(await archive.keysAt(until(2)), 2);
  for (const point of [until(4), until(7), before(5), latest])
    await assert.rejects(
      archive.keysAt(point),
      /choose one with --cluster-id\n.*0011\w+: 1 keys.*05.500Z\n.*f: 3 keys/,
    );
  assert.equal(await keysAt(ofCluster(await archive.histories(), "0011"), until(4)), 4);
  assert.equal(await keysAt(ofCluster(await archive.histories(), "0011"), latest), 5);
  assert.equal(await keysAt(ofCluster(await archive.histories(), "FF"), until(7)), 3);
});

test("a shard that kvorum recover has forked uses the group that was active at the target", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 5));
  await archive.backUp(3, clusterId, 20);
  archive.add([{ ...write(21, 1, ["FLUSHALL"]), index: 4 }], { group: 131_072, coveredWallMs: second(22) });
  for (const [seconds, keys] of [
    [5, 5],
    [20, 3],
    [21, 0],
  ])
    assert.equal(await archive.keysAt(until(seconds!)), keys);
  await assert.rejects(archive.keysAt(before(5)), /use --until/);
  assert.equal(await archive.keysAt(latest), 0);
});

test("the latest state has the entries of all members, or is refused", async () => {
  const archive = await Archive.withBackup();
  await assert.rejects(archive.keysAt(latest), /no archived log.*omit --until/);
  const last = archive.add(writes(2, 6));
  archive.add(writes(3, 4), { nodeId: "n2" });
  assert.equal(await archive.keysAt(latest), 6);
  archive.disk.put(last, Buffer.from("damaged"));
  await assert.rejects(archive.keysAt(latest), /at the end of the log.*is damaged/);
  archive.add(writes(2, 6));
  // A file without entries shows that some are missing.
  archive.add([], { lastIndex: 8 });
  await assert.rejects(archive.keysAt(latest), /missing entries 7 to 8.*--before 2 to 7/);
  await archive.backUp(8);
  archive.add(writes(9, 10));
  assert.equal(await archive.keysAt(latest), 10);
  archive.disk.put(await archive.backUp(9), Buffer.from("damaged"));
  assert.equal(await archive.keysAt(latest), 10);
  const newest = await archive.backUp(12);
  assert.equal(await archive.keysAt(latest), 12);
  archive.disk.put(newest, Buffer.from("damaged"));
  await assert.rejects(archive.keysAt(latest), /may have later writes/);
});

test("the latest state is refused if a shard without a backup has outlived the log of its parent", async () => {
  const archive = await Archive.withBackup();
  archive.add(writes(2, 5));
  archive.add(writes(7, 8), { nodeId: "n1.1", group: 1 });
  await assert.rejects(archive.keysAt(latest), /shard 1 cannot be replayed/);
});

test("the latest state has each slot once, and omits a shard that was merged after its log has ended", async () => {
  const archive = await Archive.withBackup();
  archive.add([], { lastIndex: 1 });
  const backUp = (at: number, slots: Partial<Ownership>): Promise<void> =>
    saveSnapshot(archive.disk, "/backups", `${at}.kvorum`, writes(1, at), clusterId, undefined, slots);
  const progress: number[] = [];
  const shards = async (): Promise<string> => {
    const states = await replayCluster(await archive.histories(), latest, clock, (at) => progress.push(at));
    return states.map(({ history, warnings }) => `${history.shard}${warnings}`).join();
  };
  await backUp(2, { last: 8_191, lastTicket: 1 });
  await assert.rejects(shards(), /for the slots 8192-16383/);
  await backUp(3, { shard: 1, first: 8_192, ticket: 1, lastTicket: 1 });
  archive.add([write(4)], { nodeId: "n1.1", group: 1, coveredWallMs: second(900) });
  progress.length = 0;
  assert.match(await shards(), /^0its archive ends at .*,1$/);
  assert.deepEqual(progress, progress.toSorted());
  assert.ok(progress[0]! <= 0.5 && progress.at(-1)! > 0.5 && progress.at(-1)! <= 1, progress.join());
  await backUp(5, { merged: { 1: 0 } });
  assert.equal(await shards(), "0");
});

test("the new revision exceeds one that a discarded entry has set", async () => {
  const archive = await Archive.withBackup();
  archive.add([write(2, 1, ["etcd", "raise", "9000000000000"])]);
  const now = Object.create(clock, { wallMs: { value: () => second(3) } });
  assert.ok((await revisionFloor(await archive.histories(), now)) > 9e12);
});

/** Creates the directory of one of two voters, which knows that entry 2 is committed. */
async function memberWith(fill: (log: TestLog) => unknown): Promise<SimDisk> {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 4_096 });
  const founders = ["n1", "n2"].map((id) => ({ id, about: "" }));
  await saveIdentity(disk, "/data", { ...newIdentity("n1", fixedRandom(), hashKey), clusterId, founders });
  await saveHardState(disk, "/data", { term: 2, vote: "", commit: 2, commitTerm: 1 });
  await fill(log);
  await log.settled();
  await log.wal.close();
  return disk;
}

async function historyOf(disk: SimDisk): Promise<History> {
  return (await readDirectoryHistory(disk, "/data", 0))!;
}

test("a directory's replaced entries and skipped commands are left out, and its uncertain tail is reported", async () => {
  const disk = await memberWith(({ wal }) => {
    for (const entry of [...writes(1, 2), write(3, 1, ["FLUSHALL"]), ...writes(3, 5, 2)]) wal.append(entry);
  });
  await addSkipped(disk, "/data", { index: 4, term: 2, position: 1 });
  const history = await historyOf(disk);
  assert.deepEqual((await replayTo(history, { beforeIndex: 3 }, clock))!.warnings, []);
  const { meta, warnings } = (await replayTo(history, { beforeIndex: 6 }, clock))!;
  assert.equal(meta.keys[0], 4);
  assert.match(warnings[0]!, /includes entries 3 to 5,/);
  const beforeTail = await replayTo(history, { untilMs: second(2.5) }, clock);
  assert.match(beforeTail!.warnings.join(), /^entry 3 is the first after the target/);
});

test("entries that a snapshot from the leader has superseded are not replayed", async () => {
  const disk = await memberWith(async ({ wal }) => {
    wal.appendAll(writes(1, 5));
    await wal.sync();
  });
  await saveSnapshot(disk, "/data/snapshots", "0000000000000004.snapshot", [
    ...writes(1, 2),
    ...writes(3, 4, 2),
  ]);
  const ranges = rangesOf(await historyOf(disk));
  assert.deepEqual(
    ranges.map((range) => `${range.firstIndex}-${range.lastIndex}`),
    ["0-2", "4-4"],
  );
});

test("retained segments continue in the WAL, and a missing one is a gap", async () => {
  const disk = await memberWith(async (log) => {
    for (const entry of writes(1, 30)) {
      log.wal.append(entry);
      await log.settled();
    }
  });
  await saveSnapshot(disk, "/data/retained", "000000000000000a.snapshot", writes(1, 10));
  const names = (await disk.list("/data/wal")).sort().slice(0, 4);
  for (const name of names) await disk.rename(`/data/wal/${name}`, `/data/retained/${name}`);
  assert.equal((await historyOf(disk)).damage.size, 0);
  assert.equal(await keysAt([await historyOf(disk)], before(10)), 9);
  await disk.remove(`/data/retained/${names[1]}`);
  await assert.rejects(keysAt([await historyOf(disk)], before(10)), /segment is missing.*--before 11 to 31/);
  assert.equal(await keysAt([await historyOf(disk)], until(29)), 29);
  assert.equal(await keysAt([await historyOf(disk)], latest), 30);
});
