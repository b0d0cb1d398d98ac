import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient } from "../../../test/support/engine/harness.ts";
import { engineVersionMax } from "../version.ts";

test("leases expire in order, wherever their rows are in memory", () => {
  const client = new EngineClient();
  const { engine } = client;
  engine.raiseVersion(engineVersionMax);
  const lifeMs = 1_000;
  // Each round has one lease more, so in some of them the first row of a table is the first one of a node of the tree.
  for (let count = 1; count < 60; count++) {
    for (let i = 0; i < count; i++) {
      const lease = client.run("LEASE", "GRANT", lifeMs + i);
      client.run("LEASE", "SET", lease, `key${i}`, "1");
    }
    for (let left = count; left > 0; left--) {
      assert.equal(client.run("DBSIZE"), String(left), `${left} of ${count} leases go on`);
      client.now += left === count ? lifeMs : 1;
      const { revision } = engine;
      engine.advance(client.now, 100);
      assert.equal(engine.revision, revision + 1);
    }
    assert.equal(engine.tables.count, 0);
  }
});

test("only databases with leased keys look up leases, also after the tables are reloaded", () => {
  const client = newestClient();
  const { engine } = client;
  const withLeases = () => engine.keyspaces.map(({ db }) => db).filter((db) => engine.leases.hasKeysIn(db));
  const lease = client.run("LEASE", "GRANT", 1_000);
  for (const db of [0, 3, 15]) {
    client.db = db;
    for (const key of ["a", "b"]) client.run("LEASE", "SET", lease, key, "1");
  }
  client.run("SWAPDB", 3, 4);
  assert.deepEqual(withLeases(), [0, 4, 15]);
  engine.reloadTables();
  client.run("SET", "a", "2");
  assert.deepEqual(withLeases(), [0, 4, 15]);
  client.run("DEL", "b");
  assert.deepEqual(withLeases(), [0, 4]);
  client.run("LEASE", "REVOKE", lease);
  assert.deepEqual(withLeases(), []);
});
