import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { startSnapshot } from "../../../../test/support/engine/snapshot-chunks.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { limitsOf } from "../../replicated-limits.ts";

let c: EngineClient;
const typeError = "-WRONGTYPE Operation against a key holding the wrong kind of value";

beforeEach(() => {
  c = new EngineClient();
});

/** Runs commands written as shell lines, and compares each reply. */
function says(...lines: readonly (readonly [command: string, reply: string])[]): void {
  for (const [command, reply] of lines) assert.equal(c.run(...command.split(" ")), reply, command);
}

/** The strings in an array or set reply. */
function textsOf(...words: readonly (string | number)[]): string[] {
  return (c.reply(...words) as Buffer[]).map(String);
}

function members(prefix: string, count: number, step = 1): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i * step}`);
}

test("members are added, found and removed", () => {
  says(
    ["SADD s b a b c", "3"],
    ["SADD s a", "0"],
    ["SMEMBERS s", '["b", "a", "c"]'],
    ["SCARD s", "3"],
    ["SISMEMBER s a", "1"],
    ["SMISMEMBER s a x c", "[1, 0, 1]"],
    ["SREM s a x b", "2"],
    ["SREM s c d", "1"],
    ["EXISTS s", "0"],
    ["SMEMBERS s", "[]"],
    ["SMISMEMBER s a", "[0]"],
  );
});

test("integers are ordered by value until a non-integer member is added", () => {
  says(
    ["SADD s 10 9 -5 -10 9223372036854775807 0 9", "6"],
    ["SMEMBERS s", '["-10", "-5", "0", "9", "10", "9223372036854775807"]'],
    ["SISMEMBER s 09", "0"],
    ["SISMEMBER s x", "0"],
    ["OBJECT ENCODING s", '"intset"'],
    ["SADD s 01 3", "2"],
    ["SMEMBERS s", '["-10", "-5", "0", "9", "10", "9223372036854775807", "01", "3"]'],
    ["OBJECT ENCODING s", '"listpack"'],
  );
  c.run("SADD", "many", ...members("m", 129));
  assert.equal(c.run("OBJECT", "ENCODING", "many"), '"hashtable"');
  c.run("SADD", "numbers", ...members("", 512));
  assert.equal(c.run("OBJECT", "ENCODING", "numbers"), '"intset"');
  assert.deepEqual(textsOf("SMEMBERS", "numbers").sort(), members("", 512).sort());
});

for (const [name, write] of Object.entries({
  "adds members": (key: string) => c.run("SADD", key, ...members("m", 600)),
  "adds nothing": (key: string) => c.run("SADD", key, ...members("", 600, 0)),
  "precedes a deletion": (key: string) => c.transaction(["SADD", key, ...members("", 600, 0)], ["DEL", key]),
  "follows another write": (key: string) =>
    c.transaction(["SADD", key, 1], ["SADD", key, ...members("m", 600)]),
  "is rolled back": (key: string) =>
    c.transaction(["SADD", key, ...members("m", 600)], ["EVAL", "while true do end", 0]),
}))
  test(`a running snapshot keeps the encoding of a set if a long SADD ${name}`, () => {
    const sets = { intset: [0], listpack: [0, "a"], tree: [0, ...members("m".repeat(60), 100)] };
    for (let passed = 0; passed < 3; passed++) {
      c = new EngineClient();
      c.run("KVORUM", "SCRIPTTIME", 20);
      for (const [key, initial] of Object.entries(sets)) c.run("SADD", key, ...initial);
      const advance = startSnapshot(c.engine, (copy) =>
        assert.deepEqual(
          Object.keys(sets).map((key) => copy.run("OBJECT", "ENCODING", key)),
          ['"intset"', '"listpack"', '"listpack"'],
        ),
      );
      assert.ok(advance(passed));
      for (const key of Object.keys(sets)) write(key);
      while (advance(100));
    }
  });

test("SMOVE moves a member if it exists", () => {
  says(
    ["SADD s a b", "2"],
    ["SADD t b", "1"],
    ["SMOVE s t x", "0"],
    ["SMOVE s s a", "1"],
    ["SMOVE s t b", "1"],
    ["SMOVE s t a", "1"],
    ["EXISTS s", "0"],
    ["SMEMBERS t", '["b", "a"]'],
    ["SET v 1", "OK"],
    ["SMOVE s v a", "0"],
    ["SMOVE t v a", typeError],
  );
});

test("several sets are combined into one", () => {
  says(
    ["SADD a 1 2 3 4", "4"],
    ["SADD b 2 3 5", "3"],
    ["SADD c 3 x", "2"],
    ["SINTER a b", '["2", "3"]'],
    ["SINTER a b c", '["3"]'],
    ["SINTER a absent", "[]"],
    ["SUNION a b", '["1", "2", "3", "4", "5"]'],
    ["SUNION absent", "[]"],
    ["SDIFF a b", '["1", "4"]'],
    ["SDIFF a a", "[]"],
    ["SDIFF absent a", "[]"],
    ["SINTERCARD 2 a b", "2"],
    ["SINTERCARD 2 a b LIMIT 1", "1"],
    ["SINTERCARD 2 a b LIMIT 0", "2"],
    ["SINTERCARD 2 a b LIMIT -1", "-ERR LIMIT can't be negative"],
    ["SINTERCARD 3 a b", "-ERR Number of keys can't be greater than number of args"],
    ["SINTERCARD 0 a", "-ERR numkeys should be greater than 0"],
    ["SINTERCARD 1 a b", "-ERR syntax error"],
  );
});

test("a stored result overwrites the destination, even if that is a source set", () => {
  says(
    ["SADD a 1 2 3", "3"],
    ["SADD b 2 3 4", "3"],
    ["SET d v EX 100", "OK"],
    ["SINTERSTORE d a b", "2"],
    ["TTL d", "-1"],
    ["SMEMBERS d", '["2", "3"]'],
    ["SUNIONSTORE a a b", "4"],
    ["SDIFFSTORE a a b", "1"],
    ["SMEMBERS a", '["1"]'],
    ["SDIFFSTORE a a a", "0"],
    ["EXISTS a", "0"],
    ["SET v 1", "OK"],
    ["SUNIONSTORE d b v", typeError],
    ["SINTERSTORE v absent b", "0"],
    ["EXISTS v", "0"],
  );
  c.run("SADD", "large", ...members("m", 3000));
  c.run("SADD", "half", ...members("m", 1500, 2));
  assert.equal(c.run("SINTERSTORE", "large", "large", "half"), "1500");
  assert.deepEqual(textsOf("SMEMBERS", "large").sort(), members("m", 1500, 2).sort());
  assert.equal(c.run("SCARD", "half"), "1500");
});

test("operations on sets of any size match JavaScript sets", () => {
  const sizes = [3, 70, 900, 5000];
  const sets = sizes.map((size, i) => new Set(members("m", size, i + 1)));
  const keys = sizes.map((size, i) => {
    const key = `s${size}`;
    c.run("SADD", key, ...sets[i]!);
    return key;
  });
  for (const [i, one] of sets.entries())
    for (const [j, other] of sets.entries()) {
      const [a, b] = [keys[i]!, keys[j]!];
      const common = [...one].filter((member) => other.has(member));
      assert.deepEqual(textsOf("SINTER", a, b).sort(), common.sort(), `SINTER ${a} ${b}`);
      assert.equal(c.run("SINTERCARD", 2, a, b), String(common.length));
      assert.deepEqual(textsOf("SUNION", a, b).sort(), [...new Set([...one, ...other])].sort());
      assert.deepEqual(textsOf("SDIFF", a, b).sort(), [...one].filter((member) => !other.has(member)).sort());
    }
  // Many small sets are collected before the large one is read.
  const many = members("m", 100);
  for (const member of many) c.run("SADD", `one:${member}`, member);
  const left = textsOf("SDIFF", "s5000", ...many.map((member) => `one:${member}`));
  assert.deepEqual(left.sort(), [...sets[3]!].filter((member) => !many.includes(member)).sort());
});

test("SSCAN returns a small set in one call, and never misses a member that stays", () => {
  c.run("SADD", "s", "a", "b", "ab");
  assert.equal(c.run("SSCAN", "s", 0, "MATCH", "a*", "COUNT", 1), '["0", ["a", "ab"]]');
  assert.equal(c.run("SSCAN", "absent", 0, "NONSENSE"), '["0", []]');
  assert.equal(c.run("SSCAN", "s", 0, "TYPE", "string"), "-ERR syntax error");
  assert.equal(c.run("SSCAN", "s", "x"), "-ERR invalid cursor");
  const staying = members("stays:", 1000);
  c.run("SADD", "large", ...staying);
  const found = new Set<string>();
  let cursor = "0";
  let calls = 0;
  do {
    const [next, some] = c.reply("SSCAN", "large", cursor, "COUNT", 20) as [Buffer, Buffer[]];
    for (const member of some) found.add(String(member));
    cursor = String(next);
    c.run("SADD", "large", ...members(`comes:${calls}:`, 30));
    if (calls > 0) c.run("SREM", "large", ...members(`comes:${calls - 1}:`, 30));
  } while (cursor !== "0" && calls++ < 1000);
  assert.equal(cursor, "0");
  assert.ok(calls > 20, `${calls} calls`);
  for (const member of staying) assert.ok(found.has(member), member);
});

test("SPOP removes random members, the same ones on every cluster member", () => {
  const replies = [0, 1].map((reads) => {
    const client = new EngineClient();
    client.run("SADD", "s", ...members("m", 1000));
    // Cluster members serve different reads, which must not affect the random choices of a later write.
    for (let i = 0; i < reads; i++) client.run("SRANDMEMBER", "s");
    return [
      client.run("SPOP", "s"),
      client.run("SPOP", "s", 5),
      ...client.transaction(["SPOP", "s"], ["SPOP", "s", 3]),
    ];
  });
  assert.deepEqual(replies[0], replies[1]);
  c.run("SADD", "s", ...members("m", 300));
  const left = new Set(members("m", 300));
  for (const count of [1, 7, 100, 150, 42]) {
    const popped = textsOf("SPOP", "s", count);
    assert.equal(popped.length, count);
    for (const member of popped) assert.ok(left.delete(member), member);
    assert.equal(c.run("SCARD", "s"), String(left.size));
  }
  assert.equal(c.run("EXISTS", "s"), "0");
  says(
    ["SPOP s", "nil"],
    ["SPOP s 1", "[]"],
    ["SPOP s -1", "-ERR value is out of range, must be positive"],
    ["SPOP s 1 2", "-ERR syntax error"],
  );
});

for (const [name, count] of [
  ["SPOP", 1],
  ["SPOP", 3],
  ["SRANDMEMBER", 3],
  ["SRANDMEMBER", -3],
] as const)
  test(`${name} with ${count} favours no member`, () => {
    const names = members("m", 10);
    const drawn = new Map<string, number>(names.map((member) => [member, 0]));
    const rounds = 3000;
    for (let i = 0; i < rounds; i++) {
      c.run("SADD", "s", ...names);
      for (const member of textsOf(name, "s", count)) drawn.set(member, drawn.get(member)! + 1);
      c.now += i % 3;
    }
    const expected = (rounds * Math.abs(count)) / names.length;
    const off = [...drawn.values()].reduce((sum, times) => sum + (times - expected) ** 2 / expected, 0);
    // Chi-squared with 9 degrees of freedom exceeds 33.7 with probability 1 in 10,000. The draws here are
    // deterministic.
    assert.ok(off < 33.7, `${off}: ${[...drawn.values()].join(" ")}`);
  });

test("SRANDMEMBER returns distinct members, and allows repeats with a negative count", () => {
  c.run("SADD", "s", ...members("m", 500));
  const all = new Set(members("m", 500));
  for (const [count, length] of [
    [1, 1],
    [20, 20],
    [499, 499],
    [600, 500],
    [0, 0],
    [-3, 3],
    [-900, 900],
  ] as const) {
    const drawn = textsOf("SRANDMEMBER", "s", count);
    assert.equal(drawn.length, length);
    assert.ok(drawn.every((member) => all.has(member)));
    if (count > 0) assert.equal(new Set(drawn).size, length);
  }
  says(
    ["SRANDMEMBER absent", "nil"],
    ["SRANDMEMBER absent -5", "[]"],
    ["SRANDMEMBER s 1 2", "-ERR syntax error"],
    [
      "SRANDMEMBER s -9223372036854775808",
      "-ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
    ],
    [
      `SRANDMEMBER s -${limitsOf(1).drawsMax + 1}`,
      `-TOO_LARGE SRANDMEMBER draws ${limitsOf(1).drawsMax} members at a time, use several calls`,
    ],
  );
  assert.equal(c.run("SCARD", "s"), "500");
});

test("a set operation with too many keys is rejected and changes nothing", () => {
  c.run("SADD", "s", "m");
  withLimits({ combinedKeysMax: 2 }, () => {
    for (const start of ["SUNIONSTORE to", "SINTERCARD 3", "ZUNIONSTORE to 3", "ZINTERCARD 3"])
      assert.match(c.run(...`${start} s s s`.split(" ")), /^-TOO_LARGE \w+ may combine 2 keys/);
    says(["EXISTS to", "0"], ["SUNIONSTORE to s s", "1"], ["ZUNIONSTORE to 2 s s", "1"]);
  });
});
