import assert from "node:assert/strict";
import { test } from "node:test";
import {
  argumentsOf,
  commandOf,
  EngineClient,
  newestClient,
} from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { etcdEngine, etcdPut, etcdTxn } from "../../../../test/support/etcd/engine-calls.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { Span } from "../../storage/trees/item.ts";
import { engineVersionMax, introducedIn } from "../../version.ts";
import { RowKey } from "../tables/row-key.ts";
import { tables as tableIds } from "../tables/tables.ts";
import type { Victims } from "./eviction.ts";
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

/** The keys that `choose` returns, as "database key". */
function namesOf(victims: readonly Victims[]): string[] {
  return victims.flatMap(({ db, keys }) => keys.map((key) => `${db} ${key}`)).sort();
}

test("the coldest keys of all databases are chosen until they free enough, except those in flight", () => {
  const c = newestClient();
  const { eviction } = c.engine;
  eviction.setPolicy("volatile-ttl");
  for (let i = 0; i < 8; i++) {
    c.db = i % 2;
    c.run("SET", `k${i >> 1}`, "v".repeat(1_000), "EX", 100 + i);
  }
  const first = eviction.choose(2_500, 100);
  assert.deepEqual(namesOf(first), ["0 k0", "0 k1", "1 k0"]);
  const [{ bytes }] = eviction.choose(1, 100) as [Victims];
  assert.ok(bytes > 1_000 && bytes < 1_100, `${bytes} bytes`);
  assert.deepEqual(
    first.map((each) => [each.db, each.bytes]),
    [
      [0, 2 * bytes],
      [1, bytes],
    ],
  );
  assert.deepEqual(namesOf(eviction.choose(2_500, 2)), ["0 k0", "1 k0"]);
  const pending = new Set(first.flatMap(({ ids }) => ids));
  const second = eviction.choose(1_000_000, 100, pending);
  assert.deepEqual(namesOf(second), ["0 k2", "0 k3", "1 k1", "1 k2", "1 k3"]);
  for (const id of second.flatMap(({ ids }) => ids)) pending.add(id);
  assert.deepEqual([eviction.choose(1, 100, pending), eviction.isExhausted], [[], false]);
});

test("sampling grows with the number of victims, and ends when it has seen every key", (t) => {
  const c = newestClient();
  const { eviction, keyspaces } = c.engine;
  eviction.setPolicy("allkeys-lru");
  const rated = t.mock.method(eviction.accesses, "coldness").mock;
  const rounds = t.mock.method(keyspaces[0]!.store, "sample").mock;
  c.run("MSET", "a", 1, "b", 1);
  eviction.choose(1_000_000, 100);
  assert.ok(rounds.callCount() < 20, `${rounds.callCount()} rounds`);
  c.run("MSET", ...Array.from({ length: 2_000 }, (_, i) => i >> 1));
  for (const [keys, least] of [
    [1, 32],
    [20, 200],
  ] as const) {
    rated.resetCalls();
    assert.equal(namesOf(eviction.choose(1_000_000, keys)).length, keys);
    assert.ok(rated.callCount() >= least && rated.callCount() < least + 8, `${rated.callCount()} samples`);
  }
});

function addLargeHash(c: EngineClient, key: string): void {
  c.run("HSET", key, ...Array.from({ length: 200 }, (_, i) => (i % 2 === 0 ? i : "v".repeat(2_000))));
}

test("the nodes of deleted collections are freed in batches, in all databases, and not by compaction during a write", () => {
  using _limits = lowerLimits({ nodesFreedPerTick: 4, elementsAtOnce: 10, elementsPerSlice: 10 });
  for (const step of ["collectGarbage", "compact"] as const) {
    const c = newestClient();
    const { eviction, executor } = c.engine;
    for (const db of [0, 3]) {
      c.db = db;
      addLargeHash(c, "h");
    }
    c.run("RPUSH", "list", ...Array(1_000).fill("element".repeat(10)));
    c.transaction(["DEL", "h"], ["SWAPDB", 0, 3], ["DEL", "h"]);
    executor.transaction(new ReplyWriter(), () => assert.equal(eviction.compact(), false));
    const words = ["LREM", "list", 0, "other"];
    const slice = executor.execute(commandOf(words), argumentsOf(words), 0, new ReplyWriter())!;
    assert.deepEqual([slice(), eviction.compact()], [false, false]);
    while (!slice());
    let steps = 0;
    while (eviction[step]()) assert.ok(++steps < 1_000);
    assert.ok(steps > 2 && !eviction.hasGarbage, `${steps} steps`);
  }
});

test("memory that only a snapshot retains is loose, except in the etcd database", () => {
  const retained = [1, 15].map((db) => {
    const c = newestClient();
    const { eviction } = c.engine;
    c.run("ETCD", "DATABASE", 15);
    c.db = db;
    addLargeHash(c, "h");
    const image = new SnapshotImage(c.engine);
    const before = eviction.looseBytes - image.residentBytes;
    c.run("DEL", "h");
    while (eviction.collectGarbage());
    const bytes = eviction.looseBytes - image.residentBytes - before;
    image.close();
    return Math.round(bytes / 200_000);
  });
  assert.deepEqual(retained, [1, 0]);
});

test("old values that a snapshot retains are loose until it ends", () => {
  const c = newestClient();
  const { eviction } = c.engine;
  const write = () =>
    c.run("MSET", ...Array.from({ length: 20 }, (_, i) => (i % 2 ? "v".repeat(30_000) : i)));
  write();
  const before = eviction.looseBytes;
  const image = new SnapshotImage(c.engine);
  write();
  const retained = eviction.looseBytes - before;
  image.close();
  assert.deepEqual(
    [Math.round(retained / 300_000), Math.round((eviction.looseBytes - before) / 300_000)],
    [1, 0],
  );
});

test("when memory is tight, compaction releases the sparse pages of the system tables and of the history", () => {
  const { eviction, history, tables } = etcdEngine(engineVersionMax).engine;
  while (eviction.compact());
  const { removals } = history.of(0);
  const text = new Span().set(Buffer.alloc(4_000), 0, 4_000);
  const keyOf = (i: number): Span => new Span().set(Buffer.from(String(1_000 + i).padEnd(4_000)), 0, 4_000);
  const numbers = Array.from({ length: 400 }, (_, i) => i + 1);
  for (const i of numbers) {
    tables.set(tableIds.heldReplies, new RowKey().number(i), text);
    removals.add(keyOf(i), i, 0);
  }
  for (const i of numbers.filter((each) => each % 8 > 0)) {
    tables.delete(tableIds.heldReplies, new RowKey().number(i));
    removals.delete(keyOf(i), i);
  }
  while (eviction.compact());
  const before = [tables, removals].map(({ residentBytes }) => residentBytes);
  eviction.isTight = true;
  while (eviction.compact());
  for (const [i, { residentBytes }] of [tables, removals].entries())
    assert.ok(residentBytes < before[i]! - 500_000, `${residentBytes} of ${before[i]} bytes`);
});
