import assert from "node:assert/strict";
import { test } from "node:test";
import { crashKinds } from "../../../sim/disk/crash.ts";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";
import { silentLogger } from "../../platform/logger.ts";
import { bytesWithDigest } from "./etcd-tail.ts";
import { readSnapshotFile, type SnapshotMeta, snapshotFormat } from "./snapshot-file.ts";
import { SnapshotStore } from "./snapshots.ts";

const directory = "/data/snapshots";

function metaAt(index: number): SnapshotMeta {
  return {
    format: snapshotFormat,
    clusterId: "00".repeat(16),
    index,
    term: 1,
    revision: index * 2,
    timeMs: 1_700_000_000_000,
    hashKey: [1, -2],
    keys: [index],
    sessions: 0,
    engineVersion: 1,
    createdWallMs: 1_700_000_000_001,
  };
}

function open(disk: SimDisk): Promise<SnapshotStore> {
  return SnapshotStore.open(disk, directory, systemClock, silentLogger);
}

async function add(store: SnapshotStore, index: number, chunks: readonly Buffer[][]): Promise<void> {
  const writer = await store.create(metaAt(index));
  writer.isUnthrottled = true;
  for (const chunk of chunks) await writer.write(chunk);
  await writer.finish();
}

async function contents(store: SnapshotStore, meta: SnapshotMeta): Promise<string> {
  const chunks: Buffer[] = [];
  await store.read(
    meta,
    (chunk) => void chunks.push(Buffer.from(chunk)),
    () => {},
  );
  return Buffer.concat(chunks).toString("latin1");
}

const chunksOf = (text: string): Buffer[][] => [
  [Buffer.from(text)],
  [Buffer.alloc(0)],
  [Buffer.from("a"), Buffer.from("b")],
];

test("a snapshot returns its metadata and its chunks of any size", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  const large = Buffer.alloc(3 * limits.snapshotReadBytes, "x");
  await add(store, 7, [[Buffer.from("one")], [large], [Buffer.from("three")]]);
  const again = await open(disk);
  assert.deepEqual(again.newest(), metaAt(7));
  const sizes: number[] = [];
  await again.read(
    metaAt(7),
    (chunk) => void sizes.push(chunk.length),
    () => {},
  );
  assert.deepEqual(sizes, [3, large.length, 5]);
});

test("the newest two snapshots are kept, and the log may start after the older one", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  assert.equal(store.newest(), undefined);
  assert.equal(store.oldestIndex, 0);
  for (const index of [5, 8, 11]) await add(store, index, chunksOf(`state ${index}`));
  assert.deepEqual(
    store.all.map(({ index }) => index),
    [11, 8],
  );
  assert.equal(store.oldestIndex, 8);
  assert.deepEqual([...disk.snapshotFiles().keys()].length, 3);
  assert.equal(await contents(store, store.all[1]!), "state 8ab");
});

test("a snapshot stays until its last reader is done", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  await add(store, 1, chunksOf("first"));
  const first = store.newest()!;
  const release = store.pin(first);
  for (const index of [2, 3, 4]) await add(store, index, chunksOf("later"));
  assert.equal(await contents(store, first), "firstab");
  await release();
  await assert.rejects(contents(store, first), /ENOENT/);
});

test("a reader that finishes while another snapshot is being written removes nothing of that snapshot", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  await add(store, 1, chunksOf("first"));
  const releasing: Promise<void>[] = [];
  disk.onCall = (_number, call) => {
    if (call !== "list" && call !== "remove") releasing.push(Promise.resolve().then(store.pin(metaAt(1))));
  };
  for (const index of [2, 3, 4]) await add(store, index, chunksOf(`state ${index}`));
  disk.onCall = undefined;
  await Promise.all(releasing);
  assert.ok(releasing.length > 20);
  const again = await open(disk);
  assert.equal(await contents(again, again.newest()!), "state 4ab");
  assert.equal(again.all.length, 2);
});

test("a failed sync of a snapshot's name stops further snapshots; a full disk does not", async () => {
  for (const code of ["EIO", "ENOSPC"]) {
    const disk = new SimDisk();
    const store = await open(disk);
    await add(store, 1, chunksOf("first"));
    const writer = await store.create(metaAt(2));
    disk.inject({ call: "syncDirectory", code });
    await assert.rejects(writer.finish(), { code });
    await writer.drop();
    if (code === "EIO") await assert.rejects(store.create(metaAt(3)), /no snapshot is safe/);
    else await add(store, 3, chunksOf("third"));
  }
});

test("a failed sync while snapshots are removed stops further snapshots", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  await add(store, 1, chunksOf("first"));
  await add(store, 2, chunksOf("second"));
  disk.inject({ call: "syncDirectory", code: "EIO" });
  await assert.rejects(store.fallBackTo(metaAt(1)), { code: "EIO" });
  await assert.rejects(store.create(metaAt(3)), /no snapshot is safe/);
});

