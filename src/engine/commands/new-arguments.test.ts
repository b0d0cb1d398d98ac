import assert from "node:assert/strict";
import { test } from "node:test";
import { itemOf } from "../../../test/support/engine/costly-transactions.ts";
import { commandOf, EngineClient, newestClient, type Word } from "../../../test/support/engine/harness.ts";
import { commandOf as commandOfArguments } from "../../protocol/commands/table.ts";
import { finishDump } from "../../rdb/dump.ts";
import { Output } from "../../rdb/output.ts";
import { valueTypes } from "../../rdb/value.ts";
import { encodeArguments } from "../executor/transaction.ts";
import { introducedIn } from "../version.ts";
import { newestWithin } from "./versions.ts";

/** The replies of Redis 8.8 and Valkey 9.1 to DUMP of the string "value", and of Redis to FUNCTION DUMP. */
const ofRedis = Buffer.from("AAV2YWx1ZQ4A860ZR5KZjx8=", "base64");
const ofValkey = Buffer.from("AAV2YWx1ZVAATtwIqV/4/Jo=", "base64");
const noFunctions = Buffer.from("0e002fc0843f5c4cb6ab", "hex");
const wrongVersion = "-ERR DUMP payload version or checksum are wrong";
const syntaxError = "-ERR syntax error";

/** Each command with its reply under engine version 7, which is that of release 0.1.0, and its reply now. */
const cases: readonly (readonly [words: string | readonly Word[], before: string, now: string])[] = [
  ["SET k 2 IFNE 2", syntaxError, "OK"],
  ["SET k 2 PX 100 IFDEQ 65cd25028f98f158", syntaxError, "OK"],
  ["SET k 2 IFDNE 65cd25028f98f158", syntaxError, "nil"],
  ["DELEX k IFDEQ 65cd25028f98f158", "-ERR Invalid condition. Use IFEQ, IFNE or IFREV", "1"],
  ["BITOP DIFF d k absent", syntaxError, "1"],
  ["BITOP ONE d k", syntaxError, "1"],
  ["ZUNION 1 z AGGREGATE COUNT", syntaxError, "[]"],
  ["ZINTERSTORE d 1 z AGGREGATE COUNT", syntaxError, "0"],
  ["XREADGROUP GROUP g c CLAIM 0 STREAMS s >", syntaxError, "nil"],
  [["RESTORE", "copy", 0, ofRedis], wrongVersion, "OK"],
  [["RESTORE", "copy", 0, ofValkey], wrongVersion, "OK"],
  [["FUNCTION", "RESTORE", noFunctions], wrongVersion, "OK"],
];

function neededBy(words: readonly Word[]): number {
  const args = encodeArguments(words.map((word) => Buffer.from(typeof word === "number" ? `${word}` : word)));
  return newestWithin(commandOf(words), args).since;
}

test("new arguments of old commands need engine version 8, and old log entries keep their errors", () => {
  for (const [line, before, now] of cases) {
    const words = typeof line === "string" ? line.split(" ") : line;
    const old = new EngineClient();
    old.engine.raiseVersion(introducedIn.applications);
    const replies = [old, newestClient()].map((client) => {
      client.run("SET", "k", 1);
      client.run("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM");
      return client.run(...words);
    });
    assert.deepEqual([...replies, neededBy(words)], [before, now, introducedIn.redis8Arguments], `${line}`);
  }
});

test("values that look like new options need no new engine version", () => {
  const lines = [
    "SET ifne ifne IFEQ ifne",
    "XREADGROUP GROUP claim claim STREAMS claim >",
    "BITOP OR one diff",
    "HSETEX nx FIELDS 1 nx xx",
    "ZSCAN z 0 MATCH noscores",
    "GEOSEARCH bypolygon FROMMEMBER bypolygon BYRADIUS 1 m",
  ];
  for (const line of lines) assert.ok(neededBy(line.split(" ")) < introducedIn.redis8Arguments, line);
});

/** Returns the replies to a command under the engine version of release 0.2.0, and now. */
function repliesTo(line: string): string[] {
  const old = new EngineClient();
  old.engine.raiseVersion(introducedIn.redis8Arguments);
  return [old, newestClient()].map((client) => {
    client.run("GEOADD", "z", 1, 1, "m");
    return client.run(...line.split(" "));
  });
}

test("options of Valkey need engine version 9", () => {
  const polygon = "BYPOLYGON 3 0 0 0 5 5 0";
  for (const line of [
    "HSETEX h FIELDS 1 a 1 NX",
    "ZSCAN z 0 COUNT 1 NOSCORES",
    `GEOSEARCH z ${polygon}`,
    `GEOSEARCHSTORE d z ${polygon}`,
  ]) {
    assert.deepEqual(
      repliesTo(line).map((reply) => reply.startsWith("-")),
      [true, false],
      line,
    );
    assert.equal(neededBy(line.split(" ")), introducedIn.valkey9Arguments, line);
  }
});

test("old log entries keep the replies that have changed since", () => {
  for (const [line, old] of [
    ["PEXPIRE z 9007199254740991", /invalid expire time/],
    ["GEOPOS z m", /0\.99999994039535522/],
    ["EVAL return(redis.call('echo',0.1)) 0", /0\.10000000000000001/],
    ["BITCOUNT missing a", /^0$/],
    ["EVAL return(redis.call('wait',1,0)) 0", /not allowed/],
    ["KVORUM USER u %RW", /Syntax error/],
    ["KVORUM FULL default EVAL return(redis.call('hexpire','h',1,'fields',1,'a')) 0", /OOM/],
    ["XREAD STREAMS a b 0", /an ID or/],
    ["EVAL return(server.LOG_DEBUG) 0", /nonexistent global/],
    ["EVAL return(type(cjson.decode_array_with_array_mt)) 0", /nil/],
    ["EVAL return(cjson.encode(setmetatable({},{__is_cjson_array=1}))) 0", /\{\}/],
  ] as const)
    assert.deepEqual(
      repliesTo(line).map((reply) => old.test(reply)),
      [true, false],
      line,
    );
});

