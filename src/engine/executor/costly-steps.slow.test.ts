import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, commandOf, newestClient } from "../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { limits } from "../../base/limits.ts";
import { commands } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Engine } from "../engine.ts";
import { isCostly } from "./work.ts";

const json = (line: string): string => `JSON.${line}`;
const calls = [
  ...["SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"].map((name) => `${name} to s few`),
  ...["ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE"].map((name) => `${name} to 2 z few`),
  ...["s", "z", "l", "h", "x", "text"].map((key) => `COPY ${key} ${key}2`),
  "ZRANGESTORE to z 0 -1",
  "GEOSEARCHSTORE to z FROMLONLAT 0 0 BYRADIUS 900 km ASC",
  "GEORADIUS z 0 0 900 km STORE to",
  "GEORADIUSBYMEMBER z 1 900 km WITHCOORD WITHDIST",
  "SORT s STORE to",
  "SORT l BY missing* GET # GET missing*",
  "BITOP NOT to text",
  "LINSERT l AFTER missing x",
  "LINSERT l BEFORE 9 x",
  "LREM l 0 10",
  "LREM l -1 x",
  ...["s", "z", "l", "h", "x", "text"].map((key) => `MOVE ${key} 1`),
  "SETRANGE sparse 2000000 x",
  // This reply may keep a reference to the value, which the next change must then copy.
  "GETEX sparse EX 100",
  "SETBIT sparse 1 1",
  "BITFIELD sparse SET u8 90000000 1",
  "SETRANGE text2 20 x",
  ...["sparse", "s2", "z2", "l2", "h2", "x2"].flatMap((key) => [
    `PERSIST ${key}`,
    `RENAME ${key} other`,
    `RENAMENX other ${key}`,
  ]),
  "PFMERGE sketch sketch",
  "LMOVE l2 l3 LEFT RIGHT",
  "RPOPLPUSH l2 l2",
  "XREADGROUP GROUP g c STREAMS x2 >",
  "XREADGROUP GROUP g c STREAMS x2 0",
  "XREADGROUP GROUP g c CLAIM 0 STREAMS x2 >",
  "XAUTOCLAIM x2 g d 0 0 COUNT 1000",
  "XCLAIM x2 g c 0 1 3",
  ...["NUMINCRBY j $..n 1", "NUMMULTBY j ..n 1.5", "TOGGLE j $..on", 'STRAPPEND j $..s "x"'].map(json),
  ...["ARRAPPEND j $..a 1 2", "ARRINSERT j $..a 0 3", "ARRPOP j $..a", "ARRTRIM j $..a 1 1"].map(json),
  ...['SET j $[0].s "longer"', "MSET j $[1].s 1 j2 $ []", 'MERGE j $[*] {"on":null}'].map(json),
  ...["CLEAR j $..a", "DEL j $[?(@.n>9)]", "FORGET j $..s"].map(json),
  ...["s", "z", "l", "h", "x", "text", "j"].map((key) => `RESTORE restored 0 dump:${key} REPLACE`),
  "RESTORE-ASKING asked 0 dump:s",
  "XRESTORE continued dump:x",
  "FT.DROPINDEX i DD",
  "BF.RESERVE large 0.01 2000000",
  "BF.ADD f new",
  "BF.MADD f 1 a b c",
  "BF.INSERT layered CAPACITY 2 ITEMS a b c d e f g",
  "BF.LOADCHUNK loaded 1 dump:header",
  "BF.LOADCHUNK loaded dump:end dump:bits",
  "COPY f f2",
].map((line) => line.split(" "));

/** Any command counts inside a script. These visit or remove whole tree nodes. */
const scripts = [
  ...["LPOS l2 missing", "LRANGE l2 1 -2", "ZRANGE z2 1 -2", "SMEMBERS s2", "HGETALL h2", "XRANGE x2 - +"],
  ...["s2", "z2", "l2", "h2", "x2"].flatMap((key) => [`DUMP ${key}`, `MEMORY USAGE ${key}`]),
  ...["ZREMRANGEBYRANK z2 1 -100", "ZPOPMIN z2 50", "LTRIM l2 100 -100", "LPOP l2 1000", "SPOP s2 1000"],
  ...["XTRIM x2 MAXLEN 10", "DEL s2 z2 l2 h2 x2"],
].map((line) => ["EVAL", "redis.call(unpack(ARGV))", "0", ...line.split(" ")]);

