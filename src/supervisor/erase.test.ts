import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { filesOfNode } from "../log/directory/identity.ts";
import { resumeErasure } from "./erase.ts";

test("an erasure that continues also syncs the removals of its interrupted attempt", async () => {
  const names = ["erasing", "identity.json", "wal/1.log"];
  const disk = SimDisk.fromFiles(new Map(names.map((name) => [`/data/${name}`, Buffer.alloc(0)])));
  await disk.remove("/data/wal/1.log");
  await resumeErasure(disk, "/data");
  assert.deepEqual(await filesOfNode(disk.crash("all-lost"), "/data"), []);
});