test("a failed sync also stops received snapshots, including one in flight, and is never forgotten", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  const inFlight = await store.receive();
  const writer = await store.create(metaAt(1));
  disk.inject({ call: "syncDirectory", code: "EIO" });
  await assert.rejects(writer.finish(), { code: "EIO" });
  disk.inject({ call: "rename", code: "ENOSPC" });
  await assert.rejects(inFlight.adopt(metaAt(2)), /no snapshot is safe/);
  await assert.rejects(store.create(metaAt(3)), /no snapshot is safe/);
  await assert.rejects(store.receive(), /no snapshot is safe/);
});

test("any flipped bit of a snapshot is refused", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  await add(store, 3, chunksOf("the state"));
  const path = store.pathOf(metaAt(3));
  const bits = disk.snapshotFiles().get(path)!.length * 8;
  for (let bit = 0; bit < bits; bit++) {
    const spoiled = disk.fork();
    spoiled.flipBit(path, bit);
    await assert.rejects(
      readSnapshotFile(spoiled, path, () => {}),
      /^KvorumError: snapshot \/data\/snapshots\/0{15}3\.snapshot is damaged at byte \d+: /,
      `bit ${bit}`,
    );
  }
});

test("a snapshot that is truncated, has trailing data, or lacks a frame is rejected", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  await add(store, 3, chunksOf("the state"));
  const path = store.pathOf(metaAt(3));
  const whole = disk.snapshotFiles().get(path)!;
  const refused = (bytes: Buffer): Promise<void> =>
    assert.rejects(
      readSnapshotFile(SimDisk.fromFiles(new Map([[path, bytes]])), path, () => {}),
      /is damaged/,
    );
  for (let length = 0; length < whole.length; length++) await refused(whole.subarray(0, length));
  await refused(Buffer.concat([whole, Buffer.alloc(1)]));
  const second = whole.indexOf("the state") - 20;
  await refused(Buffer.concat([whole.subarray(0, second), whole.subarray(second + 29)]));
});

test("a snapshot saved by an etcd client is readable despite its trailing digest", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  await add(store, 3, chunksOf("the state"));
  const path = store.pathOf(metaAt(3));
  const whole = disk.snapshotFiles().get(path)!;
  // The digest starts at a multiple of 512 bytes.
  const saved = Buffer.alloc(Math.ceil(whole.length / 512) * 512 + 32);
  whole.copy(saved);
  assert.equal(saved.length, bytesWithDigest(whole.length));
  const meta = await readSnapshotFile(SimDisk.fromFiles(new Map([[path, saved]])), path, () => {});
  assert.equal(meta.index, 3);
});

test("a flipped bit of the manifest is refused", async () => {
  const disk = new SimDisk();
  await add(await open(disk), 3, chunksOf("the state"));
  const path = `${directory}/manifest.json`;
  const bits = disk.snapshotFiles().get(path)!.length * 8;
  for (let bit = 0; bit < bits; bit++) {
    const spoiled = disk.fork();
    spoiled.flipBit(path, bit);
    await assert.rejects(open(spoiled), /^KvorumError: .*manifest\.json/, `bit ${bit}`);
  }
});

test("after a crash at any point, the newest snapshot is intact: the last one or the one before", async () => {
  const disk = new SimDisk({ seed: 4 });
  await add(await open(disk), 1, chunksOf("state 1"));
  const moments: { disk: SimDisk; what: string; done: number }[] = [];
  let done = 1;
  disk.onCall = (number, call) => {
    for (const kind of crashKinds)
      moments.push({
        disk: disk.afterCrash(kind, { seed: number }),
        what: `${kind} in call ${number}, ${call}`,
        done,
      });
  };
  const store = await open(disk);
  for (const index of [2, 3]) {
    await add(store, index, chunksOf(`state ${index}`));
    done = index;
  }
  disk.onCall = undefined;
  assert.ok(moments.length > 100);
  for (const moment of moments) {
    const found = await open(moment.disk);
    const newest = found.newest()!;
    assert.ok(
      newest.index >= moment.done,
      `${moment.what}: ${newest.index} where ${moment.done} was finished`,
    );
    assert.equal(await contents(found, newest), `state ${newest.index}ab`, moment.what);
  }
});

test("a delayed cleanup keeps the file of a snapshot that starts meanwhile", async () => {
  const disk = new SimDisk();
  const store = await open(disk);
  const list = disk.list.bind(disk);
  let resume = (): void => {};
  const isHeldUp = new Promise<void>((heldUp) => {
    disk.list = async (path) => {
      disk.list = list;
      await new Promise<void>((resolve) => {
        resume = resolve;
        heldUp();
      });
      return list(path);
    };
  });
  const adding = add(store, 7, chunksOf("one"));
  await isHeldUp;
  const receiving = store.receive();
  // Wait long enough for the file to be created if its creation did not wait for the cleanup.
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
  resume();
  await adding;
  await receiving;
  assert.ok((await list(directory)).includes("received.partial"));
});
