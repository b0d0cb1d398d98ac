import assert from "node:assert/strict";
import { test } from "node:test";
import type { EngineClient } from "../../../test/support/engine/harness.ts";
import { decoded, encoded, etcdEngine, etcdTxn } from "../../../test/support/etcd/engine-calls.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { datasetDigest } from "../snapshot/redis-digest.ts";
import { engineVersionMax, introducedIn } from "../version.ts";

const keys = ["leased", "small", "large"];
const lease = 7n;
const grant = ["ETCD", "LEASEGRANT", encoded("LeaseGrantRequest", { ID: lease, TTL: 1n })] as const;

/** Returns a store in which a lease and all fields of two hashes have expired, and nothing is removed yet. */
function withBacklog(version: number = engineVersionMax): EngineClient {
  const client = etcdEngine(version);
  client.run(...grant);
  // From its second version on, a record can be overwritten in place.
  for (const _ of [1, 2]) client.run("LEASE", "SET", String(lease), "leased", 5);
  client.run("LOCK", "TRY", "lock", String(lease));
  client.run("HSETEX", "small", "PX", 1_000, "FIELDS", 1, "f0", 5);
  client.run("HSETEX", "large", "PX", 1_000, "FIELDS", 2, "f0", 5, "f1", "v".repeat(20_000));
  client.run("SET", "other", 1);
  client.now += 1_000;
  client.engine.advance(client.now, 0);
  return client;
}

function removeExpired(client: EngineClient): EngineClient {
  while (client.engine.advance(client.now, 1_000) > 0);
  return client;
}

test("a write has the same result before and after the removal of an expired lease or hash", () => {
  const writes = `SET @ 6; SET @ 6 NX; SET @ 6 XX GET; SET @ 6 KEEPTTL; MSETNX @ 6; APPEND @ 6; INCR @; SETRANGE @ 2 x
    SETBIT @ 9 1; GETDEL @; DEL @; EXPIRE @ 9; PERSIST @; RENAME @ new; RENAME other @; RENAMENX other @; COPY @ new
    COPY other @; MOVE @ 1; HSET @ f0 6; HSETNX @ f0 6; HINCRBY @ f0 1; HDEL @ f0; HPERSIST @ FIELDS 1 f0; RPUSH @ 6
    SADD @ 6; ZADD @ 6 m; XADD @ 1 f 6; PFADD @ 6; JSON.SET @ $ 6; SUNIONSTORE @ absent; BITOP NOT @ other`;
  for (const line of writes.split(/[;\n] */))
    for (const key of keys) {
      const [early, late] = [withBacklog(), removeExpired(withBacklog())].map((client) => [
        client.run(...line.replace("@", key).split(" ")),
        client.transaction(["IF", key, "VERSION", "=", 1]),
        datasetDigest(removeExpired(client).engine),
      ]);
      assert.deepEqual(early, late, `${line} with ${key}`);
    }
});

test("DEBUG DIGEST omits a database in which everything has expired", () => {
  const client = withBacklog();
  client.run("DEL", "other");
  assert.match(datasetDigest(client.engine), /^0+$/);
  client.run("MSET", "a", 1, "b", 2);
  client.db = 3;
  client.run("SET", "a", 1);
  assert.equal(
    datasetDigest(client.engine),
    "a4837cf11149553f2c3bdd3e6ec1feb0f4bba7b7",
    "the digest of Redis",
  );
});

test("a write reports the expiry of the key that it replaces", () => {
  const client = withBacklog();
  const events: string[] = [];
  client.engine.changes.listen((changes) =>
    events.push(...changes.map(({ key, event }) => `${event} ${key}`)),
  );
  client.run("SET", "leased", 6);
  removeExpired(client);
  assert.deepEqual(events.slice(0, 2), ["expired leased", "set leased"]);
  assert.deepEqual(
    events.filter((event) => event.endsWith("small")),
    ["hexpired small", "del small"],
  );
});

test("log entries see an expired lease or hash before its removal only under earlier engine versions", () => {
  const all = { key: Buffer.from("a"), range_end: Buffer.from("z") };
  const seenIn = (version: number): unknown[] => {
    const client = withBacklog(version);
    const { succeeded, responses } = etcdTxn(client, {
      compare: [{ key: Buffer.from("leased"), target: 0, version: 0n }],
      success: [{ request_range: { ...all, count_only: true } }],
    });
    const newLease = client.run("LEASE", "GRANT", 1_000);
    const isLocked = client.run("LOCK", "TRY", "lock", newLease) === "nil";
    return [
      succeeded,
      responses[0]?.response_range?.count,
      isLocked,
      ...client.transaction(["EXISTS", ...keys]),
    ];
  };
  assert.deepEqual(seenIn(introducedIn.immediateExpiry - 1), [false, undefined, true, "3"]);
  assert.deepEqual(seenIn(introducedIn.immediateExpiry), [true, 1n, false, "0"]);
});

test("a new lease does not revive the keys of an expired one with its ID", () => {
  const client = withBacklog();
  assert.match(client.run(...grant), /lease already exists/);
  assert.doesNotMatch(removeExpired(client).run(...grant), /^-/);
  assert.equal(client.run("EXISTS", "leased"), "0");
});

