import assert from "node:assert/strict";
import { test } from "node:test";
import { backupName, forkIndexOf, writerIdOf } from "../log/snapshots/backup-name.ts";
import type { SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import { SeriesSet } from "./series.ts";

type Written = readonly [writerId: string, index: number, ms: number, incarnation?: string, shard?: number];

function divergenceOf(...backups: Written[]): string | undefined {
  const series = new SeriesSet();
  for (const [writerId, index, ms, incarnation = "a", shard = 0] of backups) {
    const about = JSON.stringify({ incarnation: incarnation.repeat(16), peer: "host:1", client: "host:2" });
    const meta = {
      index,
      configuration: { members: [{ id: "n1", about }] },
      sharding: { ownership: { shard } },
    };
    const file = backupName(writerId, ms, { clusterId: "0".repeat(32), group: shard });
    series.addBackup({ file, meta: meta as unknown as SnapshotMeta });
  }
  return series.divergence();
}

test("series diverge if one continues after another has forked from it", () => {
  assert.equal(divergenceOf(["n1", 5, 1], ["copy-a-5~n1", 9, 2], ["copy-b-9~n1", 12, 3]), undefined);
  assert.ok(divergenceOf(["n1", 6, 1], ["copy-a-5~n1", 50, 2]));
  assert.ok(divergenceOf(["copy-a-5~n1", 6, 1], ["copy-b-5~n1", 50, 2]), "two copies of one original");
  assert.ok(divergenceOf(["n1", 5, 3], ["copy-a-5~n1", 9, 2]), "an idle original");
});

test("other members, and a member that has rejoined with an empty directory, are no copies", () => {
  assert.equal(divergenceOf(["n2", 20, 3], ["copy-a-5~n1", 9, 2]), undefined);
  assert.equal(divergenceOf(["n1", 20, 3, "b"], ["copy-a-5~n1", 9, 2]), undefined);
});

test("with shards, the error lists the series of all shards", () => {
  const text = divergenceOf(["n1", 6, 1], ["copy-a-5~n1", 9, 2], ["copy-b-7~n1.1", 9, 2, "a", 1]);
  assert.match(text!, /one copy for all shards.*copy-b-7~n1\.1-\*/s);
});

test("only a copied directory writes under a name with its fork index", () => {
  assert.equal(writerIdOf("n1", {}), "n1");
  assert.equal(forkIndexOf(writerIdOf("n1", { copyId: "a", forkIndex: 5 })), 5);
});
