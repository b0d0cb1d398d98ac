import assert from "node:assert/strict";
import { test } from "node:test";
import { dump, firstDifference } from "../../../test/support/engine/dump.ts";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { chunksOf, fresh, variety } from "../../../test/support/engine/snapshot-chunks.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Engine } from "../engine.ts";
import { loadChunk } from "./chunk.ts";
import { stateHash } from "./state-hash.ts";

test("records of every shape are encoded in a chunk exactly as documented", () => {
  const client = new EngineClient();
  client.now = 0x0123_4567_89ab;
  client.db = 9;
  client.run("SET", "ab", "xyz", "PX", 1);
  client.run("SETRANGE", "ab", 0, "X");
  const expected = [
    ..."01".split(" "),
    "79 0200 03000000 020000000000",
    "ac89674523010000",
    "010000000000 020000000000",
    "6162 58797a",
  ];
  const [chunk] = chunksOf(client.engine);
  assert.equal(chunk!.toString("hex"), expected.join("").replaceAll(" ", ""));
});

test("sessions are encoded in a chunk exactly as documented, and round-trip", () => {
  const client = new EngineClient();
  client.now = 0x0123_4567_89ab;
  assert.equal(client.run("SESSION", "OPEN", 0x55), "1");
  client.run("SESSION", "ID", 1, 7, 5, "INCR", "n");
  client.run("SET", "long", "v".repeat(limits.sessionReplyBytesMax));
  client.run("SESSION", "ID", 1, 0x1234_5678_9abc, 6, "GETDEL", "long");
  client.run("DEL", "n");
  const expected = [
    "02",
    "010000000000 55000000 008a674523010000",
    "060000000000 02000000",
    "070000000000 04000000 3a310d0a",
    "bc9a78563412 ffffffff",
  ];
  const [chunk] = chunksOf(client.engine);
  assert.equal(chunk!.toString("hex"), expected.join("").replaceAll(" ", ""));
  const other = new EngineClient(fresh(client.engine));
  loadChunk(other.engine, chunk!);
  assert.equal(stateHash(other.engine), stateHash(client.engine));
  assert.throws(() => loadChunk(other.engine, chunk!), {
    message: /at byte 1: a second session with the same id/,
  });
  other.now = client.now;
  assert.equal(other.run("SESSION", "ID", 1, 7, 6, "INCR", "n"), "1");
  assert.match(other.run("SESSION", "ID", 1, 0x1234_5678_9abc, 6, "INCR", "n"), /^-REPLY_NOT_KEPT/);
  assert.equal(other.run("SESSION", "ID", 1, 8, 6, "INCR", "n"), "1");
});

test("an impossible session is refused, and the error says where", () => {
  const client = new EngineClient();
  client.run("SESSION", "OPEN", 50);
  client.run("SESSION", "ID", 1, 2, 2, "INCR", "n");
  client.run("DEL", "n");
  const [chunk] = chunksOf(client.engine);
  const corrupted = (value: number, from: number, to = from + 1): Buffer =>
    Buffer.from(chunk!).fill(value, from, to);
  const cases: readonly (readonly [Buffer, RegExp])[] = [
    [corrupted(0, 1), /at byte 1: a session with the id 0/],
    [corrupted(0, 7), /a session of 0 ms/],
    [corrupted(255, 10), /a session of 4278190130 ms/],
    [corrupted(255, 17), /a deadline at/],
    [corrupted(0, 19), /whose lowest sequence is 0/],
    [corrupted(3, 19), /at byte 29: a reply to write 2/],
    [corrupted(255, 26), /a session of 65281 replies/],
    [corrupted(255, 37), /at byte 29: the chunk ends within a session/],
    [Buffer.concat([corrupted(16, 37), Buffer.alloc(1 << 21)]), /a reply of 1048580 bytes/],
    [chunk!.subarray(0, chunk!.length - 1), /at byte 29: the chunk ends within a session/],
    [chunk!.subarray(0, 20), /at byte 1: the chunk ends within a session/],
  ];
  for (const [bytes, message] of cases)
    assert.throws(() => loadChunk(fresh(client.engine), bytes), { name: "KvorumError", message });
});

