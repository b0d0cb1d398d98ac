import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { corruptionFile } from "../log/directory/corruption-mark.ts";
import { filesOfNode } from "../log/directory/identity.ts";
import { stateFolders } from "../log/directory/reset-state.ts";
import { eraseNode, resumeErasure } from "./erase.ts";

test("an erasure that continues also syncs the removals of its interrupted attempt", async () => {
  const names = ["erasing", "identity.json", "wal/1.log"];
  const disk = SimDisk.fromFiles(new Map(names.map((name) => [`/data/${name}`, Buffer.alloc(0)])));
  await disk.remove("/data/wal/1.log");
  await resumeErasure(disk, "/data");
  assert.deepEqual(await filesOfNode(disk.crash("all-lost"), "/data"), []);
});

test("an erasure needs the lock, and deletes all or none of the node's files wherever it crashes", async () => {
  const kept = ["/data/machine.json", "/data/shard-1/wal/1"];
  const own = [
    "identity.json",
    "hard-state",
    "peers.json",
    corruptionFile,
    ...stateFolders.map((name) => `${name}/1`),
  ];
  const all = [...kept, ...own.map((name) => `/data/${name}`)].sort();
  const disk = SimDisk.fromFiles(new Map(all.map((path) => [path, Buffer.alloc(1)])));
  const lock = await disk.lock("/data");
  await assert.rejects(eraseNode(disk, "/data"));
  await lock.release();
  const crashes: SimDisk[] = [];
  disk.onCall = () => void crashes.push(disk.afterCrash("all-lost"), disk.fork());
  await eraseNode(disk, "/data");
  const outcomes = new Set<string>();
  for (const crashed of crashes) {
    await resumeErasure(crashed, "/data");
    outcomes.add([...crashed.snapshotFiles().keys()].sort().join());
  }
  assert.deepEqual([...outcomes], [all.join(), kept.join()]);
});
