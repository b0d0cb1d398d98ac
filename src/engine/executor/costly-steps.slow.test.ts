import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, commandOf, newestClient } from "../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { limits } from "../../base/limits.ts";
import { commands } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Engine } from "../engine.ts";
import { isCostly } from "./work.ts";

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
].map((line) => line.split(" "));

function stepsOf({ executor }: Engine, out: ReplyWriter): Record<string, number> {
  return Object.fromEntries(
    calls.map((words) => {
      executor.costlySteps = 0;
      const slice = executor.execute(commandOf(words), argumentsOf(words), 0, out);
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
    run("SADD few 1 2 3", `SETRANGE text ${size} x`);
    for (let i = 1; i <= size; i++)
      run(`SADD s ${i}`, `GEOADD z ${i / size} 0 ${i}`, `LPUSH l ${i}`, `HSET h ${i} v`, `XADD x ${i} f v`);
    // Deletions leave partly filled nodes, which a snapshot does not preserve.
    for (let i = 2; i <= size; i += 2)
      run(`SREM s ${i}`, `ZREM z ${i}`, "RPOP l", `HDEL h ${i}`, `XDEL x ${i}`);
    const resp3 = stepsOf(loadedCopy(client.engine), Object.assign(new ReplyWriter(), { protocol: 3 }));
    const muted = new ReplyWriter();
    muted.muted = true;
    assert.deepEqual(stepsOf(loadedCopy(client.engine), muted), resp3);
    assert.deepEqual(stepsOf(client.engine, new ReplyWriter()), resp3);
    assert.ok(resp3["SORT s STORE to"]! > size);
  });
