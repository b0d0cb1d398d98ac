import assert from "node:assert/strict";
import { test } from "node:test";
import { backupName } from "../../log/snapshots/backup-name.ts";
import type { History } from "./history.ts";
import { currentHistories, endProblem, warnOfEarlyEnds } from "./latest.ts";
import type { Replayed } from "./replay.ts";

/** An archive of a shard whose log ends at this time. */
function history(shard: number, coveredWallMs: number, fields: object = {}): History {
  const extents = [{ coveredWallMs: 0 }, { coveredWallMs }];
  return { shard, bases: [], extents, gaps: [], damage: new Map(), ...fields } as unknown as History;
}

function replayed(history: History, merged: object = {}): Replayed {
  return { history, engine: { shard: { ownership: { merged } } }, warnings: ["old"] } as unknown as Replayed;
}

test("the current history of a shard is the one with the latest backup or log entry", () => {
  const backedUp = history(1, 5, { bases: [{ wallMs: 0 }, { wallMs: 20 }] });
  const all = [history(0, 30), history(2, 1), backedUp, history(1, 10), history(0, 29), history(2, 0)];
  assert.deepEqual(currentHistories(all), [all[0], backedUp, all[1]]);
});

test("a shard that cannot be replayed is ignored only if it was merged, or has ended before all others", () => {
  const problem = (endMs: number, merged?: object): string => {
    const owners = [replayed(history(0, 10), merged), replayed(history(1, 20))];
    return endProblem([...owners.map((owner) => owner.history), history(2, endMs)], owners, owners);
  };
  assert.deepEqual([problem(9), problem(10, { 2: 1 })], ["", ""]);
  for (const merged of [{}, { 3: 1 }]) assert.match(problem(10, merged), /shard 2 cannot be replayed/);
});

test("an unreadable file is ignored only if its name shows that it is older than the end of the log", () => {
  const problem = (fields: object): string => {
    const owners = [replayed(history(0, 10, fields))];
    return endProblem([], owners, owners);
  };
  const damaged = (file: unknown): string => problem({ damage: new Map([[file, "damaged"]]) });
  for (const file of [`/b/${backupName("n1", 10)}`, "/data/retained/1.wal", {}])
    assert.equal(damaged(file), "");
  for (const file of [`/b/${backupName("n1", 11)}`, "/data/wal/1.wal"])
    assert.match(damaged(file), /may have later writes/);
  assert.equal(problem({ extents: [], gaps: undefined }), "", "a data directory needs no log");
});

test("an archive, unlike a data directory, gets a warning if it ends over five minutes before another", () => {
  const all = [history(0, 999), history(1, 1_000), history(2, 301_000), history(3, 0, { gaps: undefined })];
  const [early, ...others] = warnOfEarlyEnds(all.map((one) => replayed(one))).map((one) => `${one.warnings}`);
  assert.match(early!, /^old,its archive ends at \S+00:00.999Z, but another shard's at \S+05:01.000Z/);
  assert.deepEqual(others, ["old", "old", "old"]);
});
