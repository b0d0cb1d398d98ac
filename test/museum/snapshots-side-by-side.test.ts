import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { type SnapshotMeta, snapshotFormat } from "../../src/log/snapshots/snapshot-file.ts";
import { SnapshotStore } from "../../src/log/snapshots/snapshots.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { silentLogger } from "../../src/platform/logger.ts";

const directory = "/data/snapshots";

/**
 * A node took its own snapshot while the leader's was arriving. Each of the two removed files that the other
 * was about to reference, and the next start found a manifest without its snapshot. Also, a snapshot older
 * than the leader's was kept as the newest, with no log after it. Found by the simulator when nodes took a
 * snapshot at every entry (seed 619 at the time).
 */
test("a snapshot taken while another one arrives is either recorded or discarded, never half of each", async () => {
  // Covers every stage of the node's own snapshot at which the leader's may be adopted.
  for (let turns = 0; turns < 24; turns++) {
    const disk = new SimDisk();
    const store = await open(disk);
    await (await begun(store, 3)).finish();
    const received = await store.receive();
    await received.write(await bytesOf(9));
    const meta = await received.finish();
    const own = await begun(store, 5);
    const finishing = own.finish().catch(() => own.drop());
    for (let i = 0; i < turns; i++) await Promise.resolve();
    await Promise.all([finishing, received.adopt(meta)]);
    const again = await open(disk);
    assert.deepEqual(
      again.all.map(({ index }) => index),
      [9],
      `after ${turns} turns`,
    );
    await again.read(
      meta,
      () => {},
      () => {},
    );
  }
});

function open(disk: SimDisk): Promise<SnapshotStore> {
  return SnapshotStore.open(disk, directory, systemClock, silentLogger);
}

async function begun(store: SnapshotStore, index: number) {
  const writer = await store.create(metaAt(index));
  writer.isUnthrottled = true;
  return writer;
}

/** A snapshot file as another member sends it. */
async function bytesOf(index: number): Promise<Buffer> {
  const disk = new SimDisk();
  await (await begun(await open(disk), index)).finish();
  return [...disk.snapshotFiles()].find(([path]) => path.endsWith(".snapshot"))![1];
}

function metaAt(index: number): SnapshotMeta {
  return {
    ...{ format: snapshotFormat, clusterId: "00".repeat(16), index, term: 1, revision: index },
    ...{
      timeMs: 1_700_000_000_000,
      hashKey: [1, -2],
      keys: Array.from({ length: 16 }, () => 0),
      sessions: 0,
      engineVersion: 1,
      createdWallMs: 0,
    },
  };
}
