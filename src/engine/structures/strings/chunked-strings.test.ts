import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../sim/prng.ts";
import {
  argumentsOf,
  clientWithTimeLimit,
  commandOf,
  decode,
  EngineClient,
  newestClient,
  type Word,
} from "../../../../test/support/engine/harness.ts";
import { loadedCopy, startSnapshot } from "../../../../test/support/engine/snapshot-chunks.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { datasetDigest } from "../../snapshot/redis-digest.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { introducedIn } from "../../version.ts";
import { chunkBytes, chunkNodeBytes, StringReader } from "./string-reader.ts";

const lastBit = 2 ** 32 - 1;

function contiguousClient(): EngineClient {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.chunkedStrings - 1);
  return client;
}

function randomCommand(random: Prng): Word[] {
  const key = (): string => random.pick(["a", "b", "c"]);
  const byte = (): number => Math.max(0, random.below(24) * chunkBytes + random.below(12) - 6);
  const bit = (): number => byte() * 8 + random.below(8);
  const text = (): Buffer => Buffer.alloc(random.pick([1, 9, 9_000]), random.pick([0, 49, 255]));
  const operator = random.pick(["AND", "OR", "XOR", "DIFF", "DIFF1", "ANDOR", "ONE"]);
  if (random.chance(0.3))
    return random.pick([
      ["SETBIT", key(), bit(), random.below(2)],
      ["SETRANGE", key(), byte(), text()],
    ]);
  return random.pick([
    ["BITFIELD", key(), "INCRBY", "i64", bit(), -3, "SET", "u13", bit(), 4_097, "GET", "i64", bit()],
    ["APPEND", key(), text()],
    ["BITOP", operator, key(), key(), key(), key()],
    ["BITOP", "NOT", key(), key()],
    ["GETBIT", key(), bit()],
    ["BITCOUNT", key(), bit(), bit(), "BIT"],
    ["BITPOS", key(), random.below(2), bit(), bit(), "BIT"],
    ["BITPOS", key(), random.below(2), byte()],
    ["GETRANGE", key(), byte(), byte()],
    [random.pick(["GET", "GETDEL", "STRLEN", "DIGEST", "DUMP", "BITCOUNT"]), key()],
    [random.pick(["TYPE", "INCR", "PFCOUNT", "LLEN", "XLEN", "HGETALL", "TTL"]), key()],
    random.pick([
      ["COPY", key(), key(), "REPLACE"],
      ["RENAME", key(), key()],
      ["EXPIRE", key(), 100],
      ["GETSET", key(), "x"],
    ]),
    random.pick([
      ["MGET", key(), key()],
      ["RANGE", "PREFIX", ""],
      ["SCAN", 0, "TYPE", "string"],
      ["OBJECT", "ENCODING", key()],
      ["LCS", key(), "short"],
      ["SORT", "list", "ALPHA", "GET", "*"],
      ["DELEX", key(), "IFEQ", "x"],
    ]),
  ]);
}

test("chunked strings give the same replies as contiguous ones, also in transactions and during snapshots", () => {
  const random = new Prng(1);
  const [chunked, contiguous] = [newestClient(), contiguousClient()];
  for (const client of [chunked, contiguous]) {
    client.run("RPUSH", "list", "a", "b");
    client.run("SET", "short", "11");
  }
  for (let round = 0; round < testSize(15, 500); round++) {
    const advance = startSnapshot(chunked.engine, () => {});
    for (let i = 0; i < 60; i++) {
      const words = randomCommand(random);
      const run = (client: EngineClient): string =>
        i % 3 === 0 ? client.transaction(words).join() : client.run(...words);
      assert.ok(run(chunked) === run(contiguous), `round ${round}: ${words.join(" ").slice(0, 80)}`);
    }
    while (advance(100));
    assert.equal(chunked.engine.revision, contiguous.engine.revision);
    assert.equal(datasetDigest(chunked.engine), datasetDigest(contiguous.engine));
  }
  assert.ok(chunked.engine.keyspaces[0]!.nodes.residentBytes > 0);
});

