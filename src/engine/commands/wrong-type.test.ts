import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.run("HSET", "other", "field", "x");
});

const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value";
const notAnInteger = "-ERR value is not an integer or out of range";

/** Invalid commands, each with the error that Redis reports for it first. */
const refused: readonly (readonly [command: string, answer: string])[] = [
  ["GET other", wrongType],
  ["STRLEN other", wrongType],
  ["GETRANGE other 0 -1", wrongType],
  ["GETRANGE other x -1", notAnInteger],
  ["GETDEL other", wrongType],
  ["GETEX other", wrongType],
  ["GETEX other EX 0", wrongType],
  ["GETEX other NONSENSE", "-ERR syntax error"],
  ["GETSET other v", wrongType],
  ["GETREV other", wrongType],
  ["SET other v GET", wrongType],
  ["SET other v NX GET", wrongType],
  ["SET other v GET EX 0", "-ERR invalid expire time in 'set' command"],
  ["SET other v IFEQ x", wrongType],
  ["DELIFEQ other x", wrongType],
  ["DELEX other IFEQ x", "-ERR Key should be of string type if conditions are specified"],
  ["APPEND other v", wrongType],
  ["SETRANGE other 0 v", wrongType],
  ["SETRANGE other 999999999 v", wrongType],
  ["SETRANGE other -1 v", "-ERR offset is out of range"],
  ["INCR other", wrongType],
  ["DECR other", wrongType],
  ["INCRBY other 1", wrongType],
  ["INCRBY other x", notAnInteger],
  ["DECRBY other 1", wrongType],
  ["INCRBYFLOAT other 1", wrongType],
  ["INCRBYFLOAT other x", wrongType],
  ["SETBIT other 0 1", wrongType],
  ["SETBIT other 0 2", "-ERR bit is not an integer or out of range"],
  ["GETBIT other 0", wrongType],
  ["BITCOUNT other NONSENSE", wrongType],
  ["BITPOS other 1 NONSENSE", wrongType],
  ["BITPOS other 2", "-ERR The bit argument must be 1 or 0."],
  ["BITOP AND absent absent other", wrongType],
  ["BITOP NONSENSE absent other", "-ERR syntax error"],
  ["BITFIELD other GET u8 0", wrongType],
  ["BITFIELD other SET u8 0 1", wrongType],
  ["BITFIELD_RO other SET u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand"],
  ["PFADD other a", wrongType],
  ["PFCOUNT other", wrongType],
  ["PFCOUNT absent other", wrongType],
  ["PFMERGE absent other", wrongType],
  ["PFDEBUG ENCODING other", wrongType],
  ["LCS other absent NONSENSE", "-ERR The specified keys must contain string values"],
  ["LCS absent other", "-ERR The specified keys must contain string values"],
];

for (const [command, answer] of refused) {
  test(`${command} rejects a key that is not a string`, () => {
    const before = c.engine.revision;
    assert.equal(c.run(...command.split(" ")), answer);
    assert.equal(c.engine.revision, before);
  });
}

test("MGET returns null for a key that is not a string", () => {
  c.run("SET", "a", "1");
  assert.equal(c.run("MGET", "a", "other", "a"), '["1", nil, "1"]');
});

test("SETNX, MSETNX and SET with NX detect an existing key of any type", () => {
  assert.equal(c.run("SETNX", "other", "v"), "0");
  assert.equal(c.run("MSETNX", "a", "1", "other", "2"), "0");
  assert.equal(c.run("SET", "other", "v", "NX"), "nil");
});

for (const command of ["SET other v", "SET other v XX", "SETEX other 9 v", "MSET other v"]) {
  test(`${command} replaces a value of any type`, () => {
    assert.equal(c.run(...command.split(" ")), "OK");
    assert.equal(c.run("GET", "other"), '"v"');
  });
}
