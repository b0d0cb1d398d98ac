import assert from "node:assert/strict";
import { test } from "node:test";
import { crashKinds } from "../../../sim/disk/crash.ts";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { fixedRandom } from "../../../test/support/log/harness.ts";
import type { Inode } from "../../platform/disk/disk.ts";
import { type Identity, openIdentity, readIdentity, saveIdentity } from "./identity.ts";
import { replaceSmallFile } from "./small-file.ts";

async function emptyDisk(): Promise<SimDisk> {
  const disk = new SimDisk();
  await disk.makeDirectory("/data");
  return disk;
}

test("the first start creates an identity, and each start is counted", async () => {
  const disk = await emptyDisk();
  assert.equal(await readIdentity(disk, "/data"), undefined);
  const first = await openIdentity(disk, "/data", "n1", fixedRandom());
  assert.match(first.clusterId, /^[0-9a-f]{32}$/);
  assert.match(first.incarnation, /^[0-9a-f]{16}$/);
  assert.deepEqual([first.nodeId, first.boot], ["n1", 1]);
  const second = await openIdentity(disk, "/data", "n1", fixedRandom(2));
  assert.deepEqual(second, { ...first, boot: 2 });
  assert.deepEqual(await readIdentity(disk.crash("all-lost"), "/data"), second);
});

test("a copy is recognized by its creation time, or else by its inode number", async () => {
  let inode: Inode = { number: "1", createdNs: "100" };
  const disk = Object.assign(await emptyDisk(), { inodeOf: async () => inode });
  let seed = 0;
  async function copyIdAt(next: Inode): Promise<string | undefined> {
    inode = next;
    return (await openIdentity(disk, "/data", "n1", fixedRandom(++seed))).copyId;
  }
  assert.equal(await copyIdAt(inode), undefined);
  assert.equal(await copyIdAt({ number: "2", createdNs: "100" }), undefined);
  const copyId = await copyIdAt({ number: "2", createdNs: "200" });
  assert.notEqual(copyId, undefined);
  assert.equal(await copyIdAt({ number: "2" }), copyId);
  assert.notEqual(await copyIdAt({ number: "3" }), copyId);
});

test("a complete identity can be written directly", async () => {
  const disk = await emptyDisk();
  const identity: Identity = {
    clusterId: "0f".repeat(16),
    nodeId: "n3",
    incarnation: "a1".repeat(8),
    boot: 4,
    hashKey: [1, -2],
  };
  await saveIdentity(disk, "/data", identity);
  assert.deepEqual(await openIdentity(disk, "/data", "n3", fixedRandom()), { ...identity, boot: 5 });
});

test("another node's directory is rejected and left unchanged", async () => {
  const disk = await emptyDisk();
  await openIdentity(disk, "/data", "n1", fixedRandom());
  const files = disk.snapshotFiles();
  await assert.rejects(
    openIdentity(disk, "/data", "n2", fixedRandom()),
    /^KvorumError: \/data belongs to node n1, not to n2: start with --id n1, or with another --data$/,
  );
  assert.deepEqual(disk.snapshotFiles(), files);
});

test("an invalid identity is rejected", async () => {
  const good = { format: 1, clusterId: "0f".repeat(16), nodeId: "n1", incarnation: "a1".repeat(8), boot: 4 };
  for (const wrong of [
    { clusterId: "0F".repeat(16) },
    { nodeId: "" },
    { incarnation: "a1" },
    { boot: 1.5 },
  ]) {
    const disk = await emptyDisk();
    await replaceSmallFile(disk, "/data", "identity.json", { ...good, ...wrong });
    await assert.rejects(openIdentity(disk, "/data", "n1", fixedRandom()), /has invalid contents/);
  }
});

test("after any crash, no boot number is reused and the identity stays the same", async () => {
  const disk = await emptyDisk();
  const known = await openIdentity(disk, "/data", "n1", fixedRandom());
  const crashes: SimDisk[] = [];
  disk.onCall = () => {
    for (const kind of crashKinds) crashes.push(disk.afterCrash(kind));
  };
  const second = await openIdentity(disk, "/data", "n1", fixedRandom());
  assert.equal(second.boot, 2);
  for (const crashed of crashes) {
    const next = await openIdentity(crashed, "/data", "n1", fixedRandom(9));
    assert.ok(next.boot > known.boot);
    assert.deepEqual({ ...next, boot: 0 }, { ...known, boot: 0 });
  }
  const third = await openIdentity(disk.crash("all-lost"), "/data", "n1", fixedRandom(9));
  assert.equal(third.boot, 3);
});

test("an unbound node is bound once, permanently", async () => {
  const disk = await emptyDisk();
  const before = await openIdentity(disk, "/data", "n1", fixedRandom(), "unbound");
  assert.equal(before.isUnbound, true);
  const again = await openIdentity(disk, "/data", "n1", fixedRandom(2), "unbound");
  assert.deepEqual(again, { ...before, boot: 2 }, "its incarnation is what others may have heard of");
  const { isUnbound, ...alone } = await openIdentity(disk, "/data", "n1", fixedRandom(3));
  assert.equal(isUnbound, undefined, "without a cluster to come it is one by itself");
  assert.deepEqual(await openIdentity(disk, "/data", "n1", fixedRandom(4), "unbound"), { ...alone, boot: 4 });
});
