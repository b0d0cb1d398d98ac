import assert from "node:assert/strict";
import { test } from "node:test";
import { type Ownership, unsplit } from "../../engine/state/shard/ownership.ts";
import type { SnapshotMeta } from "../snapshots/snapshot-file.ts";
import { type Backup, newestSet, restoredRows, setProblem } from "./shard-set.ts";

function backup(file: string, revision: number, own: Partial<Ownership>, clusterId = "a"): Backup {
  const sharding = { ownership: { ...unsplit, ...own }, locations: [] };
  return {
    file,
    meta: { clusterId, revision, index: 0, createdWallMs: 0, sharding } as unknown as SnapshotMeta,
  };
}

const whole = backup("whole", 1, {});
const low = backup("low", 2, { last: 99 });
const high = backup("high", 2, { shard: 1, first: 100 });
const middle = backup("middle", 3, { shard: 1, first: 100, last: 199 });
const top = backup("top", 3, { shard: 2, first: 200 });
const tentative = backup("tentative", 3, { shard: 2, first: 200, parent: 1 });

test("a set must contain each slot of one cluster once", () => {
  assert.equal(setProblem([top, low, middle]), "");
  assert.equal(setProblem([low, top]), "no file contains the slots 100-199");
  assert.equal(setProblem([low, middle]), "no file contains the slots 200-16383");
  assert.equal(setProblem([low, high, top]), "high and top both contain slot 200");
  assert.match(setProblem([low, middle, tentative]), /^tentative was taken before shard 2/);
  assert.match(setProblem([low, backup("other", 2, { first: 100 }, "b")]), /from different clusters$/);
});

test("the newest set falls back to a parent's backup from before the split", () => {
  const newest = (...backups: Backup[]): string | undefined =>
    newestSet(backups)
      ?.map(({ file }) => file)
      .join();
  assert.equal(newest(whole, low, high, middle, top), "low,middle,top");
  assert.equal(newest(whole, low, high, middle, tentative), "low,high");
  assert.equal(newest(whole, low, middle), "whole");
  assert.equal(newest(low, top), undefined);
});

test("a restored shard forgets addresses, a pending split, and shards that are not in the set", () => {
  const members = [{ id: "n1", isVoter: true, client: "old:1", peer: "old:2" }];
  const locations = [0, 1, 2].map((shard) => ({ shard, first: 100 * shard, ticket: shard, members }));
  const ownership = { ...unsplit, last: 99, split: { ticket: 3, shard: 3, first: 50 } };
  assert.deepEqual(restoredRows({ ownership, locations }, [low, high]), {
    ownership: { ...ownership, split: undefined },
    locations: locations.slice(0, 2).map((location) => ({ ...location, members: [] })),
  });
});

test("a set never contains a shard together with the record of its merge", () => {
  const merged = { 2: 1 };
  const informed = backup("informed", 5, { last: 99, merged });
  const emptied = backup("emptied", 5, { shard: 2, first: 200, last: 199, merged });
  const grown = backup("grown", 6, { shard: 1, first: 100, merged });
  assert.match(setProblem([informed, middle, top]), /^top is of shard 2, which was merged/);
  assert.deepEqual(newestSet([low, informed, middle, top, emptied]), [low, middle, top]);
  assert.deepEqual(newestSet([low, informed, middle, top, emptied, grown]), [informed, grown]);
});

test("the restored target of a merge deletes the keys that it has imported", () => {
  const importing = { ticket: 2, shard: 1, last: 16_383, next: 5, keys: 9, status: "ready" } as const;
  const { ownership } = restoredRows({ ownership: { ...unsplit, last: 99, importing }, locations: [] }, [
    low,
    high,
  ]);
  assert.deepEqual([ownership.importing, ownership.sweepAt], [undefined, 0]);
});
