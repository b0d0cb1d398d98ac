import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { type BootRecord, PeerBoots } from "./peer-boots.ts";
import { replaceSmallFile } from "./small-file.ts";

const first: BootRecord = { id: "n2", incarnation: "a".repeat(16), boot: 3, run: "1".repeat(16) };

test("a peer's start is stored durably before it is accepted", async () => {
  const disk = await diskWithDirectory();
  const boots = await PeerBoots.open(disk, "/data");
  assert.equal(await boots.checkAndRecord(first), undefined);
  const later = await PeerBoots.open(disk.crash("all-lost"), "/data");
  assert.match(
    (await later.checkAndRecord({ ...first, boot: 2 }))!,
    /n2 has been started since from this data directory/,
  );
  assert.equal(await later.checkAndRecord(first), undefined, "the same start, after this node has restarted");
  assert.equal(await later.checkAndRecord({ ...first, boot: 4 }), undefined);
  assert.match((await later.checkAndRecord(first))!, /started since/);
});

test("connections that open at the same time wait for one save", async (t) => {
  const disk = await diskWithDirectory();
  const boots = await PeerBoots.open(disk, "/data");
  const saves = t.mock.method(disk, "rename");
  const starts = [first, { ...first, id: "n3" }].flatMap((start) => Array<BootRecord>(8).fill(start));
  for (const refusal of await Promise.all(starts.map((start) => boots.checkAndRecord(start))))
    assert.equal(refusal, undefined);
  assert.equal(saves.mock.callCount(), 1);
  const later = await PeerBoots.open(disk.crash("all-lost"), "/data");
  for (const start of starts)
    assert.match((await later.checkAndRecord({ ...start, boot: 2 }))!, /started since/);
});

test("two processes with the boot number of one directory are copies", async () => {
  const disk = await diskWithDirectory();
  const boots = await PeerBoots.open(disk, "/data");
  assert.equal(await boots.checkAndRecord(first), undefined);
  assert.equal(await boots.checkAndRecord(first), undefined, "it connects again");
  const copy = { ...first, run: "2".repeat(16) };
  assert.match((await boots.checkAndRecord(copy))!, /a copy of it/);
  const later = await PeerBoots.open(disk.crash("all-lost"), "/data");
  assert.match(
    (await later.checkAndRecord(copy))!,
    /a copy of it/,
    "also by a node that has restarted since",
  );
  assert.equal(await later.checkAndRecord(first), undefined);
});

test("a start that an older release saved without a process name gets that name when it is seen again", async () => {
  const disk = await diskWithDirectory();
  const { run, ...nameless } = first;
  await replaceSmallFile(disk, "/data", "peers.json", { format: 1, members: [nameless] });
  const boots = await PeerBoots.open(disk, "/data");
  assert.equal(await boots.checkAndRecord(first), undefined);
  const later = await PeerBoots.open(disk.crash("all-lost"), "/data");
  assert.match((await later.checkAndRecord({ ...first, run: run.replaceAll("1", "2") }))!, /a copy of it/);
});

test("a different data directory restarts the count, and other members are unaffected", async () => {
  const boots = await PeerBoots.open(await diskWithDirectory(), "/data");
  assert.equal(await boots.checkAndRecord(first), undefined);
  assert.equal(await boots.checkAndRecord({ ...first, id: "n3", boot: 1 }), undefined);
  assert.equal(await boots.checkAndRecord({ ...first, incarnation: "b".repeat(16), boot: 1 }), undefined);
});

test("no start is accepted while the disk fails, nor a second connection of the same start", async () => {
  const disk = await diskWithDirectory();
  const boots = await PeerBoots.open(disk, "/data");
  disk.isReadOnly = true;
  const said = await Promise.all([boots.checkAndRecord(first), boots.checkAndRecord(first)]);
  assert.deepEqual(said, [
    "this node's disk failed: it cannot save the start of its peer",
    "this node's disk failed: it cannot save the start of its peer",
  ]);
  assert.equal(
    await boots.checkAndRecord(first),
    "this node's disk failed: it cannot save the start of its peer",
    "not later either",
  );
  disk.isReadOnly = false;
  assert.equal(await boots.checkAndRecord(first), undefined);
  const later = await PeerBoots.open(disk.crash("all-lost"), "/data");
  assert.match((await later.checkAndRecord({ ...first, boot: 2 }))!, /started since/);
});

async function diskWithDirectory(): Promise<SimDisk> {
  const disk = new SimDisk({ seed: 1 });
  await disk.makeDirectory("/data");
  return disk;
}
