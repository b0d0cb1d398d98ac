import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.run("SET", "k", "v");
});

const notAnInteger = "-ERR value is not an integer or out of range";

test("a deadline can be relative or absolute, in seconds or milliseconds", () => {
  for (const [command, time] of [
    ["EXPIRE", 10],
    ["PEXPIRE", 10_000],
    ["EXPIREAT", c.now / 1000 + 10],
    ["PEXPIREAT", c.now + 10_000],
  ] as const) {
    c.run("PERSIST", "k");
    assert.equal(c.run(command, "k", time), "1", command);
    assert.equal(c.run("PTTL", "k"), "10000");
    assert.equal(c.run("TTL", "k"), "10");
    assert.equal(c.run("PEXPIRETIME", "k"), String(c.now + 10_000));
    assert.equal(c.run("EXPIRETIME", "k"), String(c.now / 1000 + 10));
  }
  assert.equal(c.run("GET", "k"), '"v"');
  assert.equal(c.run("EXPIRE", "absent", 10), "0");
});

test("times are rounded to the nearest second", () => {
  c.run("PEXPIRE", "k", 1499);
  assert.equal(c.run("TTL", "k"), "1");
  assert.equal(c.run("EXPIRETIME", "k"), String(c.now / 1000 + 1));
  c.run("PEXPIRE", "k", 1500);
  assert.equal(c.run("TTL", "k"), "2");
  assert.equal(c.run("EXPIRETIME", "k"), String(c.now / 1000 + 2));
  c.run("PEXPIRE", "k", 499);
  assert.equal(c.run("TTL", "k"), "0");
});

test("the TTL is -2 for a missing key and -1 for a key without a deadline", () => {
  for (const command of ["TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"]) {
    assert.equal(c.run(command, "absent"), "-2");
    assert.equal(c.run(command, "k"), "-1");
  }
});

test("PERSIST removes the deadline", () => {
  assert.equal(c.run("PERSIST", "k"), "0");
  assert.equal(c.run("PERSIST", "absent"), "0");
  assert.equal(c.changes("PERSIST", "k"), false);
  c.run("EXPIRE", "k", 10);
  assert.equal(c.run("PERSIST", "k"), "1");
  assert.equal(c.run("TTL", "k"), "-1");
});

test("a deadline that has passed already removes the key", () => {
  const past = ["EXPIRE k 0", "EXPIRE k -1", "PEXPIRE k 0", "EXPIREAT k 0", "PEXPIREAT k -5"];
  past.push("PEXPIRE k -9223372036854775808", "EXPIRE k -9223372036854775", `PEXPIREAT k ${c.now}`);
  for (const command of past) {
    c.run("SET", "k", "v");
    assert.equal(c.run(...command.split(" ")), "1", command);
    assert.equal(c.run("EXISTS", "k"), "0", command);
    assert.equal(c.run(...command.split(" ")), "0", command);
  }
});

test("NX, XX, GT and LT are evaluated against the current deadline", () => {
  assert.equal(c.run("EXPIRE", "k", 10, "XX"), "0");
  assert.equal(c.run("EXPIRE", "k", 10, "GT"), "0");
  assert.equal(c.run("EXPIRE", "k", 10, "nx"), "1");
  assert.equal(c.run("EXPIRE", "k", 20, "NX"), "0");
  assert.equal(c.run("EXPIRE", "k", 10, "GT"), "0");
  assert.equal(c.run("EXPIRE", "k", 10, "LT"), "0");
  assert.equal(c.run("EXPIRE", "k", 20, "gt"), "1");
  assert.equal(c.run("EXPIRE", "k", 15, "Lt", "XX"), "1");
  assert.equal(c.run("TTL", "k"), "15");
  assert.equal(c.run("EXPIRE", "k", 30, "XX", "XX"), "1");
  c.run("PERSIST", "k");
  assert.equal(c.run("EXPIRE", "k", 30, "LT"), "1");
  assert.equal(c.run("EXPIRE", "k", -1, "GT"), "0");
  assert.equal(c.run("EXPIRE", "k", -1, "LT"), "1");
  assert.equal(c.run("EXISTS", "k"), "0");
  assert.equal(c.changes("EXPIRE", "k", 5, "XX"), false);
});

test("conflicting conditions are rejected before any other check", () => {
  const rivals = "-ERR NX and XX, GT or LT options at the same time are not compatible";
  for (const pair of ["NX XX", "GT NX", "NX LT", "LT NX GT"]) {
    assert.equal(c.run("EXPIRE", "k", "a", ...pair.split(" ")), rivals, pair);
  }
  const both = "-ERR GT and LT options at the same time are not compatible";
  assert.equal(c.run("PEXPIREAT", "absent", "a", "GT", "LT"), both);
  assert.equal(c.run("EXPIRE", "k", "a", "foo"), "-ERR Unsupported option foo");
});

test("a non-numeric or too large time is rejected, whether or not the key exists", () => {
  for (const key of ["k", "absent"]) {
    for (const command of ["expire", "pexpire", "expireat", "pexpireat"]) {
      const invalid = `-ERR invalid expire time in '${command}' command`;
      for (const time of ["9007199254740992", "9223372036854775807"]) {
        assert.equal(c.run(command, key, time), invalid, `${command} ${time}`);
      }
      assert.equal(c.run(command, key, "1.5"), notAnInteger);
      assert.equal(c.run(command, key, "-9223372036854775809"), notAnInteger);
    }
    assert.equal(c.run("EXPIRE", key, "-9223372036854776"), "-ERR invalid expire time in 'expire' command");
  }
  assert.equal(c.run("PEXPIREAT", "k", "9007199254740991"), "1");
  assert.equal(c.run("PEXPIRETIME", "k"), "9007199254740991");
});

