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