class LendingWriter extends ReplyWriter {
  protected override get mayLend(): boolean {
    return true;
  }
}

/** `dumps` has the payloads that replace arguments such as "dump:s". */
function stepsOf(
  { executor }: Engine,
  out: ReplyWriter,
  dumps: ReadonlyMap<string, Buffer>,
): Record<string, number> {
  return Object.fromEntries(
    [...calls, ...scripts].map((words) => {
      executor.costlySteps = 0;
      const slice = executor.execute(
        commandOf(words),
        argumentsOf(words.map((word) => dumps.get(word) ?? word)),
        0,
        out,
      );
      while (slice !== undefined && !slice());
      assert.equal(out.errors, 0, words.join(" "));
      return [words.join(" "), executor.costlySteps];
    }),
  );
}

test("every costly command is compared", () => {
  assert.deepEqual(
    new Set(calls.map((words) => commandOf(words).fullName)),
    new Set(commands.filter(({ id }) => isCostly[id]).map(({ fullName }) => fullName)),
  );
});

for (const size of [10, 600, 3 * limits.elementsAtOnce])
  test(`the steps that interrupt a batch are the same on every member, with ${size} elements`, () => {
    const client = newestClient();
    const run = (...lines: string[]) => lines.map((line) => client.run(...line.split(" ")));
    run("XGROUP CREATE x g 0 MKSTREAM", "PFADD sketch a", "SADD few 1 2 3", `SETRANGE text ${size} x`);
    for (let i = 1; i <= size; i++)
      run(`SADD s ${i}`, `GEOADD z ${i / size} 0 ${i}`, `LPUSH l ${i}`, `HSET h ${i} v`, `XADD x ${i} f v`);
    // Deletions leave partly filled nodes, which a snapshot does not preserve.
    for (let i = 2; i <= size; i += 2)
      run(`SREM s ${i}`, `ZREM z ${i}`, "RPOP l", `HDEL h ${i}`, `XDEL x ${i}`);
    const items = Array.from({ length: size }, (_, n) => ({ n, on: true, s: "", a: [] }));
    run(`JSON.SET j $ ${JSON.stringify(items)}`);
    for (const key of "szlhxj") run(`EXPIRE ${key} 1000`);
    run("XGROUP CREATE continued other 0 MKSTREAM", "FT.CREATE i PREFIX 1 doc SCHEMA t TAG");
    for (let i = 1; i <= size; i++) run(`HSET doc${i} t v`);
    const dumps = new Map(
      [..."szlhxj", "text"].map((key) => [`dump:${key}`, client.reply("DUMP", key) as Buffer]),
    );
    for (let i = 1; i <= size; i++) run(`BF.ADD f ${i}`);
    const [, header] = client.reply("BF.SCANDUMP", "f", 0) as [number, Buffer];
    const [end, bits] = client.reply("BF.SCANDUMP", "f", 1) as [number, Buffer];
    dumps
      .set("dump:header", header)
      .set("dump:end", Buffer.from(`${end}`))
      .set("dump:bits", bits);
    const resp3 = stepsOf(
      loadedCopy(client.engine),
      Object.assign(new ReplyWriter(), { protocol: 3 }),
      dumps,
    );
    const muted = new ReplyWriter();
    muted.muted = true;
    assert.deepEqual(stepsOf(loadedCopy(client.engine), muted, dumps), resp3);
    assert.deepEqual(stepsOf(client.engine, new LendingWriter(), dumps), resp3);
    assert.ok(resp3["SORT s STORE to"]! > size);
    assert.ok(resp3["SETRANGE sparse 2000000 x"]! > 2e6);
  });

test("a transaction counts its slow reads, and the strings that it copies for a rollback", () => {
  const client = newestClient();
  const { executor } = client.engine;
  client.run("SETRANGE", "text", 1e6, "x");
  for (const line of ["APPEND text x", "EXPIRE text 100", "PEXPIRE text 9000", "GETRANGE text 0 -1"]) {
    executor.costlySteps = 0;
    client.transaction(["INCR", "n"], line.split(" "));
    assert.ok(executor.costlySteps > 1e6, line);
  }
});
