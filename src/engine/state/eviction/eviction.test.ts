import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { etcdEngine, etcdPut, etcdTxn } from "../../../../test/support/etcd/engine-calls.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { introducedIn } from "../../version.ts";
import { noEviction, policyNames } from "./policy.ts";

/** Evicts until no evictable key is left. Returns how often keys were chosen. */
function evictAll(c: EngineClient, policy: string): number {
  const { eviction } = c.engine;
  eviction.setPolicy(policy);
  for (let calls = 1; ; calls++) {
    assert.ok(calls < 1_000, "the search ends");
    const victims = eviction.choose(1_000_000, 128);
    if (victims.length === 0 && eviction.isExhausted) return calls;
    for (const { db, keys } of victims) {
      c.db = db;
      c.run("KVORUM", "EVICT", "ALLKEYS", ...keys);
    }
    c.db = 0;
  }
}

const keysOf = (c: EngineClient): string[] => (c.reply("KEYS", "*") as Buffer[]).map(String).sort();

/** A client of an engine that has loaded a snapshot of another one. */
function reloaded({ engine }: EngineClient): EngineClient {
  const copy = loadedCopy(engine);
  assert.equal(stateHash(copy), stateHash(engine));
  return new EngineClient(copy);
}

test("an empty database releases its eviction candidates", () => {
  const c = etcdEngine(introducedIn.markedEtcdKeys);
  const keyspace = c.engine.keyspaces[0]!;
  etcdPut(c, "exempt");
  evictAll(c, "allkeys-lru");
  c.run("SET", "cached", "v");
  assert.equal(keyspace.candidates?.size, 1);
  c.run("DEL", "exempt", "cached");
  keyspace.maintain();
  assert.equal(keyspace.candidates, undefined);
});

for (const policy of policyNames.filter((name) => name !== noEviction))
  test(`${policy} evicts no key of an etcd client, also after Redis commands and a snapshot`, () => {
    const c = etcdEngine(introducedIn.markedEtcdKeys);
    c.run("SET", "taken", "v");
    for (const key of ["append", "expire", "put", "set", "taken"]) etcdPut(c, key);
    etcdTxn(c, { success: [{ request_put: { key: Buffer.from("txn") } }] });
    c.run("APPEND", "append", "x".repeat(500));
    c.run("EXPIRE", "expire", 100);
    c.run("SET", "set", "other", "EX", 100);
    for (let i = 0; i < 300; i++) c.run("SET", `cache:${i}`, "v", "EX", 100);
    for (const each of [reloaded(c), c]) {
      evictAll(each, policy);
      assert.deepEqual(keysOf(each), ["append", "expire", "put", "set", "taken", "txn"]);
    }
  });

test("a key of an etcd client is a string for Redis, and its protection ends with the key", () => {
  const c = etcdEngine(introducedIn.markedEtcdKeys);
  for (const key of ["deleted", "kept"]) etcdPut(c, key, "\x01\x02");
  assert.equal(c.run("TYPE", "kept"), "string");
  assert.match(c.run("HGET", "kept", "f"), /WRONGTYPE/);
  assert.match(c.run("HSET", "kept", "f", "v"), /WRONGTYPE/);
  c.run("COPY", "kept", "copy");
  c.run("DEL", "deleted");
  c.run("SET", "deleted", "v");
  assert.equal(c.run("KVORUM", "EVICT", "ALLKEYS", "kept", "copy", "deleted"), "2");
  assert.deepEqual(keysOf(c), ["kept"]);
});

test("a few evictable keys are found among many protected ones, and new ones without another scan", () => {
  const c = etcdEngine(introducedIn.markedEtcdKeys);
  const protectedKeys = 6_000;
  for (let i = 0; i < protectedKeys; i++) etcdPut(c, `object:${i}`);
  for (let i = 0; i < 300; i++) c.run("SET", `cache:${i}`, "v");
  evictAll(c, "allkeys-lru");
  assert.equal(c.run("DBSIZE"), String(protectedKeys));
  assert.equal(evictAll(c, "allkeys-lru"), 1);
  c.run("LEASE", "SET", c.run("LEASE", "GRANT", 10_000), "lock", "v");
  c.run("SET", "new", "v");
  assert.equal(evictAll(c, "allkeys-lru"), 2);
  assert.equal(c.run("EXISTS", "new", "lock"), "1");
  c.run("SET", "lock", "without a lease");
  assert.equal(evictAll(c, "allkeys-lru"), 2);
  assert.equal(c.run("DBSIZE"), String(protectedKeys));
});

test("keys that an older release may have stored for etcd clients stay, if a member serves etcd", () => {
  const c = etcdEngine(introducedIn.applications);
  etcdPut(c, "old");
  for (const key of ["overwritten", "unknown"]) c.run("SET", key, "v");
  c.run("SET", "volatile", "v", "EX", 100);
  c.run("HSET", "hash", "f", "v");
  c.engine.eviction.servesEtcd = () => true;
  evictAll(c, "allkeys-lru");
  assert.deepEqual(keysOf(c), ["old", "overwritten", "unknown"]);

  c.engine.raiseVersion(introducedIn.markedEtcdKeys);
  for (const key of ["overwritten", "new"]) c.run("SET", key, "v");
  const restarted = reloaded(c);
  restarted.engine.eviction.servesEtcd = () => true;
  evictAll(restarted, "allkeys-lru");
  assert.deepEqual(keysOf(restarted), ["old", "unknown"]);

  restarted.engine.eviction.servesEtcd = () => false;
  evictAll(restarted, "allkeys-lru");
  assert.deepEqual(keysOf(restarted), []);
});
