import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";
import { commandNamed } from "../../../protocol/commands/table.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { Engine } from "../../engine.ts";
import { encodeArguments } from "../../executor/transaction.ts";

/** Small slices, so that a thousand elements take many of them. */
Object.assign(limits, { elementsAtOnce: 50, elementsPerSlice: 50 });

const many = 1_000;
const numbers = Array.from({ length: many }, (_, i) => i);

function filled(): EngineClient {
  const c = new EngineClient();
  c.run("SADD", "s", ...numbers.map((i) => `m${i}`));
  c.run("HSET", "h", ...numbers.flatMap((i) => [`f${i}`, `v${i}`]));
  c.run("HPEXPIRE", "h", 1_000, "FIELDS", 2, "f1", "f2");
  c.run("RPUSH", "l", ...numbers.map((i) => `element ${i}`));
  c.run("ZADD", "z", ...numbers.flatMap((i) => [i % 100, `m${i}`]));
  return c;
}

const commands: readonly (readonly Word[])[] = [
  ["SMEMBERS", "s"],
  ["HGETALL", "h"],
  ["HKEYS", "h"],
  ["HVALS", "h"],
  ["LRANGE", "l", 0, -1],
  ["LRANGE", "l", 17, -100],
  ["ZRANGE", "z", 0, -1, "WITHSCORES"],
  ["ZREVRANGE", "z", 10, -10],
  ["ZRANGEBYSCORE", "z", 5, 60, "WITHSCORES", "LIMIT", 20, 400],
];

/** Executes a read, calling `between` before each slice. */
function readWhile(c: EngineClient, words: readonly Word[], between: () => void): unknown {
  const out = new ReplyWriter();
  out.protocol = c.protocol;
  const args = encodeArguments(words.map((word) => Buffer.from(String(word))));
  c.engine.advance(c.now, 0);
  const slice = c.engine.executor.execute(commandNamed(String(words[0]).toLowerCase())!, args, c.db, out);
  assert.ok(slice !== undefined, "it is answered in slices");
  do between();
  while (!slice());
  return decode(out)[0];
}

for (const words of commands)
  for (const protocol of [2, 3])
    test(`${words.join(" ")} returns a consistent view while other commands change everything, in RESP${protocol}`, () => {
      const c = filled();
      c.protocol = protocol;
      const [atOnce] = c.transaction(words);
      assert.equal(c.run(...words), atOnce);
      assert.ok(c.turns > 5, `${c.turns} turns`);
      const expected = c.reply(...words);
      let i = 0;
      const found = readWhile(c, words, () => {
        i++;
        c.now += 100;
        c.run("SREM", "s", `m${many - i}`, `m${i}`);
        c.run("SADD", "s", `new${i}`);
        c.run("HSET", "h", `f${i * 50}`, "changed", `new${i}`, "v");
        c.run("HDEL", "h", `f${many - i}`);
        c.run("LPOP", "l", 7);
        c.run("LSET", "l", -i, "changed");
        c.run("ZADD", "z", 50, `m${i}`, -1, `new${i}`);
        c.run("ZREMRANGEBYRANK", "z", -7, -1);
        // Run similar reads between the slices, since they reuse the same module-level objects.
        c.run("SMEMBERS", "s");
        c.run("HGETALL", "h");
        if (i === 5) c.run("DEL", "s", "h", "l", "z");
        if (i === 7) c.run("FLUSHALL");
        c.engine.maintain();
      });
      assert.deepEqual(found, expected);
      for (let turn = 0; turn < 200; turn++) c.engine.maintain();
      c.run("DEL", "s", "h", "l", "z");
      for (let turn = 0; turn < 200; turn++) c.engine.maintain();
      assert.equal(c.engine.keyspaces[0]!.nodes.usedBytes, 0, "no tree node is leaked");
    });

test("tree nodes are retained only as long as reads need them", () => {
  const c = filled();
  const begin = (): ((isGone?: boolean) => boolean) => {
    const args = encodeArguments(["SMEMBERS", "s"].map((word) => Buffer.from(word)));
    return c.engine.executor.execute(commandNamed("smembers")!, args, 0, new ReplyWriter())!;
  };
  const { nodes } = c.engine.keyspaces[0]!;
  // Reads always overlap and their clients disconnect early. What the first reads retained must still be
  // freed.
  let reading = begin();
  let most = 0;
  for (let i = 0; i < 100; i++) {
    const next = begin();
    c.run("DEL", "s");
    c.run("SADD", "s", ...numbers.map((n) => `m${n}`));
    assert.ok(reading(true));
    reading = next;
    for (let turn = 0; turn < 20; turn++) c.engine.maintain();
    if (i === 10) most = nodes.usedBytes;
  }
  assert.ok(nodes.usedBytes < most * 1.5, `${nodes.usedBytes} bytes, ${most} after ten reads`);
  reading(true);
});

test("a reply that would be too long is rejected, however much of the hash it omits", () => {
  Object.assign(limits, { listingBytesMax: 100_000 });
  const c = newestClient();
  c.run("HSET", "h", ...numbers.flatMap((i) => [`f${i}`, "v".repeat(100)]));
  for (const name of ["HGETALL", "HVALS"])
    assert.equal(
      c.run(name, "h"),
      `-TOO_LARGE ${name} would answer more than ${limits.listingBytesMax} bytes, use HSCAN`,
    );
  assert.equal((c.reply("HKEYS", "h") as unknown[]).length, many);
});

test("a database that is emptied in a transaction keeps the hash key that its member has learned", () => {
  const engine = new Engine([1, 2]);
  engine.databases.rekey([3, 4]);
  const c = new EngineClient(engine);
  c.run("SET", "k", "v");
  c.transaction(["FLUSHALL"]);
  assert.deepEqual(engine.keyspaces[0]!.hashKey, [3, 4]);
});
