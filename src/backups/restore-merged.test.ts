import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { clusterId, MachineDisk } from "../../test/support/machine-disk.ts";
import { Engine } from "../engine/engine.ts";
import { introducedIn } from "../engine/version.ts";
import { systemClock as clock } from "../platform/clock.ts";
import { stateFile, writeState } from "../replica/snapshots/state-file.ts";
import { stateMetaOf } from "../replica/snapshots/state-meta.ts";
import { restoreMerged } from "./restore-merged.ts";

/** Returns a disk with the backups of two empty shards in /backups. */
async function diskWithBackups(): Promise<MachineDisk> {
  const disk = new MachineDisk();
  await disk.makeDirectory("/backups");
  for (const shard of [0, 1]) {
    const hashKey = [1, 2] as const;
    const engine = new Engine(hashKey);
    engine.raiseVersion(introducedIn.shardMerges);
    engine.shard.update({ shard, first: 8_192 * shard, last: 8_192 * shard + 8_191, lastTicket: 1 });
    const meta = { ...stateMetaOf(engine), clusterId, hashKey, index: 1, term: 1, createdWallMs: 0 };
    await writeState({ disk, directory: "/backups", clock }, { engine, meta }, `${shard}.kvorum`);
  }
  return disk;
}

function restore(disk: MachineDisk): Promise<unknown> {
  const files = ["/backups/0.kvorum", "/backups/1.kvorum"];
  const node = { directory: "/data", nodeId: "n1", random: new Prng(1) };
  return restoreMerged({ ...node, disk, clock, files, onConflict: assert.fail });
}

test("a merged restore deletes its temporary files, also those of an earlier attempt, and no others", async () => {
  const disk = await diskWithBackups();
  await disk.addMember(0, { isRestoring: true });
  for (const name of [stateFile, `${stateFile}.partial`, "mine.kvorum"])
    disk.put(`/data/${name}`, Buffer.from("old"));
  await restore(disk);
  const backups = [...disk.snapshotFiles().keys()].filter((path) => path.includes(".kvorum"));
  assert.deepEqual(backups.sort(), ["/backups/0.kvorum", "/backups/1.kvorum", "/data/mine.kvorum"]);
  assert.equal(disk.hasLog(0), false);
});

test("a merged restore changes nothing in the directory of a node", async () => {
  const disk = await diskWithBackups();
  await disk.addMember(0);
  const before = disk.snapshotFiles();
  await assert.rejects(restore(disk), /is not empty/);
  assert.deepEqual(disk.snapshotFiles(), before);
});