test("revisions, versions and deadlines beyond 32 bits round-trip", () => {
  const engine = new Engine([1, 2]);
  engine.beginLoading(2 ** 40 + 7, limits.deadlineMsMax - 1000, [1]);
  const metadata = {
    created: 2 ** 33 + 1,
    modified: 2 ** 40 + 7,
    version: 2 ** 47 + 3,
    flags: 0,
  };
  const key = Buffer.from("a");
  assert.ok(engine.keyspaces[0]!.restore({ ...metadata, deadline: limits.deadlineMsMax }, key, 0, 1, 1));
  const other = fresh(engine);
  for (const chunk of chunksOf(engine)) loadChunk(other, chunk);
  assert.equal(firstDifference(dump(other), dump(engine)), undefined);
  assert.match(dump(other)[1]!, /^0 a 9007199254740991 8589934593 1099511627783 140737488355331 /);
});

test("an absolute deadline is restored as absolute", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(2);
  client.run("SET", "point", "v", "PXAT", client.now + 5000);
  client.run("SET", "span", "v", "PX", 5000);
  const other = new EngineClient(new Engine([1, 2]));
  other.engine.beginLoading(client.engine.revision, client.now, [2], 2, 0);
  for (const chunk of chunksOf(client.engine)) loadChunk(other.engine, chunk);
  assert.ok(other.engine.setWallAhead(-3000));
  assert.deepEqual([other.run("PTTL", "point"), other.run("PTTL", "span")], ["8000", "5000"]);
});

test("chunks can be loaded in any order", () => {
  const client = new EngineClient();
  for (let i = 0; i < 6000; i++) client.run("SET", `key:${i}`, "x".repeat(100), "PX", 1 + i);
  const chunks = chunksOf(client.engine);
  assert.ok(chunks.length > 4);
  const other = fresh(client.engine);
  for (const chunk of chunks.toReversed()) loadChunk(other, chunk);
  assert.equal(firstDifference(dump(other), dump(client.engine)), undefined);
});

test("chunks respect the size limit, except those with a single larger record", () => {
  const client = new EngineClient();
  for (let i = 0; i < 200; i++) client.run("SET", `key:${i}`, "x".repeat(i * 40));
  for (const size of [131_000, 131_030, 131_072, 262_144, 344_000, 1_000_000])
    client.run("SET", `large:${size}`, "x".repeat(size));
  const chunks = chunksOf(client.engine);
  for (const chunk of chunks)
    assert.ok(chunk.length <= limits.chunkBytes || chunk.indexOf("large:") === 14, `${chunk.length}`);
  assert.ok(chunks.length < 20, `${chunks.length} chunks`);
});

test("a chunk that was already loaded, or that repeats a loaded key, is rejected", () => {
  const { engine } = variety();
  const other = fresh(engine);
  const [chunk] = chunksOf(engine);
  loadChunk(other, chunk!);
  assert.throws(() => loadChunk(other, chunk!), { message: /at byte 1: a second record of the same key/ });
});

test("an impossible record is refused, and the error says where", () => {
  const client = new EngineClient();
  client.run("SET", "key", "value", "PX", 5);
  client.run("SET", "key", "value", "PX", 5);
  const [chunk] = chunksOf(client.engine);
  const corrupted = (value: number, from: number, to = from + 1): Buffer =>
    Buffer.from(chunk!).fill(value, from, to);
  const cases: readonly (readonly [Buffer, RegExp])[] = [
    [Buffer.alloc(0), /kind undefined/],
    [corrupted(3, 0), /at byte 0: a chunk of kind 3, which this version does not know/],
    [corrupted(239, 1), /a damaged value, or one of an unknown type/],
    [corrupted(3, 8), /revisions 1 to 3 in a state of revision 2/],
    [corrupted(3, 22), /revisions 3 to 2/],
    [corrupted(0, 22), /revisions 0 to 2/],
    [corrupted(0, 28), /never written/],
    [corrupted(127, 14, 22), /a deadline at 91872019504357/],
    [corrupted(128, 14, 22), /a deadline at -91872019504357/],
    [corrupted(0, 14, 22), /a deadline at 0/],
    [chunk!.subarray(0, chunk!.length - 1), /at byte 1: the chunk ends within a record/],
    [chunk!.subarray(0, 10), /at byte 1: the chunk ends within a record/],
    [Buffer.concat([chunk!, Buffer.from([0])]), /at byte 42: the chunk ends within a record/],
  ];
  for (const [bytes, message] of cases) {
    assert.throws(
      () => loadChunk(fresh(client.engine), bytes),
      (error: unknown) => {
        assert.ok(error instanceof KvorumError);
        assert.match(error.message, message);
        return true;
      },
    );
  }
  loadChunk(fresh(client.engine), chunk!);
});
