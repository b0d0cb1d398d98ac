import assert from "node:assert/strict";
import { test } from "node:test";
import { report, smallClient } from "../../test/support/engine/small-client.ts";
import { limits } from "../base/limits.ts";
import { finishDump } from "../rdb/dump.ts";
import { Output } from "../rdb/output.ts";
import { ValueWriter } from "../rdb/write-value.ts";
import { fixedLimitsWithin, limitsWithin, type ReplicatedLimits } from "./replicated-limits.ts";
import { usageRow } from "./state/stored-settings.ts";
import { introducedIn } from "./version.ts";

const MiB = 2 ** 20;

test("limits follow the smallest container and the smallest heap", () => {
  const client = smallClient();
  const read = (): number[] => [
    client.engine.limits.scriptMemoryBytesMax,
    client.engine.limits.listingBytesMax,
  ];
  report(client, "n2", `${2048 * MiB} Infinity`);
  report(client, "n3", `Infinity ${512 * MiB}`);
  assert.deepEqual(read(), [32 * MiB, 32 * MiB]);
  report(client, "n1", "");
  assert.deepEqual(read(), [128 * MiB, 256 * MiB]);
  report(client, "n2", "");
  report(client, "n3", "");
  assert.deepEqual(read(), [limits.scriptMemoryBytesMax, limits.listingBytesMax]);
});

test("entries of an earlier engine version keep their limits", () => {
  const client = smallClient(introducedIn.memoryBudgets - 1);
  const script = "return #('x'):rep(4e7)";
  assert.equal(client.reply("EVAL", script, 0), 4e7);
  client.engine.raiseVersion(introducedIn.memoryBudgets);
  assert.match(client.run("EVAL", script, 0), /TOO_LARGE the script uses more than 32 MiB/);
});

test("a script that holds half of a small budget can still create garbage", () => {
  const script = "local kept = ('x'):rep(16e6) for i = 1, 1000 do local s = ('y'):rep(1e5) end return #kept";
  assert.equal(smallClient().reply("EVAL", script, 0), 16e6);
});

test("a value is charged once however often it changes, but again after it was renamed", () => {
  const client = smallClient();
  const run = (body: string): string => client.run("EVAL", `for i = 1, 100 do ${body} end return 'done'`, 0);
  assert.match(run("redis.call('SET', 'a', ('x'):rep(1e6))"), /done/);
  assert.match(
    run("redis.call('RPUSH', 'b', ('x'):rep(1e6)) redis.call('RENAME', 'b', i)"),
    /can hold for a rollback/,
  );
  assert.equal(client.reply("DBSIZE"), 1);
});

test("a result above the budget is rejected, and leaves its destination unchanged", () => {
  const client = smallClient();
  for (let i = 0; i < 30; i++) client.run("ZADD", "a", i, Buffer.alloc(MiB, 65 + i));
  client.run("SET", "b", "old");
  for (const line of [
    "COPY a b REPLACE",
    "ZUNIONSTORE b 1 a",
    "ZRANGESTORE b a 0 -1",
    "SORT a ALPHA STORE b",
  ]) {
    assert.match(client.run(...line.split(" ")), /TOO_LARGE \w+ needs more than the 51 MiB/, line);
    assert.match(client.transaction(line.split(" "))[0]!, /TOO_LARGE \w+ needs more/, line);
  }
  assert.match(client.run("GET", "b"), /old/);
});

test("while memory is exhausted, a script may delete, and is rolled back if it adds data", () => {
  const client = smallClient();
  const run = (script: string): string => client.run("KVORUM", "EXHAUSTED", "default", "EVAL", script, 0);
  client.run("SET", "a", 1);
  assert.match(run("redis.call('DEL', 'a') redis.pcall('SET', 'b', 1)"), /OOM/);
  assert.equal(client.reply("EXISTS", "a"), 1);
  run("redis.call('DEL', 'a')");
  assert.equal(client.reply("DBSIZE"), 0);
});

test("the budget for a source counts tokens, so comments and strings may be long", () => {
  const client = smallClient();
  const body = `--${"c".repeat(4e5)}\nreturn #'${"s".repeat(4e5)}'`;
  assert.equal(client.reply("EVAL", body, 0), 4e5);
  client.run("FUNCTION", "LOAD", `#!lua name=l\nredis.register_function('f', function() ${body} end)`);
  assert.equal(client.reply("FCALL", "f", 0), 4e5);
  assert.match(client.run("EVAL", `${body} '`, 0), /unfinished string/);
  assert.match(client.run("EVAL", `local a ${"a=a ".repeat(5e4)}`, 0), /a script of 131072 tokens/);
  assert.match(client.run("EVAL", " ".repeat(2e6), 0), /may have 1048576 bytes/);
});

