import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { engineVersionMax } from "../../version.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.engine.raiseVersion(engineVersionMax);
});

test("RANGE returns keys in byte order", () => {
  c.run("MSET", "b", 2, "a", 1, "ab", 12, "c", 3);
  c.run("RPUSH", "aa", "x");
  c.protocol = 3;
  assert.equal(c.run("RANGE", "PREFIX", "a"), '{"a": "1", "aa": "(list)", "ab": "12"}');
  c.protocol = 2;
  assert.equal(c.run("RANGE", "FROM", "aa", "TO", "c", "KEYSONLY"), '["aa", "ab", "b"]');
  assert.equal(c.run("RANGE", "FROM", "ab", "REV", "LIMIT", 2, "KEYSONLY"), '["c", "b"]');
  assert.equal(c.run("RANGE", "PREFIX", "", "COUNT"), "5");
  assert.equal(c.run("RANGE", "PREFIX", "b", "FULL"), '[2, 0, [["b", ["string", "2", 1, 1, 1, 0]]]]');
  assert.equal(c.run("RANGE", "PREFIX", "", "LIMIT", 1, "FULL").slice(0, 6), "[2, 1,");
  assert.match(c.run("RANGE", "PREFIX", "a", "LIMIT", 1, "FULL", "TOTAL"), /^\[2, 1, .*\]\]\], 3\]$/);
  assert.match(c.run("RANGE", "PREFIX", "a", "TOTAL"), /^-ERR TOTAL goes with FULL/);
  assert.match(c.run("RANGE", "a*", "b"), /^-ERR syntax error: RANGE wants PREFIX/);
  assert.match(c.run("RANGE", "PREFIX", "a", "LIMIT", 0), /^-ERR LIMIT must be at least 1/);
});

test("RANGE at an earlier revision", () => {
  c.run("SET", "a", 1);
  assert.match(c.run("RANGE", "PREFIX", "", "AT", 5), /^-ERR revision 5 has not come yet/);
  c.run("ETCD", "KEEP", "");
  const before = c.engine.revision;
  c.run("SET", "a", 2);
  c.run("SET", "b", 1);
  assert.equal(c.run("RANGE", "PREFIX", "", "AT", before), '["a", "1"]');
  assert.equal(c.run("RANGE", "PREFIX", "", "AT", before, "COUNT"), "1");
  c.engine.history.forget(0, before + 1);
  assert.match(c.run("RANGE", "PREFIX", "", "AT", before), /^-COMPACTED revision 2 is forgotten/);
});

test("a key keeps its lease under another name and in another database", () => {
  const lease = c.run("LEASE", "GRANT", 5_000);
  for (const key of ["a", "b"]) c.run("LEASE", "SET", lease, key, "v");
  c.run("RENAME", "a", "renamed");
  c.run("MOVE", "b", 3);
  c.run("SET", "a", "free");
  assert.equal(c.run("LEASE", "KEYS", lease), '["renamed"]');
  c.run("LEASE", "REVOKE", lease);
  assert.deepEqual([c.run("GET", "a"), c.run("EXISTS", "renamed")], ['"free"', "0"]);
  c.db = 3;
  assert.equal(c.run("EXISTS", "b"), "0");
});

test("a lease's keys are deleted when it ends", () => {
  const lease = Number(c.run("LEASE", "GRANT", 5_000));
  const first = Number(c.run("LEASE", "SET", lease, "lock", "me", "NX"));
  assert.equal(c.run("LEASE", "SET", lease, "lock", "you", "NX"), "nil");
  assert.equal(c.run("LEASE", "KEYS", lease), '["lock"]');
  c.now += 4_000;
  assert.equal(c.run("LEASE", "TTL", lease), "1000");
  assert.equal(c.run("LEASE", "RENEW", lease), "5000");
  c.now += 5_000;
  c.engine.advance(c.now, 100);
  assert.equal(c.run("GET", "lock"), "nil");
  assert.equal(c.run("LEASE", "RENEW", lease), "0");
  assert.match(c.run("LEASE", "SET", lease, "lock", "me"), /^-NOLEASE /);
  const next = Number(c.run("LEASE", "GRANT", 5_000));
  const second = Number(c.run("LEASE", "SET", next, "lock", "you", "NX"));
  assert.ok(second > first, "a later owner has a higher token");
  assert.equal(c.run("LEASE", "REVOKE", next), "1");
  assert.equal(c.run("EXISTS", "lock"), "0");
  assert.equal(c.run("LEASE", "REVOKE", next), "0");
});

test("LEASE ID and LEASE LIST describe leases, page by page", () => {
  const ids = Array.from({ length: 101 }, () => c.run("LEASE", "GRANT", 5_000));
  for (const key of ["a", "b", "c", "d"]) c.run("LEASE", "SET", ids[100]!, key, "v");
  c.run("MOVE", "a", 15);
  c.run("SET", "free", "v");
  assert.deepEqual(
    ["b", "free", "a"].map((key) => c.run("LEASE", "ID", key)),
    [ids[100], "nil", "nil"],
  );
  c.now += 1_000;
  const [cursor, page] = JSON.parse(c.run("LEASE", "LIST")) as [string, unknown[][]];
  assert.deepEqual([cursor, page.map(([, id]) => String(id))], [ids[100], ids.slice(0, 100)]);
  assert.equal(
    c.run("LEASE", "LIST", cursor),
    `[nil, [["id", ${cursor}, "ttl", 4000, "granted-ttl", 5000, "key-count", 4, "first-keys", [[0, "b"], [0, "c"], [0, "d"]]]]]`,
  );
  assert.match(c.run("LEASE", "LIST", "x"), /^-ERR value is not an integer/);
  assert.match(c.run("LEASE", "LIST", 1, 2), /^-ERR syntax error/);
});

test("LOCK LIST finds the queue entries among the leased keys of all databases", () => {
  const lease = c.run("LEASE", "GRANT", 5_000);
  for (let i = 0; i < 2_000; i++) c.run("LEASE", "SET", lease, `service/x${i}`, "v");
  c.db = 1;
  const token = c.run("LOCK", "TRY", "jobs/nightly", lease);
  assert.match(c.run("LOCK", "LIST"), /^\[".*jobs\/nightly\/\w+", \[\]\]$/);
  assert.equal(
    c.run("LOCK", "LIST", `\x01jobs/nightly/${Number(lease).toString(16)}`),
    `[nil, [["db", 1, "name", "jobs/nightly", "lease", ${lease}, "token", ${token}]]]`,
  );
});

test("RANGE returns a reply of the maximum size, and refuses a larger one", () => {
  using _limits = lowerLimits({ listingBytesMax: 132 });
  c.run("MSET", "a", "v".repeat(49), "b", "v".repeat(49));
  assert.equal((c.reply("RANGE", "PREFIX", "") as Buffer[]).length, 4);
  c.run("APPEND", "b", "v");
  assert.match(c.run("RANGE", "PREFIX", ""), /^-TOO_LARGE RANGE would answer more than 132 bytes/);
});
