import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";
import { silentLogger } from "../../platform/logger.ts";
import { type SnapshotMeta, snapshotFormat } from "./snapshot-file.ts";
import { SnapshotStore } from "./snapshots.ts";
import type { SnapshotWriter } from "./unfinished-snapshot.ts";

const directory = "/data/snapshots";

async function begin(store: SnapshotStore, index: number): Promise<SnapshotWriter> {
  const keys = new Array<number>(limits.databases).fill(0);
  const ids = { format: snapshotFormat, clusterId: "00".repeat(16), hashKey: [1, 2] as const };
  const metadata = { ...ids, keys, sessions: 0, engineVersion: 1 };
  const meta: SnapshotMeta = { ...metadata, index, term: 1, revision: index, timeMs: 1, createdWallMs: 1 };
  const writer = await store.create(meta);
  writer.isUnthrottled = true;
  await writer.write([Buffer.from(`state ${index}`)]);
  return writer;
}

async function add(store: SnapshotStore, index: number): Promise<void> {
  await (await begin(store, index)).finish();
}

function nameOf(index: number): string {
  return `${index.toString(16).padStart(16, "0")}.snapshot`;
}

test("a held snapshot stays fully readable after newer ones replace it, and is deleted afterwards", async () => {
  const disk = new SimDisk();
  const store = await SnapshotStore.open(disk, directory, systemClock, silentLogger);
  await add(store, 1);
  const held = await store.openPinned(store.newest()!);
  const before = await held.read(0, held.bytes);
  for (const index of [2, 3, 4]) await add(store, index);
  assert.deepEqual((await disk.list(directory)).sort(), [nameOf(1), nameOf(3), nameOf(4), "manifest.json"]);
  assert.deepEqual(await held.read(0, held.bytes), before);
  assert.deepEqual(await held.read(10, 7), before.subarray(10, 17));
  assert.deepEqual(await held.read(held.bytes - 5, 100), before.subarray(-5));
  assert.equal((await held.read(held.bytes + 5, 100)).length, 0);
  await held.release();
  assert.deepEqual((await disk.list(directory)).sort(), [nameOf(3), nameOf(4), "manifest.json"]);
});

test("releasing a snapshot does not disturb one that is being written", async () => {
  const disk = new SimDisk();
  const store = await SnapshotStore.open(disk, directory, systemClock, silentLogger);
  await add(store, 1);
  const held = await store.openPinned(store.newest()!);
  for (const index of [2, 3]) await add(store, index);
  const writer = await begin(store, 4);
  await held.release();
  await writer.finish();
  const again = await SnapshotStore.open(disk, directory, systemClock, silentLogger);
  assert.deepEqual(
    again.all.map(({ index }) => index),
    [4, 3],
  );
});

test("releasing a snapshot waits for reads in flight", async () => {
  const disk = new SimDisk();
  const store = await SnapshotStore.open(disk, directory, systemClock, silentLogger);
  await add(store, 1);
  const held = await store.openPinned(store.newest()!);
  const calls: string[] = [];
  disk.onCall = (_number, call) => calls.push(call);
  const reads = [held.read(0, 10), held.read(10, 10)];
  const releasing = held.release();
  assert.deepEqual(calls, ["read", "read"]);
  await Promise.all([...reads, releasing]);
  assert.deepEqual(calls, ["read", "read", "close"]);
});

test("a held snapshot keeps no reference to the bytes that were read", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const store = await SnapshotStore.open(new SimDisk(), directory, systemClock, silentLogger);
  await add(store, 1);
  const held = await store.openPinned(store.newest()!);
  const first = await held.read(0, 100).then((bytes) => new WeakRef(bytes));
  await held.read(100, 100);
  await setImmediate();
  collectGarbage();
  assert.equal(first.deref(), undefined);
  await held.release();
});

test("a read can fill the caller's buffer", async () => {
  const store = await SnapshotStore.open(new SimDisk(), directory, systemClock, silentLogger);
  await add(store, 1);
  const held = await store.openPinned(store.newest()!);
  const into = Buffer.alloc(100);
  const end = await held.read(held.bytes - 30, 100, into);
  assert.equal(end.buffer, into.buffer);
  assert.deepEqual(end, await held.read(held.bytes - 30, 100));
  await held.release();
});
