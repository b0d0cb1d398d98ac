import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { limitsOf } from "../../replicated-limits.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

const noOffset = "-ERR bit offset is not an integer or out of range";
const noBit = "-ERR bit is not an integer or out of range";
const noInteger = "-ERR value is not an integer or out of range";
const syntax = "-ERR syntax error";

/** Runs command lines and compares the replies. */
function answers(...lines: readonly (readonly [line: string, answer: string])[]): void {
  for (const [line, answer] of lines) assert.equal(c.run(...line.split(" ")), answer, line);
}

test("SETBIT returns the old bit and extends the value as needed", () => {
  answers(
    ["SETBIT k 9 1", "0"],
    ["SETBIT k 9 1", "1"],
    ["GETBIT k 9", "1"],
    ["GETBIT k 8", "0"],
    ["GETBIT k 4294967295", "0"],
    ["GETBIT absent 0", "0"],
    ["SETBIT k 9 0", "1"],
    ["STRLEN k", "2"],
    ["SETBIT zeros 30 0", "0"],
    ["STRLEN zeros", "4"],
  );
});

test("SETBIT rejects invalid bits and offsets beyond the maximum value length", () => {
  const last = limitsOf(1).elementBytesMax * 8 - 1;
  answers(
    ["SETBIT k -1 1", noOffset],
    ["SETBIT k x 1", noOffset],
    ["SETBIT k #1 1", noOffset],
    ["SETBIT k 0 2", noBit],
    ["SETBIT k 0 x", noBit],
    [`SETBIT k ${last + 1} 1`, noOffset],
    ["GETBIT k 4294967296", noOffset],
    ["EXISTS k", "0"],
    [`SETBIT k ${last} 1`, "0"],
    ["STRLEN k", String(limitsOf(1).elementBytesMax)],
    [`BITPOS k 1`, String(last)],
    ["BITCOUNT k", "1"],
    [`BITFIELD k SET u2 ${last} 1`, noOffset],
    [`BITFIELD k GET u2 ${last}`, "[2]"],
  );
});

test("setting a bit that is already set changes nothing", () => {
  c.run("SET", "k", "a");
  assert.equal(c.changes("SETBIT", "k", "1", "1"), false);
  assert.equal(c.changes("BITFIELD", "k", "SET", "u8", "0", "97"), false);
  assert.equal(c.changes("BITFIELD", "k", "OVERFLOW", "FAIL", "SET", "u1", "0", "5"), false);
  assert.equal(c.changes("SETBIT", "k", "0", "1"), true);
  assert.equal(c.changes("SETBIT", "k", "100", "0"), true);
});

test("BITCOUNT and BITPOS take ranges of bytes and of bits", () => {
  c.run("SET", "k", "foobar");
  c.run("SET", "ones", Buffer.alloc(3, 0xff));
  c.run("SET", "empty", "");
  answers(
    ["BITCOUNT k", "26"],
    ["BITCOUNT k 0 0", "4"],
    ["BITCOUNT k 1 1 BYTE", "6"],
    ["BITCOUNT k 5 30 BIT", "17"],
    ["BITCOUNT k -1 -2", "0"],
    ["BITCOUNT k 0", syntax],
    ["BITCOUNT k 0 1 x", syntax],
    ["BITCOUNT k x 1", noInteger],
    ["BITCOUNT absent 0 1 x", "0"],
    ["BITPOS ones 0", "24"],
    ["BITPOS ones 0 0", "24"],
    ["BITPOS ones 0 0 -1", "-1"],
    ["BITPOS ones 1 2", "16"],
    ["BITPOS ones 1 7 15 BIT", "7"],
    ["BITPOS ones 0 5 5", "-1"],
    ["BITPOS empty 0", "-1"],
    ["BITPOS absent 0", "0"],
    ["BITPOS absent 1", "-1"],
    ["BITPOS k 2", "-ERR The bit argument must be 1 or 0."],
    ["BITPOS k 0 1 2 x", syntax],
  );
});

test("BITOP combines values of any length, and deletes the destination if the result is empty", () => {
  c.run("SET", "long", Buffer.from("ff0ff0aa5533", "hex"));
  c.run("SET", "short", Buffer.from("0fff0f", "hex"));
  const joined = (...words: string[]): string => {
    assert.equal(c.run("BITOP", ...words.slice(0, 1), "to", ...words.slice(1)), "6");
    return (c.reply("GET", "to") as Buffer).toString("hex");
  };
  assert.equal(joined("AND", "long", "short"), "0f0f00000000");
  assert.equal(joined("and", "absent", "long"), "000000000000");
  assert.equal(joined("OR", "long", "short", "absent"), "ffffffaa5533");
  assert.equal(joined("XOR", "long", "short"), "f0f0ffaa5533");
  assert.equal(joined("NOT", "long"), "00f00f55aacc");
  assert.equal(joined("XOR", "to", "long"), "ffffffffffff");
  c.run("EXPIRE", "to", 100);
  answers(
    ["BITOP OR to to", "6"],
    ["TTL to", "-1"],
    ["BITOP OR to absent", "0"],
    ["EXISTS to", "0"],
    ["BITOP NOT to long short", "-ERR BITOP NOT must be called with a single source key."],
    ["BITOP NAND to long", syntax],
  );
});

test("BITOP combines long values of different lengths", () => {
  c = newestClient();
  const bytesOf = (length: number, factor: number): Buffer =>
    Buffer.from(Array.from({ length }, (_, i) => (i * factor) % 251));
  const [a, b] = [bytesOf(50_003, 7), bytesOf(33_001, 13)];
  c.run("MSET", "a", a, "key-b", b);
  const operators: Record<string, (x: number, y: number) => number> = {
    AND: (x, y) => x & y,
    OR: (x, y) => x | y,
    XOR: (x, y) => x ^ y,
    ONE: (x, y) => x ^ y,
    DIFF: (x, y) => x & ~y,
    DIFF1: (x, y) => y & ~x,
    ANDOR: (x, y) => x & y,
  };
  for (const [name, combine] of Object.entries(operators)) {
    const expected = a.map((byte, i) => combine(byte, b[i] ?? 0));
    for (const spareBitopBytesMax of [a.length - 1, a.length]) {
      withLimits({ spareBitopBytesMax }, () => c.run("BITOP", name, "to", "a", "key-b"));
      // A later result must not share memory with this one.
      c.run("BITOP", "NOT", "other", "key-b");
      assert.ok((c.reply("GET", "to") as Buffer).equals(expected), name);
    }
  }
  assert.ok((c.reply("GET", "other") as Buffer).equals(b.map((byte) => ~byte)));
});

test("before engine version 8, BITOP reads at most 32 MiB", () => {
  c.run("SET", "k", Buffer.alloc(limitsOf(1).elementBytesMax, "v"));
  const keys = Array<string>(limitsOf(1).bitopBytesMax / limitsOf(1).elementBytesMax).fill("k");
  assert.equal(c.run("BITOP", "OR", "to", ...keys), String(limitsOf(1).elementBytesMax));
  const [read, most] = [limitsOf(1).bitopBytesMax + limitsOf(1).elementBytesMax, limitsOf(1).bitopBytesMax];
  assert.equal(
    c.run("BITOP", "OR", "to", ...keys, "k"),
    `-TOO_LARGE BITOP would join ${read} bytes, it may join ${most}`,
  );
});
