import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { entry, TestLog } from "../../../test/support/log/harness.ts";
import { limits } from "../../base/limits.ts";
import { encodeEntry } from "../../engine/executor/batch.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { noTrash } from "../../platform/disk/trash.ts";
import { silentLogger } from "../../platform/logger.ts";
import { shardDirectory } from "../directory/shard-directories.ts";
import { decodeSegmentHeader } from "../wal/segment-header.ts";
import { Neighbors } from "./neighbors.ts";
import { Retention } from "./retention.ts";

const { retentionFreeBytesMin: freeBytesMin, retentionReleaseMs: releaseMs } = limits;
const name = "0000000000000001.log";
/** The size of the segment that shard 0 has retained. */
const ownBytes = 4096;

/** Returns the retention of shard 0, beside shards that have retained `neighborBytes`. */
async function start(...neighborBytes: number[]) {
  const source = new SimDisk();
  const log = await TestLog.open(source, { segmentBytes: ownBytes, ballastBytes: 0 });
  log.append(entry(1, 1, encodeEntry(1, encodeArguments([Buffer.from("PING")]))));
  await log.settled();
  await log.wal.close();
  const pathOf = (shard: number): string => `${shardDirectory("/data", shard)}/retained/${name}`;
  const segment = source.peek(log.wal.start.path)!;
  const contents = [segment, ...neighborBytes.map((bytes) => Buffer.alloc(bytes))];
  const disk = SimDisk.fromFiles(new Map(contents.map((bytes, shard) => [pathOf(shard), bytes])));
  const lines: string[] = [];
  const record = (line: string): void => void lines.push(line);
  const retention = new Retention(
    { windowMs: 3_600_000, bytesMax: 2 ** 40, machineDirectory: "/data" },
    { disk, trash: noTrash, logger: { ...silentLogger, info: record, error: record }, directory: "/data" },
  );
  const next = { path: "", firstIndex: 2, previousSalt: decodeSegmentHeader(segment).salt, resetIndex: 0 };
  const prune = (freeBytes = 2 * freeBytesMin, nowMs = 1, dataBytes = 0): Promise<void> => {
    disk.capacityBytes = disk.usedBytes + freeBytes;
    return retention.prune({ log: next, snapshots: [], nowMs, dataBytes });
  };
  /** Returns the shards that still have their retained file. */
  const holders = (): number[] => [0, 1, 2].filter((shard) => disk.peek(pathOf(shard)) !== undefined);
  return { disk, retention, lines, pathOf, prune, holders };
}

test("the reserve is twice the largest data of any shard, plus the minimum", async () => {
  for (const [dataBytes, snapshotBytes] of [
    [700, 300],
    [300, 700],
  ] as const) {
    const { disk, retention, prune, holders } = await start();
    for (const path of ["/data/shard-1", "/data/shard-1/snapshots"]) await disk.makeDirectory(path);
    for (const [i, bytes] of [100, snapshotBytes].entries())
      disk.put(`/data/shard-1/snapshots/000000000000000${i}.snapshot`, Buffer.alloc(bytes));
    await prune(freeBytesMin + 1400, 1, dataBytes);
    assert.deepEqual(
      [holders(), retention.isShort(1), retention.freeBytes],
      [[0], false, freeBytesMin + 1400],
    );
    await prune(freeBytesMin + 1399, 1, dataBytes);
    assert.deepEqual([holders(), retention.isShort(1), retention.bytes], [[], true, 0]);
  }
});

test("a shard within its share deletes files only after the others have left too little space for a while", async () => {
  const { prune, holders } = await start(10 * ownBytes);
  for (const [freeBytes, nowMs] of [
    [freeBytesMin - 1, releaseMs],
    [freeBytesMin, 2 * releaseMs],
    [freeBytesMin - 1, 3 * releaseMs],
    [freeBytesMin - 1, 4 * releaseMs - 1],
  ] as const) {
    await prune(freeBytes, nowMs, 100);
    assert.deepEqual(holders(), [0, 1], `at ${nowMs} ms`);
  }
  await prune(freeBytesMin - 1, 4 * releaseMs, 100);
  assert.deepEqual(holders(), [1]);
});

