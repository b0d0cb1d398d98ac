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
  const watch = (name: string): WatchedKey => {
    const key = Buffer.from(name);
    const watched = { db: 0, key, revision: engine.revisionOf(0, key) };
    assert.equal(watched.revision, 0);
    keys.add(watched);
    return watched;
  };
  return { client, engine, counts, watch };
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
