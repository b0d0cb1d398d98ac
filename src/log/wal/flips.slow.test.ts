import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { allEntries, assertEntries, entry, scanned, TestLog } from "../../../test/support/log/harness.ts";
import { entriesOf, sparse } from "../../../test/support/log/shapes.ts";
import type { Entry } from "../../raft/types.ts";

/** A payload that consists only of the record's end marker. */
const mark = Buffer.from([0xa7]);

/** A log that was closed: its disk, and what it must hold. */
interface Closed {
  readonly disk: SimDisk;
  readonly entries: readonly Entry[];
}

async function closed(log: TestLog, disk: SimDisk): Promise<Closed> {
  await log.settled();
  const entries = await allEntries(log.wal);
  await log.wal.close();
  return { disk, entries };
}

/** Appends each entry in its own write, so that each record marks the previous one as durable. */
async function appendEach(log: TestLog, entries: readonly Entry[]): Promise<void> {
  for (const each of entries) {
    log.append(each);
    await log.settled();
  }
}

/** Flips each bit of a file in turn and calls the callback. */
async function forEachFlip(
  disk: SimDisk,
  path: string,
  look: (bit: number) => Promise<void>,
): Promise<number> {
  const bits = disk.snapshotFiles().get(path)!.length * 8;
  for (let bit = 0; bit < bits; bit++) {
    disk.flipBit(path, bit);
    await look(bit);
    disk.flipBit(path, bit);
  }
  return bits;
}

function segmentsOf(disk: SimDisk): string[] {
  return [...disk.snapshotFiles().keys()].filter((path) => path.endsWith(".log")).sort();
}

/** Flips every bit of every segment. Returns how many were refused. */
async function checkFlips({ disk, entries }: Closed): Promise<number> {
  let refused = 0;
  for (const path of segmentsOf(disk)) {
    await forEachFlip(disk, path, async (bit) => {
      const found = await scanned(disk);
      const what = `bit ${bit} of ${path}`;
      if (found.fault === undefined) return assertEntries(found.entries, entries, what);
      refused++;
      assert.equal(found.fault.file, path, what);
    });
  }
  return refused;
}

/**
 * The bits whose flip must be detected: headers, payloads and end markers. Padding and free space may change.
 */
function sensitiveBits(entries: readonly Entry[]): number {
  return entries.reduce((bits, { payload }) => bits + (64 + payload.length + 1) * 8, 512 * 8);
}

test("any bit flip in a segment is rejected or has no effect", async () => {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 4096 });
  await appendEach(
    log,
    entriesOf([sparse(0), sparse(448), sparse(600, [300, 1]), mark, sparse(1000), sparse(3)]),
  );
  const made = await closed(log, disk);
  assert.equal(segmentsOf(disk).length, 1);
  assert.equal(await checkFlips(made), sensitiveBits(made.entries));
});

test("bit flips are rejected or harmless with several segments, with overwritten entries, and after a reset", async () => {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 1600 });
  await appendEach(log, entriesOf([sparse(0), mark, sparse(63), sparse(60)]));
  await appendEach(log, entriesOf([sparse(9, [3, 1])], 3, 2));
  log.wal.reset({ term: 2, index: 20 });
  await appendEach(log, entriesOf([sparse(300), sparse(2)], 21, 3));
  const made = await closed(log, disk);
  assert.equal(segmentsOf(disk).length, 3);
  assert.ok((await checkFlips(made)) > 0);
});

test("bit flips are rejected or harmless if everything was written at once and synced later", async () => {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 2560, fsync: "interval" });
  log.append(...entriesOf([sparse(0), sparse(960, [3, 1]), sparse(10)]));
  const made = await closed(log, disk);
  assert.equal(await checkFlips(made), sensitiveBits(made.entries));
});

test("a bit flip next to a torn tail is rejected, or all acknowledged entries are recovered", async () => {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 3072 });
  const entries = entriesOf([sparse(5), sparse(20, [3, 1])]);
  await appendEach(log, entries);
  const torn = await tornOff(disk, log, entriesOf([sparse(30), sparse(1100, [1000, 64]), sparse(1)], 3), 700);
  assert.equal((await scanned(torn)).state, "torn");
  const path = segmentsOf(torn)[0]!;
  await forEachFlip(torn, path, async (bit) => {
    const found = await scanned(torn);
    if (found.fault !== undefined) return;
    assertEntries(found.entries.slice(0, 2), entries, `bit ${bit}`);
  });
});

/** Returns what recovery finds after a write that was torn after the given number of bytes. */
async function tornOff(
  disk: SimDisk,
  log: TestLog,
  entries: readonly Entry[],
  bytes: number,
): Promise<SimDisk> {
  let after: SimDisk | undefined;
  // The first write contains only the first entry, and the second one all others.
  log.append(entry(entries[0]!.index, 1, entries[0]!.payload));
  await log.settled();
  disk.onCall = (_, call) => {
    if (call === "write") after ??= disk.afterCrash("torn", { tornAt: bytes });
  };
  log.append(...entries.slice(1));
  await log.settled();
  await log.wal.close();
  return after!;
}