test("the available space includes the retained files of all shards", async () => {
  const { retention, prune } = await start(100, 20);
  await prune(freeBytesMin);
  assert.equal(await retention.availableBytes(), freeBytesMin + ownBytes + 120);
});

test("on a full disk, each attempt deletes the largest retained log of any shard, until none is left", async () => {
  for (const [neighborBytes, remaining] of [
    [[1, ownBytes + 1], "0,1 1 "],
    [[ownBytes + 2, ownBytes + 1], "0,2 0 "],
    [[ownBytes, 1], "1,2 2 "],
  ] as const) {
    const { retention, holders, lines } = await start(...neighborBytes);
    const found: number[][] = [];
    for (let attempt = 0; attempt < 3; attempt++) {
      await Promise.all([retention.freeSpace(), retention.freeSpace()]);
      found.push(holders());
    }
    assert.equal(found.join(" "), remaining);
    assert.equal(retention.isShort(1), true);
    await retention.freeSpace();
    assert.equal(retention.freeSpace(), undefined);
    assert.equal(lines.filter((line) => line.endsWith("/retained, because the disk is full")).length, 3);
  }
});

test("a shard without retained files of its own frees those of the others", async () => {
  const { retention, holders } = await start(1, 0);
  await retention.clear();
  await retention.freeSpace();
  assert.deepEqual(holders(), [2]);
  await retention.freeSpace();
  assert.equal(retention.freeSpace(), undefined);
});

test("a shard deletes its own files if those of a larger one cannot be deleted, and then gives up", async () => {
  const { disk, retention, holders, lines } = await start(2 * ownBytes);
  disk.inject({ call: "remove", path: "shard-1", code: "EIO" });
  await retention.freeSpace();
  assert.deepEqual(holders(), [1]);
  assert.match(lines[0]!, /^log retention: remove .*shard-1.*EIO/);
  assert.equal(retention.freeSpace(), undefined);
});

test("the window is short after a shard has deleted the files for space, but not after a repair", async () => {
  for (const [cause, isShort] of [
    ["this shard", true],
    ["another shard", true],
    ["a repair", false],
  ] as const) {
    const { disk, retention, pathOf, prune, holders } = await start(1);
    await prune();
    assert.deepEqual([retention.bytes, retention.oldest], [ownBytes, { index: 0, wallMs: 1 }]);
    if (cause === "another shard") await disk.remove(pathOf(0));
    else {
      await (cause === "a repair" ? retention.clear() : retention.freeSpace());
      assert.deepEqual([retention.bytes, retention.oldest], [0, undefined]);
      assert.equal(disk.afterCrash("all-lost").peek(pathOf(0)), undefined);
    }
    await prune();
    assert.deepEqual([holders(), retention.isShort(1)], [[1], isShort], cause);
  }
});

test("neighbors are the other shards on the volume, whose unreadable and foreign files count as empty", async () => {
  const { disk, pathOf } = await start(100, 20, 3);
  disk.put("/data/shard-1/retained/notes.txt", Buffer.alloc(7));
  disk.put("/data/shard-1/retained/0000000000000002.snapshot", Buffer.alloc(400));
  const volumeId = async (path: string): Promise<string> => String(path.endsWith("shard-3"));
  const neighbors = new Neighbors(Object.assign(disk, { volumeId }), "/data/shard-2", "/data");
  const measure = async (): Promise<string[]> =>
    (await neighbors.measure()).map((one) => `${one.folder} ${one.retainedBytes} ${one.snapshotBytes}`);
  disk.inject({ call: "open", path: pathOf(1), code: "EIO" });
  assert.deepEqual(await measure(), [`/data/retained ${ownBytes} 0`, "/data/shard-1/retained 400 0"]);
  // A file is measured only once.
  disk.inject({ call: "open", path: pathOf(0), code: "EIO" });
  assert.deepEqual(await measure(), [`/data/retained ${ownBytes} 0`, "/data/shard-1/retained 500 0"]);
  assert.deepEqual(await new Neighbors(disk, "/data/shard-2", undefined).measure(), []);
});
