import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../test/support/engine/harness.ts";
import { MissingKeys, type WatchedKey } from "./missing-keys.ts";

function start() {
  const client = newestClient();
  const { engine } = client;
  const counts = { lookups: 0 };
  const hasKey = (db: number, key: Buffer): boolean => {
    counts.lookups++;
    return engine.revisionOf(db, key) !== 0;
  };
  const keys = new MissingKeys({ events: engine.changes, hasKey, shard: engine.shard });
  const watch = (name: string, db: number = 0): WatchedKey => {
    const key = Buffer.from(name);
    const watched = { db, key, revision: engine.revisionOf(db, key) };
    assert.equal(watched.revision, 0);
    keys.add(watched);
    return watched;
  };
  return { client, engine, counts, keys, watch };
}

test("as in Redis, the removal of a key that had expired before WATCH is no change", () => {
  const { client, engine, watch } = start();
  for (const key of ["removed", "replaced"]) client.run("SET", key, 1, "PX", 10);
  client.now += 10;
  engine.advance(client.now, 0);
  const [removed, replaced] = [watch("removed"), watch("replaced")];
  client.run("SET", "replaced", 2);
  engine.advance(client.now + 1, 100);
  assert.equal(engine.keyspaces[0]!.locate(removed.key, 0, removed.key.length), 0);
  assert.equal(removed.revision, 0);
  assert.notEqual(replaced.revision, 0);
});

for (const command of ["COPY a k", "RENAME a k", "SORT l STORE k", "LMOVE l k LEFT LEFT", "HSET k f 1"])
  test(`${command} counts as the creation of a watched key`, () => {
    const { client, watch } = start();
    client.run("SET", "a", 1);
    client.run("RPUSH", "l", 1);
    const watched = watch("k");
    client.run(...command.split(" "));
    assert.notEqual(watched.revision, 0);
  });

test("a snapshot fails the watch, because it may skip the creation and deletion of the key", () => {
  const { engine, watch } = start();
  const watched = watch("k");
  engine.changes.replaced(100);
  assert.notEqual(watched.revision, 0);
});

test("a transaction with many SWAPDB commands looks up each watched key once", () => {
  const { client, counts, watch } = start();
  client.run("SET", "other", 1);
  const watched = watch("k");
  client.transaction(...Array.from({ length: 50 }, () => ["SWAPDB", 0, 1]));
  assert.deepEqual([counts.lookups, watched.revision], [1, 0]);
});

const areFailed = (...watches: WatchedKey[]): boolean[] => watches.map(({ revision }) => revision !== 0);

test("a creation fails all watches of its key and no others, and the last watch removes the listener", () => {
  const { client, engine, keys, watch } = start();
  const watches = [watch("k"), watch("k"), watch("k"), watch("k", 1), watch("j")];
  for (const _ of [1, 2]) keys.delete(watches[0]!);
  client.run("SET", "k", 1);
  assert.deepEqual(areFailed(...watches), [false, true, true, false, false]);
  for (const watched of watches.slice(3)) keys.delete(watched);
  assert.equal(engine.changes.hasListeners, false);
  const later = watch("j");
  client.run("SET", "j", 1);
  assert.deepEqual(areFailed(later), [true]);
});

test("SWAPDB fails the watches of the keys that it creates in either database, and looks up no others", () => {
  const { client, counts, watch } = start();
  client.run("SET", "a", 1);
  client.db = 1;
  client.run("SET", "c", 1);
  const watches = [watch("a", 1), watch("b", 0), watch("c", 0), watch("a", 2)];
  client.run("SWAPDB", 0, 1);
  assert.deepEqual([areFailed(...watches), counts.lookups], [[true, false, true, false], 3]);
});

test("a split fails the watches of the keys that it moves, and other databases stay with slot 0", () => {
  const { engine, watch } = start();
  // The slots of these keys are 3300, 7365 and 15495.
  const watches = [watch("b"), watch("c"), watch("a"), watch("a", 1)];
  engine.shard.update({ split: { ticket: 1, shard: 1, first: 8_192 } });
  assert.deepEqual(areFailed(...watches), [false, false, true, false]);
  engine.shard.update({ split: undefined, last: 8_191 });
  engine.shard.update({ split: { ticket: 2, shard: 2, first: 4_096 } });
  assert.deepEqual(areFailed(...watches), [false, true, true, false]);
  engine.shard.update({ first: 1 });
  assert.deepEqual(areFailed(...watches), [false, true, true, true]);
});
