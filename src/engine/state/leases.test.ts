import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient } from "../../../test/support/engine/harness.ts";
import { engineVersionMax } from "../version.ts";

test("leases expire in order, wherever their rows are in memory", () => {
  const client = new EngineClient();
  const { engine } = client;
  engine.raiseVersion(engineVersionMax);
  const leaseTtlMs = 1_000;
  // Each round has one lease more, so in some of them the first row of a table is the first one of a node of the tree.
  for (let count = 1; count < 60; count++) {
    for (let i = 0; i < count; i++) {
      const lease = client.run("LEASE", "GRANT", leaseTtlMs + i);
      client.run("LEASE", "SET", lease, `key${i}`, "1");
    }
    for (let left = count; left > 0; left--) {
      assert.equal(client.run("DBSIZE"), String(left), `${left} of ${count} leases remain`);
      client.now += left === count ? leaseTtlMs : 1;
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

test("a reload finds the leases of keys with any first byte", () => {
  const client = newestClient();
  const { engine } = client;
  const lease = client.run("LEASE", "GRANT", 1_000);
  const keys = [[], [0], [1, 2], [1, 3], [254], [255], [255, 255]].map((bytes) => Buffer.from(bytes));
  for (const db of [0, 1, 15]) {
    client.db = db;
    for (const key of keys) client.run("LEASE", "SET", lease, key, "1");
  }
  engine.reloadTables();
  for (const db of [0, 1, 15]) {
    assert.equal(engine.leases.countKeysIn(db), keys.length);
    for (const key of keys) assert.notEqual(engine.leases.ownerOf(db, key, 0, key.length), undefined);
  }
});

test("a pause extends only the leases that it would end, and each by a limited total until it is renewed", () => {
  const client = newestClient();
  const [short, long] = [2_000, 60_000].map((ttlMs) => client.run("LEASE", "GRANT", ttlMs));
  const pause = (ms: number): string[] => {
    assert.equal(client.run("KVORUM", "EXTEND", client.now + ms, ms, 9_000), "OK");
    client.now += ms;
    return [short!, long!].map((lease) => client.run("LEASE", "TTL", lease));
  };
  client.now += 500;
  assert.deepEqual(pause(5_000), ["1500", "54500"]);
  assert.deepEqual(pause(5_000), ["500", "49500"]);
  client.run("LEASE", "RENEW", short!);
  assert.deepEqual(pause(9_000), ["2000", "40500"]);
  pause(2_000);
  assert.equal(client.run("LEASE", "RENEW", short!), "0");
});

test("an outage is added to the leases that need it, and their top-ups are limited until they are renewed", () => {
  const client = newestClient();
  const [short, long] = [5_000, 60_000].map((ttlMs) => client.run("LEASE", "GRANT", ttlMs));
  const outage = (ms: number, graceMs: number): string[] => {
    assert.equal(client.run("KVORUM", "EXTEND", client.now + ms, ms, graceMs, "OUTAGE"), "OK");
    client.now += ms;
    return [short!, long!].map((lease) => client.run("LEASE", "TTL", lease));
  };
  client.now += 4_600;
  assert.deepEqual(outage(500, 1_000), ["1000", "54900"]);
  client.now += 900;
  assert.deepEqual(outage(500, 1_000), ["500", "53500"]);
  client.now += 400;
  assert.deepEqual(outage(500, 1_000), ["100", "52600"]);
  client.run("LEASE", "RENEW", short!);
  client.now += 3_000;
  assert.deepEqual(outage(86_400_000, 120_000), ["5000", "60000"]);
});

test("a pause extends the sessions and split arguments that it would end, and revives no expired session", () => {
  const { engine, now } = newestClient();
  const { sessions, longArguments } = engine;
  engine.advance(now, 0);
  const ids = [100, 1_000, 600_000].map((ttlMs) => engine.openSession(ttlMs));
  longArguments.add("argument", 0, 2, 0, Buffer.from("a"));
  engine.advance(now + 100, 0);
  sessions.extend(now + 300_000, 300_000);
  longArguments.extend(now + 300_000, 300_000);
  engine.advance(now + 300_000, 100);
  assert.deepEqual(
    ids.map((id) => sessions.find(id)?.deadline),
    [undefined, now + 301_000, now + 600_000],
  );
  assert.ok(longArguments.add("argument", 0, 2, 1, Buffer.from("b")));
});
