import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { stateHash } from "../snapshot/state-hash.ts";

test("the number of databases includes those with keys, and never shrinks", () => {
  const client = newestClient();
  client.db = 5;
  client.run("SET", "a", "1");
  const counts = [2, 64, 16, 257].map((count) => {
    client.run("KVORUM", "CONFIGURE", "n1", count, "");
    return client.engine.settings.databases;
  });
  assert.deepEqual(counts, [6, 64, 64, 64]);
});

test("a snapshot keeps the keys, leases and histories of high databases apart", () => {
  const client = newestClient();
  const used = [0, 15, 16, 32, 128, 255];
  client.run("KVORUM", "CONFIGURE", "n1", 256, "");
  const lease = client.run("LEASE", "GRANT", 1_000);
  for (const db of used) {
    client.db = db;
    if (db === 32) client.run("ETCD", "KEEP", "");
    client.run("LEASE", "SET", lease, Buffer.from([255]), db);
    client.run("SET", "large", "x".repeat(300_000));
    client.run("RPUSH", "tree", ...Array<string>(500).fill("x".repeat(100)));
  }
  const copy = loadedCopy(client.engine);
  const where = (has: (db: number) => boolean): number[] => [...copy.keyspaces.keys()].filter(has);
  assert.equal(stateHash(copy), stateHash(client.engine));
  assert.deepEqual(
    where((db) => copy.leases.countKeysIn(db) === 1),
    used,
  );
  assert.deepEqual(
    where((db) => copy.history.isKept(db)),
    [32],
  );
  copy.advance(copy.now + 1_000, 100);
  assert.deepEqual(
    where((db) => copy.keyspaces[db]!.records === 2),
    used,
  );
});

test("a commit reaches each database that has changed, so that a later undo leaves it alone", () => {
  const elements = Array<string>(500).fill("x".repeat(100));
  for (const command of [
    ["SET", "new", "1"],
    ["INCR", "counter"],
    ["DEL", "counter"],
    ["RPUSH", "tree", ...elements],
    ["HEXPIRE", "hash", "100", "FIELDS", "1", "field"],
  ]) {
    const client = newestClient();
    const { engine } = client;
    client.db = 7;
    client.run("SET", "counter", "1");
    client.run("RPUSH", "tree", ...elements);
    client.run("HSET", "hash", "field", "1");
    const before = stateHash(engine);
    client.run("EVAL", "return redis.call(unpack(ARGV))", 0, ...command);
    const committed = stateHash(engine);
    assert.notEqual(committed, before, command[0]);
    engine.undo();
    assert.equal(stateHash(engine), committed, command[0]);
  }
});

test("a commit keeps an ordered index that the transaction has built without changing a key", () => {
  const client = newestClient();
  const { engine } = client;
  const keyspace = engine.keyspaces[0]!;
  client.run("SET", "key", "1");
  engine.atomically(() => keyspace.orderKeys().build(100));
  engine.undo();
  assert.equal(keyspace.order!.isComplete, true);
});