test("input that release 0.2.0 accepts has the same result", () => {
  for (const line of [
    "ZSCAN z -1",
    "SCAN ",
    "EVAL return(redis.acl_check_cmd('set','k')) 0",
    "EVAL return(redis.call('incrby','n',1e16)) 0",
    "EVAL return(type(select(2,pcall(redis.sha1hex)))) 0",
    "EVAL local\tserver=1;return(server) 0",
  ]) {
    const [old, now] = repliesTo(line);
    assert.doesNotMatch(old!, /^-/, line);
    assert.equal(now, old, line);
  }
});

test("the stored size of stream nodes applies from engine version 9", () => {
  const trimmed = [introducedIn.redis8Arguments, introducedIn.storedEncodingSizes].map((version) => {
    const client = new EngineClient();
    client.engine.raiseVersion(version);
    client.run("KVORUM", "SETTINGS", "ALWAYS", 0, "stream-node-max-entries", 2);
    for (const id of [1, 2, 3, 4]) client.run("XADD", "s", id, "f", "v");
    return client.run("XTRIM", "s", "MAXLEN", "~", 1);
  });
  assert.deepEqual(trimmed, ["0", "2"]);
});

test("RESTORE derives entries-read for a stream from Redis 6, except in old log entries", () => {
  const out = new Output();
  // No nodes and entries, the last ID 0-0, and one group "g" at 0-0 without pending entries and consumers.
  for (const byte of [valueTypes.stream, 0, 0, 0, 0, 1, 1, 0x67, 0, 0, 0, 0]) out.byte(byte);
  const payload = finishDump(out, 9);
  const counts = [introducedIn.redis8Arguments, introducedIn.redis8Replies].map((version) => {
    const client = new EngineClient();
    client.engine.raiseVersion(version);
    client.run("RESTORE", "s", 0, payload);
    return /entries-read\W+(\w+)/.exec(client.run("XINFO", "GROUPS", "s"))?.[1];
  });
  assert.deepEqual(counts, ["nil", "0"]);
});

test("IFREV and expiry options of documents need engine version 10, and old log entries keep their errors", () => {
  for (const [line, before, now] of [
    ["JSON.SET d $ 2 PX 100", /the only options are NX and XX/, "OK"],
    ["JSON.SET d $ 2 KEEPTTL", /the only options are NX and XX/, "OK"],
    ["JSON.MERGE d $ 2 IFREV 0", /wrong number of arguments/, "nil"],
    ["JSON.DEL d $ IFREV 0", /wrong number of arguments/, "0"],
    ["EVAL return(redis.call('json.merge','d','$',2,'PX',100)) 0", /Wrong number of args calling/, "OK"],
  ] as const) {
    const old = new EngineClient();
    old.engine.raiseVersion(introducedIn.jsonDocuments);
    const [first, second] = [old, newestClient()].map((client) => {
      client.run("JSON.SET", "d", "$", 1);
      return client.run(...line.split(" "));
    });
    assert.match(first!, before);
    assert.equal(second, now, line);
    if (line.startsWith("JSON")) assert.equal(neededBy(line.split(" ")), introducedIn.documentOptions, line);
  }
  assert.equal(neededBy("JSON.SET d $ 2 NX".split(" ")), introducedIn.jsonDocuments);
});

test("XADD needs engine version 11 exactly if IDMP or IDMPAUTO is one of its options", () => {
  const needsIt = (rest: string) =>
    neededBy(`XADD idmp ${rest}`.split(" ")) === introducedIn.idempotentEntries;
  const others = ["NOMKSTREAM", "KEEPREF", "DELREF", "ACKED", "MAXLEN 5", "MINID = 5", "MAXLEN ~ 5 LIMIT 9"];
  for (const options of ["", ...others, others.slice(-4, -2).join(" ")].map((each) => each && `${each} `)) {
    for (const rest of ["IDMP p i * f v", "IDMPAUTO p * f v", "IDMP p i", "NOMKSTREAM IDMPAUTO p"])
      assert.ok(needsIt(options + rest), options + rest);
    for (const rest of ["* idmp p i v", "1-1 idmpauto p", "NOMKSTREAM IDMP p", "KEEPREF ACKED IDMPAUTO"])
      assert.ok(!needsIt(options + rest), options + rest);
  }
  for (const rest of ["MAXLEN idmp p i", "MINID ~ idmpauto p", "LIMIT idmp p i"])
    assert.ok(!needsIt(rest), rest);
});

test("a numbered command or a transaction needs the version of its newest command, and names the first such one", () => {
  const lines = ["GET k", "XADD s IDMPAUTO p * f v", "XINSERT s 1 f v", "SET k v IFNE w"];
  const item = itemOf(lines.map((line) => line.split(" ")));
  const expected = { since: introducedIn.idempotentEntries, what: "xadd with these arguments" };
  for (const words of [item.copiesOf(), `SESSION ID 1 1 1 ${lines[1]}`.split(" ")]) {
    const args = encodeArguments(words.map((word) => Buffer.from(word)));
    assert.deepEqual(newestWithin(commandOfArguments(args), args), expected);
  }
});
