import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandFilter } from "./command-filter.ts";

/** A DeleteRangeRequest for the prefix "a/", and a TxnRequest that contains it. */
const deleteRange = "\x0a\x02a/\x12\x02a0";
const transaction = `\x12\x0a\x1a\x08${deleteRange}`;

const cases: readonly (readonly [logged: string, name: string, key: string, isMatch: boolean])[] = [
  ["dEl a b", "Del", "b", true],
  ["SET a del", "del", "", false],
  ["SET a b", "", "b", false],
  ["SET A b", "", "a", false],
  ["MSET a 1 user:1 2", "", "user:*", true],
  ["DEL a[1]", "", "a[1]", true],
  ["FLUSHDB", "", "a", true],
  ["FUNCTION FLUSH", "function flush", "", true],
  ["FUNCTION FLUSH", "function", "", true],
  ["SESSION BATCH 1 2", "", "*", false],
  ["KVORUM WAIT n1 0 SEEN 1 1 SESSION ID 1 2 3 BLPOP a 0", "blpop", "a", true],
  ["KVORUM JOIN id 2 SET a ", "set", "a", true],
  ["KVORUM NOLEASE user EVAL redis.call('DEL',KEYS[1]) 1 a", "del", "a", true],
  ["EVALSHA abc 1 a b", "", "b", false],
  [`ETCD DELETERANGE ${deleteRange}`, "del", "a/b", true],
  [`ETCD DELETERANGE ${deleteRange}`, "", "a0", false],
  [`ETCD DELETERANGE ${deleteRange}`, "", "a", false],
  [`ETCD TXNDELETE ${transaction}`, "del", "a*", true],
  ["ETCD TXN \x12\x7f", "del", "", false],
];

test("commands are found by the name and keys that the client sent", () => {
  for (const [logged, name, key, isMatch] of cases) {
    const filter = new CommandFilter(name === "" ? [] : [name], key === "" ? [] : [key]);
    assert.equal(
      filter.matches(logged.split(" ").map((word) => Buffer.from(word))),
      isMatch,
      `${logged}: ${name} ${key}`,
    );
  }
});

test("a misspelled command is an error instead of an empty result", () => {
  assert.throws(() => new CommandFilter(["flushal"], []), /there is no command "flushal"/);
});
