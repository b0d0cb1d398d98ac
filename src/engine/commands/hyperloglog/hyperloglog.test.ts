import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

/** The value in Redis 7.0.15 after PFADD k a b c, and after a subsequent PFCOUNT. */
const changed = "48594c4c010000000000000000000080" + "60f38050b1844bfb80425a";
const counted = "48594c4c010000000300000000000000" + "60f38050b1844bfb80425a";

const corrupted = "-INVALIDOBJ Corrupted HLL object detected";
const noSketch = "-WRONGTYPE Key is not a valid HyperLogLog string value.";

function hex(key: string): string {
  return (c.reply("GET", key) as Buffer).toString("hex");
}

function numbers(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}

test("PFADD and PFMERGE store the same bytes as Redis", () => {
  assert.equal(c.run("PFADD", "k", "a", "b", "c"), "1");
  assert.equal(hex("k"), changed);
  assert.equal(c.run("PFMERGE", "copy", "k", "absent"), "OK");
  assert.equal(hex("copy"), changed);
  assert.equal(c.run("OBJECT", "ENCODING", "copy"), '"raw"');
});

test("PFADD returns whether a register changed, and a new key counts as a change", () => {
  assert.equal(c.run("PFADD", "k"), "1");
  assert.equal(c.run("PFCOUNT", "k"), "0");
  assert.equal(c.run("PFADD", "k"), "0");
  assert.equal(c.run("PFADD", "k", "a"), "1");
  assert.equal(c.changes("PFADD", "k", "a"), false);
});

test("PFCOUNT uses an estimate cached by Redis, but never writes one", () => {
  c.run("SET", "k", Buffer.from(changed, "hex"));
  assert.equal(c.changes("PFCOUNT", "k"), false);
  assert.equal(c.run("PFCOUNT", "k"), "3");
  assert.equal(hex("k"), changed);
  const seven = Buffer.from(counted, "hex");
  seven[8] = 7;
  c.run("SET", "k", seven);
  assert.equal(c.run("PFCOUNT", "k"), "7");
  assert.equal(c.run("PFCOUNT", "k", "absent"), "3");
  c.run("PFADD", "k", "d");
  assert.equal(c.run("PFCOUNT", "k"), "4");
});

test("conversion to the dense encoding at 3,000 bytes keeps the count and the deadline", () => {
  c.run("PFADD", "k");
  c.run("EXPIRE", "k", 100);
  c.run("PFADD", "dense");
  assert.equal(c.run("PFDEBUG", "TODENSE", "dense"), "1");
  assert.equal(c.run("PFDEBUG", "TODENSE", "dense"), "0");
  let last = 0;
  for (let i = 0; c.run("PFDEBUG", "ENCODING", "k") === "sparse"; i += 50) {
    last = Number(c.run("STRLEN", "k"));
    for (const key of ["k", "dense"]) c.run("PFADD", key, ...numbers(i, i + 50));
    assert.equal(c.run("PFCOUNT", "k"), c.run("PFCOUNT", "dense"));
  }
  assert.ok(last > limits.sparseSketchBytesMax - 200 && last <= limits.sparseSketchBytesMax, `${last}`);
  assert.equal(c.run("STRLEN", "k"), "12304");
  assert.equal(hex("k"), hex("dense"));
  assert.equal(c.run("TTL", "k"), "100");
});

test("a merge has a dense result if one of its keys is dense, and estimates the union", () => {
  c.run("PFADD", "small", ...numbers(0, 100));
  c.run("PFADD", "large", ...numbers(50, 20_000));
  const together = Number(c.run("PFCOUNT", "small", "large"));
  assert.ok(Math.abs(together - 20_000) < 600, `${together}`);
  assert.equal(c.run("PFMERGE", "small", "large"), "OK");
  assert.equal(c.run("PFDEBUG", "ENCODING", "small"), "dense");
  assert.equal(c.run("PFCOUNT", "small"), String(together));
  assert.equal(c.run("PFMERGE", "empty"), "OK");
  assert.equal(c.run("PFCOUNT", "empty"), "0");
});

test("a value that is not a HyperLogLog is rejected", () => {
  c.run("SET", "text", "HYLL");
  c.run("SET", "number", 1);
  c.run("PFADD", "k", "a");
  c.run("COPY", "k", "length");
  c.run("SETRANGE", "length", 4, "\0");
  c.run("COPY", "k", "encoding");
  c.run("SETRANGE", "encoding", 4, "\x02");
  for (const key of ["text", "number", "length", "encoding"]) {
    for (const line of [
      `PFADD ${key} a`,
      `PFADD ${key}`,
      `PFCOUNT ${key}`,
      `PFCOUNT k ${key}`,
      `PFMERGE k ${key}`,
    ]) {
      assert.equal(c.run(...line.split(" ")), noSketch, line);
    }
  }
});

test("a HyperLogLog with one register too many or too few is reported as corrupted and left unchanged", () => {
  c.run("PFADD", "k", "a", "b", "c");
  c.run("COPY", "k", "more");
  c.run("APPEND", "more", "\0");
  c.run("SET", "fewer", Buffer.from(changed, "hex").subarray(0, -2));
  for (const key of ["more", "fewer"]) {
    const before = hex(key);
    for (const line of [`PFCOUNT ${key}`, `PFCOUNT k ${key}`, `PFMERGE k ${key}`, `PFDEBUG TODENSE ${key}`]) {
      assert.equal(c.run(...line.split(" ")), corrupted, line);
    }
    assert.equal(hex(key), before);
  }
  assert.equal(c.run("PFADD", "fewer", ...numbers(0, 50)), corrupted);
  c.run("SET", "long", Buffer.concat([Buffer.from(changed, "hex"), Buffer.alloc(100_000)]));
  assert.equal(c.run("PFADD", "long", "x"), corrupted);
  assert.equal(c.run("PFCOUNT", "long"), corrupted);
});

test("PFDEBUG shows runs and registers", () => {
  c.run("PFADD", "k", "a", "b", "c");
  assert.equal(c.run("PFDEBUG", "DECODE", "k"), '"Z:8436 v:1,1 Z:4274 v:2,1 Z:3068 v:1,1 Z:603"');
  const registers = c.reply("PFDEBUG", "GETREG", "k") as number[];
  assert.equal(registers.length, 16_384);
  assert.deepEqual([registers[8_436], registers[12_711], registers[15_780]], [1, 2, 1]);
  assert.equal(c.run("PFDEBUG", "DECODE", "k"), "-ERR HLL encoding is not sparse");
  assert.equal(c.run("PFDEBUG", "FOO", "k"), "-ERR Unknown PFDEBUG subcommand 'FOO'");
  assert.equal(c.run("PFDEBUG", "ENCODING", "absent"), "-ERR The specified key does not exist");
});
