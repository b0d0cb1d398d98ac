import assert from "node:assert/strict";
import { test } from "node:test";
import { ProtobufError, ProtobufReader, ProtobufWriter } from "./protobuf.ts";

const writer = new ProtobufWriter(4);
const reader = new ProtobufReader();

function open(bytes: Buffer): ProtobufReader {
  return reader.open(bytes, 0, bytes.length);
}

test("writes the bytes of the format's documentation", () => {
  writer.number(1, 150);
  assert.equal(writer.take().toString("hex"), "089601");
  writer.text(2, "testing");
  assert.equal(writer.take().toString("hex"), "120774657374696e67");
  const begin = writer.begin(3);
  writer.number(1, 150);
  writer.end(begin);
  assert.equal(writer.take().toString("hex"), "1a03089601");
  writer.number(1, -2);
  assert.equal(writer.take().toString("hex"), "08feffffffffffffffff01");
});

test("numbers round-trip", () => {
  const numbers = [1, 127, 128, 2 ** 28 - 1, 2 ** 28, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 35, 2 ** 48 + 5];
  numbers.push(Number.MAX_SAFE_INTEGER, -1, -128, -(2 ** 31), -(2 ** 40) - 3, Number.MIN_SAFE_INTEGER);
  for (const number of numbers) {
    writer.number(9, number);
    const message = open(writer.take());
    assert.ok(message.next());
    assert.equal(message.field, 9);
    assert.equal(message.number(), number);
    assert.ok(!message.next());
  }
});

test("64-bit numbers keep all bits", () => {
  for (const [high, low] of [
    [0x7fffffff, 0xffffffff],
    [-0x80000000, 0],
    [0x12345678, 0x9abcdef0],
    [8, 0],
  ] as const) {
    writer.int64(1, high, low);
    const message = open(writer.take());
    message.next();
    message.int64();
    assert.deepEqual([message.high, message.low], [high, low]);
  }
});

test("encodes nested messages of any length, and fields with default values", () => {
  for (const size of [0, 1, 127, 128, 16_383, 16_384, 100_000]) {
    const outer = writer.begin(1);
    const inner = writer.begin(2);
    writer.bytes(3, Buffer.alloc(size, "x"));
    writer.end(inner);
    writer.boolean(4, false);
    writer.boolean(5, true);
    writer.end(outer);
    writer.text(6, "behind");
    const message = open(writer.take());
    message.next();
    const within = new ProtobufReader();
    const whole = message.bytes();
    within.open(whole, 0, whole.length).next();
    const deepest = new ProtobufReader();
    const bytes = within.bytes();
    assert.equal(deepest.open(bytes, 0, bytes.length).next() ? deepest.bytes().length : 0, size);
    within.next();
    assert.equal(within.field, 5);
    assert.equal(within.boolean(), true);
    message.next();
    assert.equal(message.text(), "behind");
  }
});

test("skips fields of each kind", () => {
  const unknown = Buffer.from("08960112027879" + "1d01020304" + "210102030405060708", "hex");
  const message = open(Buffer.concat([unknown, Buffer.from("2a0161", "hex")]));
  for (let i = 0; i < 4; i++) {
    message.next();
    message.skip();
  }
  message.next();
  assert.equal(message.text(), "a");
});

test("refuses damaged messages", () => {
  for (const hex of ["08", "0896", "1205616263", "00", "0b", "1d0102", "08ffffffffffffffffffffff01"]) {
    const message = open(Buffer.from(hex, "hex"));
    assert.throws(() => {
      while (message.next()) message.skip();
    }, ProtobufError);
  }
});
