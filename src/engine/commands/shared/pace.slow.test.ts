import assert from "node:assert/strict";
import { test } from "node:test";
import {
  addAllCollections,
  itemOf,
  passingCommands,
} from "../../../../test/support/engine/costly-transactions.ts";
import { commandOf, decode, newestClient, show, type Word } from "../../../../test/support/engine/harness.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { applyTransaction } from "../../executor/apply-transaction.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

const c = newestClient();
addAllCollections(c.engine);

const little = { transactionWorkMax: 1_000_000, transactionWorkMin: 1_000_000 };

test("each command that iterates over a collection stops at its transaction's work limit", () => {
  const restore = ["RESTORE", "to", 0, c.reply("DUMP", "many:list") as Buffer, "REPLACE"];
  const commands: Word[][] = [...passingCommands.map((line) => line.split(" ")), restore];
  const before = stateHash(c.engine);
  withLimits(little, () => {
    for (const words of commands)
      assert.match(c.transaction(words)[0]!, /^-TOO_LARGE \w+ takes too long/, words.slice(0, 3).join(" "));
  });
  assert.equal(stateHash(c.engine), before);
});

test("a command also stops in a read-only script", () => {
  const words = [
    "EVAL_RO",
    "return redis.call('SORT_RO', 'many:set', 'ALPHA', 'GET', 'k*', 'GET', 'l*')",
    "0",
  ];
  c.run("KVORUM", "SCRIPTTIME", 20);
  const keyspace = c.engine.keyspaces[0]!;
  const find = keyspace.find.bind(keyspace);
  let found = 0;
  keyspace.find = (...given) => {
    found++;
    return find(...given);
  };
  const out = new ReplyWriter();
  c.engine.executor.read(
    commandOf(words),
    encodeArguments(words.map((word) => Buffer.from(word))),
    0,
    out,
    c.now,
  );
  keyspace.find = find;
  assert.match(show(decode(out)[0]!), /^-TOO_LARGE the script/);
  assert.ok(found < 40_000, `${found} of 80,000 keys were looked for`);
});

test("a member that writes no reply counts the bytes of long elements, too", () => {
  const out = new ReplyWriter();
  out.muted = true;
  const listings = Array.from({ length: 13 }, () => ["ZRANGE", "long:zset", 0, -1]);
  applyTransaction(c.engine.executor, itemOf([["SET", "k", "v"], ...listings]), out, () => {});
  assert.equal(c.run("GET", "k"), "nil");
});

test("a few long elements are processed in slices, with the same result as in a transaction", () => {
  const lines = passingCommands.filter((line) => line.includes("long:") && !/^(DUMP|ZRAND)/.test(line));
  const removals = ["ZREMRANGEBYRANK to 1 -1", "ZPOPMAX to 7"].map((line) => ["COPY long:zset to", line]);
  for (const steps of [...lines.map((line) => [line]), ...removals, ["COPY long:list to", "RPOP to 7"]]) {
    const commands = ["DEL to", ...steps].map((line) => line.split(" "));
    let atOnce: string | undefined;
    withLimits({ transactionWorkMin: 1e9 }, () => {
      atOnce = c.transaction(...commands).at(-1);
    });
    const stored = c.reply("DUMP", "to");
    const inSlices = commands.map((words) => c.run(...words)).at(-1);
    assert.ok(c.turns > 4, `${steps.at(-1)}: ${c.turns} turns`);
    assert.ok(inSlices === atOnce, `${steps.at(-1)}: another reply`);
    assert.deepEqual(c.reply("DUMP", "to"), stored);
  }
});

test("short elements next to long ones need no slices", () => {
  c.run("COPY", "long:list", "mixed");
  c.run("LPUSH", "mixed", 1, 2, 3);
  assert.deepEqual([c.run("LRANGE", "mixed", 0, 2), c.turns], ['["3", "2", "1"]', 1]);
  assert.deepEqual([c.run("LPOP", "mixed", 3), c.turns], ['["3", "2", "1"]', 1]);
});

test("the difference of one large set runs in slices", () => {
  assert.equal(c.run("SDIFFSTORE", "to", "many:set"), "40000");
  assert.ok(c.turns > 4, `${c.turns} turns`);
});

test("SORT_RO reads a limited number of other keys, and SORT reads them in slices", () => {
  const sorting = ["many:list", "BY", "weight:*", "LIMIT", 0, 1];
  withLimits({ atOnceWorkMax: 1_000_000 }, () => {
    assert.match(c.run("SORT_RO", ...sorting), /^-TOO_LARGE SORT_RO would take longer/);
    assert.equal(c.run("SORT", ...sorting), '["0"]');
    assert.ok(c.turns > 4, `${c.turns} turns`);
  });
});