test("LEASE LIST examines the expired keys or the keys of its leases, whichever are fewer", (t) => {
  for (const [leased, others] of [
    [2, 500],
    [500, 2],
  ] as const) {
    const client = etcdEngine(engineVersionMax);
    const id = client.run("LEASE", "GRANT", 60_000);
    for (let i = 0; i < leased; i++) client.run("LEASE", "SET", id, `leased${i}`, 1);
    for (let i = 0; i < others; i++) client.run("SET", `other${i}`, 1, "PX", 10);
    client.run("PEXPIRE", "leased0", 10);
    client.now += 10;
    const keyspace = client.engine.keyspaces[0]!;
    const lookups = [t.mock.method(keyspace, "isLive"), t.mock.method(client.engine.leases, "ownerOf")];
    const reply = client.run("LEASE", "LIST");
    assert.ok(lookups.every(({ mock }) => mock.callCount() < 20));
    assert.equal(reply, removeExpired(client).run("LEASE", "LIST"));
  }
});

for (const others of [0, 20])
  test(`the commands that list leases and their keys omit expired ones, with ${others} other expired keys`, () => {
    const client = etcdEngine(engineVersionMax);
    const ids = [60_000, 60_000, 10].map((ttlMs) => client.run("LEASE", "GRANT", ttlMs));
    for (const key of "abcdef") client.run("LEASE", "SET", ids[0]!, key, 1);
    for (const key of "gh") client.run("LEASE", "SET", ids[1]!, key, 1);
    client.run("LEASE", "SET", ids[2]!, "i", 1);
    for (const key of "ach") client.run("PEXPIRE", key, 10);
    for (let i = 0; i < others; i++) client.run("SET", i, 1, "PX", 10);
    client.run("MOVE", "h", 1);
    client.now += 10;
    const read = () => {
      const timeToLive = encoded("LeaseTimeToLiveRequest", { ID: BigInt(ids[0]!), keys: true });
      const etcd = (name: string, request: Buffer) => client.reply("ETCD", name, request) as Buffer;
      const [, page] = client.reply("LEASE", "LIST") as [null, unknown[][]];
      return [
        page.map((fields) => `${fields[7]} keys: ${fields[9]}`),
        client.run("LEASE", "KEYS", ids[0]!),
        decoded("LeaseTimeToLiveResponse", etcd("LEASETIMETOLIVE", timeToLive)).keys.join(),
        decoded("LeaseLeasesResponse", etcd("LEASES", Buffer.alloc(0))).leases.map(({ ID }) => `${ID}`),
      ];
    };
    const expected = [
      ["4 keys: 0,b,0,d,0,e", "1 keys: 0,g"],
      '["b", "d", "e", "f"]',
      "b,d,e,f",
      ids.slice(0, 2),
    ];
    assert.deepEqual(read(), expected);
    removeExpired(client);
    assert.deepEqual(read(), expected);
  });

test("counts omit the keys of expired leases in their own database, however many there are", () => {
  for (const expiredPerTick of [1, 2, 3, 4, 5, 6, 7, 8, 9, 100]) {
    using _limits = lowerLimits({ expiredPerTick });
    const client = etcdEngine(engineVersionMax);
    for (const [i, ttlMs] of [9, 10, 11].entries()) {
      const id = client.run("LEASE", "GRANT", ttlMs);
      for (const key of "ab") client.run("LEASE", "SET", id, key + i, 1);
      client.run("MOVE", `b${i}`, 1);
    }
    client.run("SET", "b0", 1);
    client.run("SET", "a", 1, "PX", 10);
    client.now += 10;
    const counts = [0, 1].flatMap((db) => {
      client.db = db;
      return [
        client.run("DBSIZE"),
        ...["a", "b"].map((prefix) => client.run("RANGE", "PREFIX", prefix, "COUNT")),
      ];
    });
    assert.deepEqual(counts, ["2", "1", "1", "1", "0", "1"], `limit ${expiredPerTick}`);
  }
});

test("the search for the keys of expired leases examines at most its limit of leases and keys", () => {
  const client = etcdEngine(engineVersionMax);
  for (const ttlMs of [1, 2, 3]) {
    const id = client.run("LEASE", "GRANT", ttlMs);
    for (const key of "ab") client.run("LEASE", "SET", id, key + ttlMs, 1);
  }
  const search = (db: number, afterMs: number, limit: number): string => {
    const keys: string[] = [];
    const examined = client.engine.leases.forEachDueKey(db, client.now + afterMs, limit, (key) =>
      keys.push(String(key.copy())),
    );
    return [examined, ...keys].join(" ");
  };
  assert.deepEqual(
    [search(0, 0, 9), search(0, 1, 9), search(0, 2, 9), search(0, 2, 5), search(0, 3, 2), search(1, 3, 9)],
    ["0", "3 a1 b1", "6 a1 b1 a2 b2", "5 a1 b1 a2", "2", "0"],
  );
});
