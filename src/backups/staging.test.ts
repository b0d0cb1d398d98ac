import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Prng } from "../../sim/prng.ts";
import { MachineDisk } from "../../test/support/machine-disk.ts";
import { readIdentity } from "../log/directory/identity.ts";
import { systemClock } from "../platform/clock.ts";
import { withDownloads } from "./staging.ts";

function download(disk: SimDisk, restore: () => Promise<void>): Promise<void> {
  const remote = SimDisk.fromFiles(new Map([["/backup", Buffer.from("new")]]));
  const options = { disk, directory: "/data", nodeId: "n1", random: new Prng(1), clock: systemClock };
  return withDownloads(options, remote, ["/backup"], restore);
}

test("a download changes nothing in the directory of a node", async () => {
  const disk = new MachineDisk();
  await disk.addMember(0);
  disk.put("/data/staged-0.kvorum", Buffer.from("old"));
  const before = disk.snapshotFiles();
  await assert.rejects(
    download(disk, async () => {}),
    /is not empty/,
  );
  assert.deepEqual(disk.snapshotFiles(), before);
});

test("a restore deletes only its staged files, also those of an earlier attempt and after a failure", async () => {
  const disk = new MachineDisk();
  await disk.addMember(0, { isRestoring: true });
  for (const name of ["staged-0.kvorum", "staged-5.kvorum", "mine.kvorum"])
    disk.put(`/data/${name}`, Buffer.from("old"));
  const fail = () => Promise.reject(new Error(`cannot restore ${disk.peek("/data/staged-0.kvorum")}`));
  await assert.rejects(download(disk, fail), /cannot restore new/);
  assert.deepEqual([...(await disk.list("/data"))].sort(), ["identity.json", "mine.kvorum", "wal"]);
  assert.equal((await readIdentity(disk, "/data"))!.isRestoring, true);
});