test("a stored script or library is checked against the current budget, but not in old log entries", () => {
  const client = smallClient();
  report(client, "n1", `${512 * MiB} Infinity`);
  const [dense, sparse] = [`local a ${"a=a ".repeat(5e4)}`, `--${"c".repeat(2e5)}\n`].map((head, i) => {
    const body = `${head} return 1`;
    client.run(
      "FUNCTION",
      "LOAD",
      `#!lua name=l${i}\nredis.register_function('f${i}', function() ${body} end)`,
    );
    const name = String(client.reply("SCRIPT", "LOAD", body));
    return () => `${client.run("EVALSHA", name, 0)} ${client.run("FCALL", `f${i}`, 0)}`;
  });
  report(client, "n1", `${256 * MiB} Infinity`);
  assert.equal(dense!(), "1 1");
  client.engine.raiseVersion(introducedIn.freeMemoryBudgets);
  for (let round = 0; round < 2; round++) {
    assert.match(dense!(), /a script of 131072 tokens.*a library of 131072 tokens/);
    assert.equal(sparse!(), "1 1");
    client.run("KVORUM", "SETTINGS", "ALWAYS", 0, usageRow, `${16 * MiB} 0`);
    assert.equal(dense!(), "1 1");
    client.run("KVORUM", "SETTINGS", "ALWAYS", 0, usageRow, `${128 * MiB} 0`);
  }
});

test("DUMP and RESTORE of a string may use an eighth of the container, except in a script", () => {
  const client = smallClient();
  client.run("SETRANGE", "a", 20 * MiB, "x");
  assert.equal(client.run("RESTORE", "b", 0, client.reply("DUMP", "a") as Buffer), "OK");
  assert.match(client.run("EVAL", "redis.call('DUMP', 'a')", 0), /TOO_LARGE/);
  client.run("SETRANGE", "a", 32 * MiB, "x");
  assert.match(client.run("DUMP", "a"), /TOO_LARGE/);
});

test("a stream is copied although its first entries suggest a size above the budget", () => {
  const client = smallClient();
  client.run("XADD", "a", "*", "f", Buffer.alloc(4 * MiB));
  for (let i = 0; i < 200; i++) client.run("XADD", "a", "*", "f", Buffer.alloc(5_000));
  assert.equal(client.run("COPY", "a", "b"), "1");
  assert.deepEqual(client.transaction(["MOVE", "b", 1]), ["1"]);
  for (let i = 0; i < 12; i++) client.run("XADD", "a", "*", "f", Buffer.alloc(4 * MiB));
  assert.match(client.run("COPY", "a", "c"), /TOO_LARGE COPY needs more/);
});

test("an error recommends more memory if a member has lowered the limit", () => {
  const client = smallClient();
  client.run("SETRANGE", "a", 33 * MiB, "x");
  client.run("HSET", "h", "f", Buffer.alloc(MiB));
  client.run("RPUSH", "l", "a");
  for (const words of [
    ["MGET", "a"],
    ["DUMP", "a"],
    ["HRANDFIELD", "h", -40, "WITHVALUES"],
    ["SORT", "l", "BY", "*", "ALPHA"],
    ["SUNION", ...Array(20_000).fill("s")],
    ["EVAL", "return #('x'):rep(4e7)", 0],
    ["EVAL", " ".repeat(2e6), 0],
  ])
    assert.match(client.run(...words), /TOO_LARGE .*, or give the members more memory$/, words[0]);
  report(client, "n1", "");
  assert.match(client.run("MGET", ...Array(16).fill("a")), /it may answer \d+$/);
});

test("no limit is lower than in release 0.3.0, however much memory is in use", () => {
  const sizes = [64, 256, 512, 1400, 8192, Number.POSITIVE_INFINITY].map((size) => size * MiB);
  for (const memory of sizes.flatMap((processBytes) =>
    sizes.map((heapBytes) => ({ processBytes, heapBytes })),
  ))
    for (const usedBytes of sizes) {
      const [before, now] = [fixedLimitsWithin(memory), limitsWithin(memory, usedBytes)];
      for (const name of Object.keys(before) as (keyof ReplicatedLimits)[])
        assert.ok(now[name] >= before[name], name);
    }
});