test("a bitmap has 2^32 bits, and its gaps take no memory", () => {
  const c = newestClient();
  assert.equal(c.reply("SETBIT", "k", lastBit, 1), 0);
  assert.equal(c.reply("BITOP", "OR", "k", "k", "absent"), 2 ** 29);
  assert.equal(c.reply("BITPOS", "k", 1), lastBit);
  assert.equal(c.reply("BITCOUNT", "k"), 1);
  assert.equal(c.run("BITFIELD", "k", "GET", "u4", lastBit - 1), "[4]");
  assert.ok(Number(c.reply("MEMORY", "USAGE", "k")) < 2 * chunkNodeBytes);
  assert.match(c.run("RANGE", "PREFIX", "k"), /"\(large-string\)"/);
  assert.match(c.run("EVAL", "return redis.call('GET', 'k')", 0), /TOO_LARGE GET .* GETRANGE/);
  assert.match(c.run("SETBIT", "k", lastBit + 1, 1), /out of range/);
  assert.match(c.run("APPEND", "k", "x"), /exceeds maximum/);
  assert.match(contiguousClient().run("SETBIT", "k", 2 ** 29, 1), /out of range/);
});

/** Stores 3 MiB of 1 bits in chunks at the key "k". */
function withOnes(c: EngineClient): EngineClient {
  c.run("SET", "k", Buffer.alloc(3 << 20, 255));
  c.run("SETRANGE", "k", 0, Buffer.of(255));
  return c;
}

test("an edit copies one chunk for a snapshot or a rollback", () => {
  const c = withOnes(clientWithTimeLimit(20));
  const keyspace = c.engine.keyspaces[0]!;
  const advance = startSnapshot(c.engine, (copy) => assert.equal(copy.reply("BITPOS", "k", 0), 24 << 20));
  const { usedBytes } = keyspace;
  assert.deepEqual(c.transaction(["SETBIT", "k", 9, 0]), ["1"]);
  const copiedBytes = keyspace.usedBytes - usedBytes;
  assert.ok(copiedBytes >= chunkNodeBytes && copiedBytes < 2 * chunkNodeBytes);
  while (advance(100));

  c.run("SET", "contiguous", Buffer.alloc(100_000, 1));
  const script = `for _, key in ipairs(KEYS) do redis.call('SETRANGE', key, 5, 'x') redis.call('SETBIT', key, 4e9, 1) end
    while true do end`;
  c.run("SCRIPT", "LOAD", script);
  const hash = stateHash(c.engine);
  assert.match(c.run("EVAL", script, 3, "k", "contiguous", "new"), /TOO_LARGE/);
  assert.equal(stateHash(c.engine), hash);
});

test("the chunks that BITOP allocates count toward the time limit", () => {
  const c = clientWithTimeLimit(20);
  const invert = "return redis.call('BITOP', 'NOT', 'inverse', 'k')";
  c.run("SETBIT", "k", 2 ** 24 - 1, 1);
  assert.equal(c.reply("EVAL", invert, 0), 2 ** 21);
  c.run("SETBIT", "k", 2 ** 26 - 1, 1);
  assert.match(c.run("EVAL", invert, 0), /TOO_LARGE/);
});

test("BITOP and BITCOUNT run in slices, and BITCOUNT sees no later write", () => {
  const c = withOnes(newestClient());
  c.run("BITOP", "AND", "k", "k", "k");
  assert.ok(c.turns > 2);
  const [words, out] = [["BITCOUNT", "k"], new ReplyWriter()];
  const slice = c.engine.executor.execute(commandOf(words), argumentsOf(words), 0, out)!;
  c.run("SETBIT", "k", 23 << 20, 0);
  c.run("DEL", "k");
  while (!slice());
  assert.deepEqual(decode(out), [24 << 20]);
});

