import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { reloadFault } from "../../src/engine/snapshot/reload.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { encodeFunctions } from "../../src/rdb/functions.ts";
import { commandOf, EngineClient, newestClient } from "../support/engine/harness.ts";
import { payload } from "../support/rdb/old-forms.ts";
import { withLimits } from "../support/with-limits.ts";
import { restored } from "./member.ts";
import { times } from "./values.ts";

test("SORT rejects a destination key that is too long", () => {
  const client = newestClient();
  client.run("RPUSH", "list", 2, 1);
  assert.match(client.run("SORT", "list", "STORE", "k".repeat(limits.keyBytesMax + 1)), /^-TOO_LARGE a key/);
  assert.equal(client.run("SORT", "list", "STORE", "k".repeat(limits.keyBytesMax)), "2");
  assert.equal(reloadFault(client.engine), "");
});

test("SORT rejects patterns that multiply its work or its result", () => {
  const client = newestClient();
  client.run("RPUSH", "list", ...times(20_000, () => 0));
  client.run("SETRANGE", "value0", 1 << 20, "1");
  const gets = times(1000, () => ["GET", "#"]).flat();
  const lookups = times(2000, () => ["GET", "value*"]).flat();
  assert.match(client.run("SORT", "list", ...lookups, "STORE", "to"), /^-TOO_LARGE SORT would take longer/);
  assert.match(
    client.run("SORT", "list", "BY", `${"k".repeat(600_000)}*`),
    /^-TOO_LARGE SORT would take longer/,
  );
  withLimits({ multipliedBytesMax: 64 << 20 }, () => {
    assert.match(client.run("SORT", "list", "GET", "value*", "STORE", "to"), /^-TOO_LARGE SORT may read/);
    assert.match(client.run("SORT", "list", "BY", "value*", "ALPHA"), /^-TOO_LARGE SORT may read/);
  });
  assert.equal(client.run("EXISTS", "to"), "0");
  assert.equal(client.run("SORT", "list", "LIMIT", 0, 2, ...gets, "GET", "value*", "STORE", "to"), "2002");
});

test("set operations reject a large set that is named thousands of times", () => {
  const client = newestClient();
  client.run("SADD", "set", "m".repeat(8 << 20));
  const keys = times(5000, () => "set");
  assert.match(client.run("SUNIONSTORE", "to", ...keys), /^-TOO_LARGE SUNIONSTORE would take longer/);
  assert.match(
    client.run("ZINTERSTORE", "to", keys.length, ...keys),
    /^-TOO_LARGE ZINTERSTORE would take longer/,
  );
  assert.equal(client.run("SUNIONSTORE", "to", ...keys.slice(0, 40)), "1");
});

test("SINTER with many keys needs no stack for them", () => {
  const client = newestClient();
  const keys = times(30_000, String);
  // Recurses until the stack overflows, then unwinds by less than 30,000 arguments need.
  const descend = (): number => {
    let height = 0;
    try {
      height = descend() + 1;
    } catch {}
    if (height === 1500) reply = sinter();
    return height;
  };
  const args = encodeArguments(["SINTER", ...keys].map((word) => Buffer.from(word)));
  const sinter = (): string =>
    String(client.engine.executor.execute(commandOf(["SINTER", 0]), args, 0, new ReplyWriter()));
  let reply = "";
  descend();
  assert.equal(reply, "undefined");
});

test("XREADGROUP rejects a long consumer name for many streams", () => {
  const client = newestClient();
  client.run("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM");
  const read = (count: number): string =>
    client.run(
      "XREADGROUP",
      "GROUP",
      "group",
      "c".repeat(1 << 20),
      "STREAMS",
      ...times(count, () => "stream"),
      ...times(count, () => ">"),
    );
  assert.match(read(2000), /^-TOO_LARGE the group and consumer names/);
  assert.equal(read(30), "nil");
});

test("XCLAIM stops building a reply that no client can receive, and still claims every entry", () => {
  const client = newestClient();
  client.run("XADD", "stream", "1-0", ...times(2000, () => "x".repeat(1000)));
  client.run("XGROUP", "CREATE", "stream", "group", 0);
  const words = ["XCLAIM", "stream", "group", "consumer", "0", ...times(1000, () => "1-0"), "FORCE"];
  const out = new ReplyWriter();
  out.muted = true;
  client.engine.executor.execute(
    commandOf(words),
    encodeArguments(words.map((word) => Buffer.from(word))),
    0,
    out,
  );
  assert.ok(out.bulkBytes < 2 * limits.outputBytesMax, `${out.bulkBytes} bytes`);
  assert.equal(client.run("XPENDING", "stream", "group", "-", "+", 1), '[["1-0", "consumer", 0, 1001]]');
});

test("FUNCTION RESTORE stops decompressing at the size limit of all libraries", () => {
  const library = encodeFunctions([Buffer.alloc(1 << 20)]).subarray(0, -10);
  const body = Buffer.concat(times(100, () => library));
  const reply = newestClient().run("FUNCTION", "RESTORE", payload(body[0]!, body.subarray(1)));
  assert.match(reply, /^-TOO_LARGE all libraries/);
});

test("FLUSHDB keeps the same history on members whose records take different amounts of memory", () => {
  const client = newestClient();
  // A value that shrinks a little keeps its slot. A snapshot gives it a smaller one.
  for (const bytes of [1, 130_000, 110_000])
    for (let i = 0; i < 130; i++) client.run("SET", i, Buffer.alloc(bytes));
  client.run("ETCD", "KEEP", "");
  const other = new EngineClient(restored(client.engine));
  const [used, packed] = [client, other].map(({ engine }) => engine.keyspaces[0]!.arena.usedBytes);
  assert.ok(used! > 16 << 20 && packed! < 16 << 20, `${used} and ${packed} bytes`);
  for (const member of [client, other]) member.run("FLUSHDB");
  assert.equal(stateHash(client.engine), stateHash(other.engine));
});