test("budgets follow the reported usage and later growth, but not in old log entries", () => {
  const client = smallClient();
  const read = (): number => client.engine.limits.listingBytesMax / MiB;
  client.run("KVORUM", "SETTINGS", "ALWAYS", 0, usageRow, `${80 * MiB} 0`);
  assert.equal(read(), 32);
  client.engine.raiseVersion(introducedIn.freeMemoryBudgets);
  assert.equal(read(), 48);
  client.engine.growthLimit.add(24 * MiB);
  client.engine.growthLimit.commit();
  assert.equal(read(), 40);
  client.engine.reloadTables();
  assert.equal(read(), 40);
});

test("the values and the writes of a script share one budget", () => {
  const values = "local kept = ('x'):rep(48e6) ";
  const writes = "for i = 1, 42 do redis.call('SETRANGE', i, 1e6, 'x') end ";
  const run = (body: string): string =>
    smallClient(introducedIn.freeMemoryBudgets).run("EVAL", `${body} return 1`, 0);
  assert.deepEqual([values, writes].map(run), ["1", "1"]);
  assert.match(run(values + writes), /TOO_LARGE/);
  assert.match(run(writes + values), /TOO_LARGE/);
});

test("a script adds no more data to a full store than a command may", () => {
  const script = "for i = 1, 50 do redis.call('SETRANGE', i, 1e6, 'x') end";
  assert.match(smallClient(introducedIn.freeMemoryBudgets).run("EVAL", script, 0), /TOO_LARGE/);
});

test("copies count toward the budget", () => {
  for (const create of ["'SET', 'a', ('x'):rep(1e5)", "'HSET', 'a', 'f', ('x'):rep(1e5)"]) {
    const script = `redis.call(${create}) for i = 1, 1200 do redis.call('COPY', 'a', i) end`;
    assert.match(smallClient(introducedIn.freeMemoryBudgets).run("EVAL", script, 0), /TOO_LARGE/);
  }
});

test("a collection is charged again after it was removed, because its memory is held until the commit", () => {
  for (const [count, removal] of [
    [60, "redis.call('DEL', 'a')"],
    [35, "redis.call('MOVE', 'a', 1) redis.call('SELECT', 1) redis.call('DEL', 'a') redis.call('SELECT', 0)"],
  ]) {
    const script = `for i = 1, ${count} do redis.call('RPUSH', 'a', ('x'):rep(1e6)) ${removal} end`;
    assert.match(smallClient(introducedIn.freeMemoryBudgets).run("EVAL", script, 0), /TOO_LARGE/);
  }
});

test("a string that RESTORE replaces is charged once, and a collection each time", () => {
  const restoreRepeatedly = (create: string): string => {
    const client = smallClient(introducedIn.freeMemoryBudgets);
    client.run(create, "a", Buffer.alloc(1e6));
    const script = "for i = 1, 60 do redis.call('RESTORE', 'b', 0, ARGV[1], 'REPLACE') end return 1";
    return client.run("EVAL", script, 0, client.reply("DUMP", "a") as Buffer);
  };
  assert.equal(restoreRepeatedly("SET"), "1");
  assert.match(restoreRepeatedly("RPUSH"), /can hold for a rollback/);
});

test("RESTORE accepts a collection above the budget of DUMP if it fits, but not in a script or an old log entry", () => {
  const dump = (kind: "list" | "zset"): Buffer => {
    const out = new Output();
    const writer = new ValueWriter(out, 9);
    writer.begin(kind, 400, false);
    for (let i = 0; i < 400; i++) {
      const element = Buffer.from(`${i}`.padEnd(1e5));
      if (kind === "list") writer.item(element, 0, element.length);
      else writer.member(element, 0, element.length, i);
    }
    writer.end();
    return finishDump(out, 9);
  };
  const client = smallClient();
  const list = dump("list");
  assert.match(client.run("RESTORE", "a", 0, list), /TOO_LARGE/);
  client.engine.raiseVersion(introducedIn.freeMemoryBudgets);
  assert.match(client.transaction(["RESTORE", "a", 0, list])[0]!, /TOO_LARGE/);
  assert.match(client.run("RESTORE", "a", 0, dump("zset")), /TOO_LARGE/);
  assert.equal(client.run("RESTORE", "a", 0, list), "OK");
  assert.equal(client.reply("LLEN", "a"), 400);
});