test("DUMP compresses gaps if that makes the payload shorter", () => {
  const c = withOnes(newestClient());
  for (const offset of [(3 << 20) + 20_000, 5 << 20]) {
    c.run("SETRANGE", "k", offset, "end");
    const payload = c.reply("DUMP", "k") as Buffer;
    assert.ok(payload.length < Math.min(offset + 30, 4 << 20));
    assert.equal(c.run("RESTORE", "copy", 0, payload, "REPLACE"), "OK");
    assert.equal(c.reply("DELEX", "k", "IFNE", c.reply("GET", "copy") as Buffer), 0);
  }
});

test("deleting or replacing a chunked string frees its memory at once", () => {
  const c = newestClient();
  const { nodes } = c.engine.keyspaces[0]!;
  withOnes(c).run("DEL", "k");
  assert.equal(nodes.usedBytes, 0);
  withOnes(c).transaction(["SET", "k", "v"]);
  assert.equal(nodes.usedBytes, 0);
});

test("the history and conditions see the value of a chunked string", () => {
  const c = newestClient();
  c.run("ETCD", "KEEP", "");
  c.run("SETBIT", "k", 800_000, 1);
  const [before, { revision }] = [c.reply("RANGE", "PREFIX", "k"), c.engine];
  const value = c.reply("GET", "k") as Buffer;
  assert.deepEqual(c.transaction(["IF", "k", "VALUE", "=", value]), ["1"]);
  assert.deepEqual(c.transaction(["IF", "k", "VALUE", ">", value.subarray(0, 9)]), ["1"]);
  c.run("DEL", "k");
  assert.deepEqual(c.reply("RANGE", "PREFIX", "k", "AT", revision), before);
});

test("a member that has loaded a snapshot counts the same steps", () => {
  const random = new Prng(2);
  const original = newestClient();
  const script = `for _, bit in ipairs(ARGV) do redis.call('SETBIT', 'k', bit, 1) end
    redis.call('BITOP', 'OR', 'copy', 'k') return tostring(os.clock())`;
  for (let round = 0; round < testSize(8, 100); round++) {
    const loaded = new EngineClient(loadedCopy(original.engine));
    const advance = startSnapshot(original.engine, () => {});
    const bits = Array.from({ length: 60 }, () => random.below(600) * 8 * chunkBytes + round);
    const steps = original.run("EVAL", script, 0, ...bits);
    assert.match(steps, /^"\d/);
    assert.equal(loaded.run("EVAL", script, 0, ...bits), steps);
    while (advance(100));
  }
});

test("an etcd put that keeps the value does not fill its gaps", () => {
  const [chunked, contiguous] = [newestClient(), contiguousClient()].map((c) => {
    c.run("ETCD", "KEEP", "");
    c.run("SETBIT", "k", 800_000, 1);
    c.run("EXPIRE", "k", 100);
    c.run("ETCD", "LEASEGRANT", Buffer.of(8, 100, 16, 7));
    // A put of "k" with ignore_value: with lease 7, with ignore_lease, and without a lease.
    const states = [[24, 7], [48, 1], []].map((fields) => {
      c.run("ETCD", "PUT", Buffer.of(10, 1, 107, 40, 1, ...fields));
      const past = c.reply("RANGE", "PREFIX", "k", "AT", c.engine.revision - 1);
      return [past, c.reply("RANGE", "PREFIX", "k"), c.reply("TTL", "k")];
    });
    return { states, bytes: Number(c.reply("MEMORY", "USAGE", "k")) };
  });
  assert.deepEqual(chunked!.states, contiguous!.states);
  assert.ok(chunked!.bytes < 2 * chunkNodeBytes);
});

test("SORT does not expand chunked strings for a reply that is dropped", (t) => {
  const c = newestClient();
  c.run("SETBIT", "k", 800_000, 1);
  c.run("RPUSH", "list", "k", "k");
  const { mock } = t.mock.method(StringReader.prototype, "copyTo");
  const [words, out] = [["SORT", "list", "ALPHA", "GET", "*"], new ReplyWriter()];
  out.muted = true;
  const slice = c.engine.executor.execute(commandOf(words), argumentsOf(words), 0, out);
  while (slice !== undefined && !slice());
  assert.ok(out.bulkBytes > 200_000);
  assert.equal(mock.callCount(), 0);
});
