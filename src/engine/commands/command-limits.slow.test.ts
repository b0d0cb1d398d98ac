import assert from "node:assert/strict";
import { test } from "node:test";
import {
  commandOf,
  decode,
  EngineClient,
  newestClient,
  show,
  type Word,
} from "../../../test/support/engine/harness.ts";
import { withLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { Engine } from "../engine.ts";
import { encodeArguments } from "../executor/transaction.ts";
import { stateHash } from "../snapshot/state-hash.ts";
import { introducedIn } from "../version.ts";

const count = 70_000;

/** Returns a client at an engine version, with a list, set, hash, sorted set and stream of `count` elements. */
function withCollections(version: number): EngineClient {
  const engine = new Engine([1, 2]);
  engine.raiseVersion(version);
  const client = new EngineClient(engine);
  for (let first = 1; first <= count; first += 10_000) {
    const numbers = Array.from({ length: 10_000 }, (_, i) => first + i);
    const pairs = numbers.flatMap((number) => [number, number]);
    client.run("RPUSH", "list", ...numbers);
    client.run("SADD", "set", ...numbers);
    client.run("HSET", "hash", ...pairs);
    client.run("ZADD", "zset", ...pairs);
    for (const id of numbers) client.run("XADD", "stream", id, "f", "v");
  }
  client.run("XGROUP", "CREATE", "stream", "g", 0);
  client.run("SETRANGE", "bits", (8 << 20) - 1, "x");
  client.run("SETRANGE", "text", 2_999, "x");
  return client;
}

/** Returns the number of elements in the array at `path` of a reply, or the reply as text if it is no array. */
function sizeOf(client: EngineClient, line: string, path: readonly number[]): number | string {
  const reply = client.reply(...line.split(" "));
  if (!Array.isArray(reply)) return reply instanceof ReplyError ? reply.code : String(reply);
  return path.reduce((part, index) => part[index], reply).length;
}

/** Commands in order, each with the path to the array in its reply and its size under engine versions 7 and 8. */
const sizes: readonly (readonly [string, number[], number | string, number | string])[] = [
  ["SRANDMEMBER set -66000", [], "TOO_LARGE", 66_000],
  ["HRANDFIELD hash -66000", [], "TOO_LARGE", 66_000],
  ["ZRANDMEMBER zset -66000", [], "TOO_LARGE", 66_000],
  ["SSCAN set 0 COUNT 70000", [1], 20_000, count],
  [`SUNIONSTORE to${" set".repeat(115)}`, [], "TOO_LARGE", `${count}`],
  ["SPOP set 66000", [], "TOO_LARGE", 66_000],
  ["BLMPOP 0 1 list LEFT COUNT 20000", [1], 10_000, 20_000],
  ["BZMPOP 0 1 zset MIN COUNT 20000", [1], 10_000, 20_000],
  ["BITOP OR to bits bits bits bits bits", [], "TOO_LARGE", `${8 << 20}`],
  ["LCS text text LEN", [], "TOO_LARGE", "3000"],
  [`KEYS ${"?".repeat(2_000)}`, [], "TOO_LARGE", 0],
  ["XINFO STREAM stream FULL COUNT 0", [15], "TOO_LARGE", count],
  ["XREADGROUP GROUP g ann STREAMS stream >", [0, 1], 10_000, count],
  ["XREADGROUP GROUP g ann COUNT 5000 STREAMS stream >", [0, 1], 5_000, "null"],
  ["XAUTOCLAIM stream g bob 0 0 COUNT 70000 JUSTID", [1], 10_000, count],
  ["XTRIM stream MAXLEN 0 DELREF", [], "10000", `${count}`],
];

for (const [column, version] of [introducedIn.applications, introducedIn.generalLimits].entries())
  test(`engine version ${version} applies its own limits to individual commands`, () => {
    const client = withCollections(version);
    for (const [line, path, ...expected] of sizes)
      assert.equal(sizeOf(client, line, path), expected[column], line.slice(0, 40));
  });

test("a command that would take too long is refused before it changes anything", () => {
  const client = withCollections(introducedIn.generalLimits);
  const commands: Word[][] = [
    "BITOP AND to bits bits bits bits bits bits bits bits bits bits bits bits",
    "BZMPOP 0 1 zset MIN COUNT 60000",
    "SORT_RO list BY weight:*",
    "SORT list GET value:* STORE to",
    // The estimates for these are below the limit, so they stop while they read.
    `SUNIONSTORE to${" set".repeat(5)}`,
    `ZUNION 5${" zset".repeat(5)}`,
  ].map((line) => line.split(" "));
  const before = stateHash(client.engine);
  withLimits({ atOnceWorkMax: 25_000_000, slicedWorkMax: 25_000_000 }, () => {
    for (const words of commands)
      assert.match(client.run(...words), /^-TOO_LARGE \w+ would take longer/, `${words[0]}`);
  });
  assert.match(client.run("SRANDMEMBER", "set", -1e12), /^-TOO_LARGE SRANDMEMBER would answer/);
  assert.equal(stateHash(client.engine), before);
});

test("the field names in SORT patterns count toward the time limit", () => {
  const client = withCollections(introducedIn.generalLimits);
  client.run("SADD", "ids", ...Array.from({ length: 200 }, (_, i) => i));
  const sort = (field: string): string => client.run("SORT", "ids", "GET", `h*->${field}`, "STORE", "to");
  withLimits({ slicedWorkMax: 10_000_000, atOnceWorkMax: 10_000_000 }, () => {
    assert.equal(sort("f".repeat(100_000)), "200");
    client.engine.raiseVersion(introducedIn.countedSortFields);
    assert.match(sort("f".repeat(100_000)), /^-TOO_LARGE SORT would take longer/);
    assert.equal(sort("field"), "200");
  });
});

test("DUMP runs in slices, and returns the value as it was at the start", () => {
  const client = withCollections(introducedIn.generalLimits);
  for (const key of ["list", "set", "hash", "zset"]) {
    const [atOnce] = withLimits({ elementsAtOnce: 1e9, elementBytesAtOnce: 1e9 }, () => [
      client.run("DUMP", key),
    ]);
    const out = new ReplyWriter();
    const args = encodeArguments([Buffer.from("DUMP"), Buffer.from(key)]);
    const slice = client.engine.executor.execute(commandOf(["DUMP", key]), args, 0, out)!;
    assert.equal(slice(), false);
    const restore = ["RESTORE", "copy", 0, client.reply("DUMP", key) as Buffer, "REPLACE"];
    assert.ok(client.transaction(restore, ["DUMP", "copy"])[1] === atOnce, `${key} in a transaction`);
    client.run("SET", key, "replaced");
    while (!slice()) client.run("RPUSH", "other", ...Array<string>(100).fill("element"));
    assert.ok(show(decode(out)[0]!) === atOnce, key);
  }
});

test("a difference is refused if it would hash a long member for too many sets", () => {
  const client = newestClient();
  client.run("SADD", "long", "m".repeat(4 << 20));
  client.run("SADD", "other", ...Array.from({ length: 2_000 }, (_, i) => `member:${i}`));
  const others = Array<string>(10_000).fill("other");
  assert.match(client.run("SDIFFSTORE", "to", "long", ...others), /^-TOO_LARGE SDIFFSTORE would take longer/);
  assert.equal(client.run("SDIFFSTORE", "to", "long", ...others.slice(0, 10)), "1");
});

test("a merge of many sets is refused up front if it would exceed the time limit", () => {
  const client = newestClient();
  const members = Array.from({ length: 28_000 }, (_, i) => String(i).padStart(150, "0"));
  client.run("SADD", "set", ...members);
  for (const command of [["SUNION"], ["ZUNION", 4_000]]) {
    assert.match(client.run(...command, ...Array(4_000).fill("set")), /^-TOO_LARGE .UNION would take longer/);
    assert.equal(client.turns, 1);
  }
});

test("a stored set may be larger than a reply", () => {
  const client = newestClient();
  client.run("SADD", "set", ...Array.from({ length: 2_000 }, (_, i) => `member:${i}`));
  withLimits({ listingBytesMax: 10_000 }, () => {
    assert.match(client.run("SUNION", "set"), /^-TOO_LARGE SUNION would answer/);
    assert.equal(client.run("SUNIONSTORE", "to", "set"), "2000");
  });
});

test("KEYS, SCAN and DBSIZE cover a large database, alone and in a transaction", () => {
  const client = newestClient();
  for (let i = 0; i < 30_000; i++) client.run("SET", `key:${i}`, "v", "PX", i < 5_000 ? 1 : 1_000);
  client.now += 1;
  const commands = [["KEYS", "key:*"], ["SCAN", 0, "COUNT", 1e9], ["DBSIZE"]];
  const alone = commands.map((words) => client.run(...words));
  assert.equal(alone[0]!.split(",").length, 25_000);
  assert.deepEqual(alone.slice(1), [`["0", ${alone[0]}]`, "25000"]);
  assert.deepEqual(client.transaction(...commands.slice(0, 1)), alone.slice(0, 1));
  assert.deepEqual(client.transaction(...commands.slice(1)), alone.slice(1));
  const [cursor, keys] = client.reply("SCAN", 0, "COUNT", 24_000) as [Buffer, Buffer[]];
  assert.ok(client.turns > 2, `${client.turns} turns`);
  assert.equal(keys.length + (client.reply("SCAN", cursor, "COUNT", 1e9) as Buffer[][])[1]!.length, 25_000);
});

test("costly patterns share one allowance for all keys", () => {
  const client = newestClient();
  const pattern = `*${"a".repeat(40)}b`;
  withLimits({ spareGlobSteps: 3 * limits.globStepsMax }, () => {
    client.run("SET", "a".repeat(limits.keyBytesMax), "v");
    assert.equal(client.run("KEYS", pattern), "[]");
    client.run("SET", "a".repeat(limits.keyBytesMax - 1), "v");
    assert.match(client.run("KEYS", pattern), /^-TOO_LARGE the pattern takes more/);
  });
});
