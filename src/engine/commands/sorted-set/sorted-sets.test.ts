import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

test("ZADD adds members and changes scores, as its options allow", () => {
  assert.equal(c.run("ZADD", "z", 1, "a", 2, "b"), "2");
  assert.equal(c.run("ZADD", "z", 5, "a", 3, "c"), "1");
  assert.equal(c.run("ZADD", "z", "CH", 6, "a", 3, "c", 4, "d"), "2");
  assert.equal(c.run("ZADD", "z", "NX", 9, "a", 9, "e"), "1");
  assert.equal(c.run("ZADD", "z", "XX", "CH", 7, "a", 9, "f"), "1");
  assert.equal(c.run("ZADD", "z", "GT", "CH", 1, "a", 3, "b"), "1");
  assert.equal(c.run("ZADD", "z", "LT", "CH", 9, "a", 1, "b", 8, "g"), "2");
  assert.equal(c.run("ZADD", "z", "INCR", 1.5, "a"), '"8.5"');
  assert.equal(c.run("ZADD", "z", "INCR", "NX", 1, "a"), "nil");
  assert.equal(
    c.run("ZRANGE", "z", 0, -1, "WITHSCORES"),
    '["b", "1", "c", "3", "d", "4", "g", "8", "a", "8.5", "e", "9"]',
  );
  assert.equal(c.run("ZADD", "absent", "XX", 1, "a"), "0");
  assert.equal(c.run("EXISTS", "absent"), "0");
});

test("a request with any invalid argument changes nothing", () => {
  assert.equal(c.run("ZADD", "z", 1, "a", "x", "b"), "-ERR value is not a valid float");
  assert.equal(c.run("ZADD", "z", "nan", "a"), "-ERR value is not a valid float");
  c.run("ZADD", "z", "inf", "a");
  assert.equal(c.run("ZINCRBY", "z", "-inf", "a"), "-ERR resulting score is not a number (NaN)");
  assert.equal(c.run("ZRANGE", "z", 0, -1, "WITHSCORES"), '["a", "inf"]');
});

test("setting the same score does not count as a change", () => {
  assert.ok(c.changes("ZADD", "z", 1, "a"));
  assert.ok(!c.changes("ZADD", "z", 1, "a"));
  assert.ok(!c.changes("ZINCRBY", "z", 0, "a"));
  assert.ok(!c.changes("ZREM", "z", "b"));
  assert.ok(c.changes("ZADD", "z", 2, "a"));
});

test("removing the last member deletes the key", () => {
  for (const remove of [
    ["ZREM", "z", "a", "b"],
    ["ZREMRANGEBYRANK", "z", 0, -1],
    ["ZPOPMIN", "z", 5],
    ["ZMPOP", 1, "z", "MAX", "COUNT", 2],
    ["ZRANGESTORE", "z", "absent", 0, -1],
    ["ZINTERSTORE", "z", 2, "z", "absent"],
  ]) {
    c.run("ZADD", "z", 1, "a", 2, "b");
    c.run(...remove);
    assert.equal(c.run("EXISTS", "z"), "0", remove[0] as string);
  }
});

test("scores are formatted as in Redis 7.2", () => {
  c.run("ZADD", "z", 0.1, "a", "1e17", "b", "0x10", "c", "-inf", "d", "123456789.123", "e", "1e300", "f");
  assert.equal(
    c.run("ZMSCORE", "z", "a", "b", "c", "d", "e", "f", "g"),
    '["0.1", "100000000000000000", "16", "-inf", "123456789.123", "1e+300", nil]',
  );
  c.protocol = 3;
  assert.equal(c.run("ZSCORE", "z", "a"), "0.1");
});

test("a large sorted set returns the same ranks, ranges and members as a small one", () => {
  const members = Array.from({ length: 5_000 }, (_, i) => [i % 100, `member:${String(i).padStart(4, "0")}`]);
  c.run("ZADD", "z", ...members.flat());
  members.sort(([a, one], [b, other]) => (a as number) - (b as number) || (one! < other! ? -1 : 1));
  const shown = (part: (string | number)[][]): string =>
    `[${part.map(([, member]) => `"${member}"`).join(", ")}]`;
  assert.equal(c.run("ZCARD", "z"), "5000");
  for (const at of [0, 1, 49, 50, 2_500, 4_999]) {
    const member = members[at]![1]!;
    assert.equal(c.run("ZRANK", "z", member), String(at));
    assert.equal(c.run("ZREVRANK", "z", member, "WITHSCORE"), `[${4_999 - at}, "${members[at]![0]}"]`);
  }
  assert.equal(c.run("ZRANGE", "z", 40, 60), shown(members.slice(40, 61)));
  assert.equal(c.run("ZRANGE", "z", 40, 60, "REV"), shown(members.toReversed().slice(40, 61)));
  const ofSeven = members.filter(([score]) => score === 7);
  assert.equal(c.run("ZCOUNT", "z", 7, "(8"), "50");
  assert.equal(c.run("ZRANGEBYSCORE", "z", 7, 7, "LIMIT", 48, 9), shown(ofSeven.slice(48)));
  assert.equal(
    c.run("ZREVRANGEBYSCORE", "z", "(8", "(6", "LIMIT", 1, 2),
    shown(ofSeven.toReversed().slice(1, 3)),
  );
  assert.equal(c.run("ZREMRANGEBYSCORE", "z", "(10", "inf"), "4450");
  assert.equal(c.run("ZRANGE", "z", 0, -1), shown(members.slice(0, 550)));
});