test("expired keys are removed by the engine in the order of their deadlines", () => {
  for (let i = 0; i < 10; i++) c.run("SET", i, "v", "PX", 100 - i);
  c.now += 100;
  assert.equal(c.engine.advance(c.now - 5, 100), 5);
  assert.equal(c.engine.advance(c.now, 3), 3);
  assert.equal(c.engine.advance(c.now, 100), 2);
  assert.equal(c.engine.keyspaces[0]!.records, 1);
  assert.equal(c.run("GET", "k"), '"v"');
});

/** A client of an engine at the newest version, with wall time ahead of cluster time by the given amount. */
function corrected(wallAheadMs: number): void {
  c.engine.raiseVersion(2);
  assert.ok(c.engine.setWallAhead(wallAheadMs));
}

test("after a wall time correction, absolute deadlines keep their timestamp and relative ones their duration", () => {
  corrected(0);
  const point = c.now + 60_000;
  c.run("SET", "point", "v", "PXAT", point);
  c.run("SET", "span", "v", "PX", 60_000);
  c.engine.advance(c.now, 0);
  assert.ok(c.engine.setWallAhead(50_000));
  assert.deepEqual([c.run("PTTL", "point"), c.run("PEXPIRETIME", "point")], ["10000", String(point)]);
  assert.deepEqual([c.run("PTTL", "span"), c.run("PEXPIRETIME", "span")], ["60000", String(point + 50_000)]);
  c.now += 9_999;
  assert.equal(c.run("MGET", "point", "span"), '["v", "v"]');
  c.now += 1;
  assert.equal(c.run("MGET", "point", "span"), '[nil, "v"]');
  c.now += 50_000;
  assert.equal(c.run("EXISTS", "span"), "0");
});

test("commands that keep or copy a deadline preserve its kind", () => {
  corrected(0);
  const keeping = [
    ["SET", "k", "w", "KEEPTTL"],
    ["APPEND", "k", "more than there was room for".repeat(9)],
    ["SETRANGE", "k", 0, "x"],
    ["COPY", "k", "copy"],
    ["RENAME", "k", "other"],
    ["RENAME", "other", "k"],
    ["COPY", "copy", "k", "DB", 1],
    ["GETEX", "k"],
    ["EXPIRE", "k", 1, "NX"],
  ] as const;
  for (const [option, left] of [
    ["PXAT", "900"],
    ["PX", "1000"],
  ] as const) {
    c.run("SET", "k", "v", option, option === "PX" ? 1000 : c.now + 1000);
    for (const words of keeping) assert.doesNotMatch(c.run(...words), /^-/, words.join(" "));
    c.engine.setWallAhead(100);
    assert.deepEqual([c.run("PTTL", "k"), c.run("PTTL", "copy")], [left, left], option);
    c.db = 1;
    assert.equal(c.run("PTTL", "k"), left, option);
    c.db = 0;
    c.run("FLUSHALL");
    c.engine.setWallAhead(0);
  }
});

test("a new deadline replaces one of the other kind, in either direction", () => {
  corrected(100);
  c.run("SET", "k", "v", "PX", 1000);
  c.run("PEXPIREAT", "k", c.now + 2100);
  assert.equal(c.run("PTTL", "k"), "2000");
  c.engine.setWallAhead(200);
  assert.equal(c.run("PTTL", "k"), "1900");
  c.run("GETEX", "k", "PX", 500);
  c.engine.setWallAhead(300);
  assert.equal(c.run("PTTL", "k"), "500");
  assert.equal(c.engine.keyspaces[0]!.deadlines.size, 1);
  assert.equal(c.run("PERSIST", "k"), "1");
  assert.equal(c.engine.earliestDeadline, Number.POSITIVE_INFINITY);
});

test("GT and LT compare relative and absolute deadlines on a common time base", () => {
  corrected(-3_600_000);
  c.run("SET", "k", "v", "PX", 1000);
  const wallNow = c.now - 3_600_000;
  assert.equal(c.run("PEXPIREAT", "k", wallNow + 1000, "GT"), "0");
  assert.equal(c.run("PEXPIREAT", "k", wallNow + 1000, "LT"), "0");
  assert.equal(c.run("PEXPIREAT", "k", wallNow + 1001, "GT"), "1");
  assert.equal(c.run("PEXPIRE", "k", 1001, "GT"), "0");
  assert.equal(c.run("PEXPIRE", "k", 1000, "LT"), "1");
  assert.equal(c.run("PTTL", "k"), "1000");
});

test("an expired key does not reappear if wall time is set back before it is removed", () => {
  corrected(0);
  for (let i = 0; i < 5; i++) c.run("SET", i, "v", "PXAT", c.now + 1000 + i);
  assert.ok(c.engine.setWallAhead(5000));
  assert.equal(c.run("EXISTS", 0, 1, 2, 3, 4), "0");
  assert.equal(c.engine.advance(c.now, 4), 4);
  assert.equal(c.engine.setWallAhead(0), false, "one is still there");
  assert.equal(c.run("EXISTS", 4), "0");
  assert.equal(c.engine.advance(c.now, 4), 1);
  assert.ok(c.engine.setWallAhead(0));
  assert.equal(c.run("EXISTS", 0, 1, 2, 3, 4), "0");
});

test("in the first engine version, all deadlines use cluster time", () => {
  c.run("SET", "k", "v", "PXAT", c.now + 1000);
  c.engine.raiseVersion(2);
  c.engine.setWallAhead(900);
  assert.equal(c.run("PTTL", "k"), "1000");
});
