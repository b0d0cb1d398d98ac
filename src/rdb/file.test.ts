import assert from "node:assert/strict";
import { test } from "node:test";
import { Collector, give, type Value } from "../../test/support/rdb/collector.ts";
import { length, text } from "../../test/support/rdb/old-forms.ts";
import { RdbReader } from "./read-file.ts";
import { RdbWriter } from "./write-file.ts";

const value: Value = { kind: "list", elements: ["1", "two", "x".repeat(300)] };

function read(file: Buffer, pieceBytes = file.length): Collector {
  const found = new Collector();
  const reader = new RdbReader(found);
  for (let at = 0; at < file.length; at += pieceBytes) reader.add(file.subarray(at, at + pieceBytes));
  reader.end();
  return found;
}

function write(): Buffer {
  const file = new RdbWriter(10, { "redis-ver": "7.0.15" });
  const pieces: Buffer[] = [];
  for (const [db, deadline] of [
    [0, 0],
    [3, 1_700_000_000_000],
  ] as const) {
    // Without a declared count, a list is held back until it ends.
    give(value, file.key(db, deadline, Buffer.from("<key>"), 1, 4), db === 0);
    pieces.push(file.take());
  }
  return Buffer.concat([...pieces, file.end()]);
}

/** A file with a body in hex, and without a checksum. */
function fileOf(body: Buffer, version = "0011"): Buffer {
  return Buffer.concat([Buffer.from(`REDIS${version}`), body, Buffer.from([255]), Buffer.alloc(8)]);
}

test("a file in pieces of any size has the same keys and values", () => {
  const file = write();
  for (let pieceBytes = 1; pieceBytes <= file.length; pieceBytes++) {
    const found = read(file, pieceBytes);
    assert.deepEqual([...found.auxFields], [["redis-ver", "7.0.15"]]);
    assert.deepEqual(found.values, [value, value]);
    assert.deepEqual(found.keys, [
      { key: "key", db: 0, deadline: 0, idleSeconds: -1, frequency: -1 },
      { key: "key", db: 3, deadline: 1_700_000_000_000, idleSeconds: -1, frequency: -1 },
    ]);
  }
});

test("a large collection can be consumed while it is written, if its length is known", () => {
  const file = new RdbWriter(10);
  const items = Array.from({ length: 10_000 }, (_, i) => `item ${i}`);
  const all: Buffer[] = [];
  for (const isCounted of [true, false]) {
    const list = file.key(0, 0, Buffer.from("key"), 0, 3);
    list.begin("list", isCounted ? items.length : -1, false);
    const pieces: Buffer[] = [];
    for (const item of items) {
      list.item(Buffer.from(item), 0, item.length);
      if (file.waitingBytes > 1_000) pieces.push(file.take());
    }
    list.end();
    assert.equal(pieces.length > 50, isCounted);
    all.push(...pieces, file.take());
  }
  const value: Value = { kind: "list", elements: items };
  assert.deepEqual(read(Buffer.concat([...all, file.end()])).values, [value, value]);
});

test("the delimiter of a diskless transfer may follow the checksum, and nothing else", () => {
  const delimiter = "0123456789abcdef".repeat(3).slice(0, 40);
  const withTail = (tail: string): Buffer => Buffer.concat([write(), Buffer.from(tail)]);
  const command = "*1\r\n$29\r\n".padEnd(38, "a").concat("\r\n");
  for (const pieceBytes of [1, 7, 1_000]) {
    assert.deepEqual(read(withTail(delimiter), pieceBytes).values, [value, value]);
    assert.throws(() => read(withTail(delimiter.slice(1)), pieceBytes), /truncated/);
    for (const tail of [command, `${delimiter}0`, delimiter + command])
      assert.throws(() => read(withTail(tail), pieceBytes), /continues after its checksum/);
  }
});

test("a damaged or truncated file is rejected", () => {
  const file = write();
  for (const end of file.keys()) assert.throws(() => read(file.subarray(0, end)), /truncated/);
  for (const at of file.keys()) {
    const damaged = Buffer.from(file);
    damaged[at]! ^= 1;
    assert.throws(() => read(damaged), { code: "ERR", message: /^Bad data format: .*, at byte \d+$/ });
  }
  assert.throws(() => read(Buffer.concat([file, Buffer.from("*1\r\n")])), /continues after its checksum/);
  assert.throws(() => read(fileOf(Buffer.alloc(0), "0015")), /version 15 .* is newer than 14/);
  assert.throws(() => read(Buffer.from("VALKEY081")), /version 81 .* is newer than 80/);
  assert.throws(() => read(Buffer.from("not a file of Redis")), /not an RDB file/);
});

test("a key is read with its metadata, and non-key records are skipped by name", () => {
  // The name of a module's type has nine characters of 6 bits; the last 10 bits are a version.
  const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  const id = [..."ReJSON-RL"].reduce((bits, letter) => (bits << 6n) | BigInt(characters.indexOf(letter)), 0n);
  const module = Buffer.alloc(9, 0x81);
  module.writeBigUInt64BE((id << 10n) | 3n, 1);
  // A number, a double, a text and the end.
  const parts = Buffer.concat([
    Buffer.from([2, 1, 4]),
    Buffer.alloc(8),
    Buffer.from([5]),
    text("{}"),
    Buffer.from([0]),
  ]);
  const found = read(
    fileOf(
      Buffer.concat([
        Buffer.from([245]),
        text("#!lua name=stats engine=1\nreturn 1"),
        Buffer.from([247]),
        module,
        parts,
        // RediSearch without dictionaries and without indexes, and then with one index.
        Buffer.from("f781b1c76dca97b4d001020100f7817edfe29dd7b1d0140201020000", "hex"),
        Buffer.from("f7817edfe29dd7b1d0140201020100", "hex"),
        Buffer.from([254, 2, 251, 3, 1, 244, 5, 1, 0]),
        // A deadline in seconds, idle for 300 s, used often.
        Buffer.from([253, 10, 0, 0, 0, 248]),
        length(300),
        Buffer.from([249, 77, 0]),
        text("key"),
        text("value"),
        Buffer.from([7]),
        text("document"),
        module,
        parts,
      ]),
    ),
    7,
  );
  assert.deepEqual(found.keys, [
    { key: "key", db: 2, deadline: 10_000, idleSeconds: 300, frequency: 77 },
    { key: "document", db: 2, deadline: 0, idleSeconds: -1, frequency: -1 },
  ]);
  assert.deepEqual(found.values, [{ kind: "string", elements: ["value"] }]);
  assert.deepEqual(found.others, [
    "#!lua name=stats engine=1\nreturn 1",
    "data of the module ReJSON-RL",
    "the search indexes of Redis, with their aliases and synonyms: import from the running server",
    "a value of the module ReJSON-RL",
  ]);
});

test("a string that is too long for the reader is skipped", () => {
  const file = new RdbWriter(9);
  const long = Buffer.from(Array.from({ length: 50_000 }, (_, i) => i * i * 7));
  for (const [i, text] of [
    long,
    Buffer.alloc(50_000),
    Buffer.from("short"),
    Buffer.from("123456"),
  ].entries()) {
    const writer = file.key(0, 0, Buffer.from(`k${i}`), 0, 2);
    writer.begin("string", 1);
    writer.item(text, 0, text.length);
    writer.end();
  }
  const bytes = file.end();
  for (const pieceBytes of [1, 7, 1_000, bytes.length]) {
    const found = new Collector();
    const reader = new RdbReader(found, 49_999);
    for (let at = 0; at < bytes.length; at += pieceBytes) reader.add(bytes.subarray(at, at + pieceBytes));
    reader.end();
    assert.deepEqual(found.others, Array(2).fill("a string of more than 49999 bytes"));
    assert.deepEqual(
      found.values.map(({ elements }) => elements),
      [["short"], ["123456"]],
    );
  }
});

test("opcode 243 is key metadata in a file of Redis, and a slot migration in one of Valkey", () => {
  const key = Buffer.from("\0\x01k\x01v", "latin1");
  // One class with an integer and a string; a job with two ranges of slots.
  const metadata = Buffer.from("\xf3\x01abcd\x02\x05\x05\x02xy\0", "latin1");
  const migration = Buffer.from("\xf3\x03job\x02\x00\x07\x09\x7f\xff", "latin1");
  const ofValkey = fileOf(Buffer.concat([migration, key]));
  ofValkey.write("VALKEY080");
  for (const [file, named] of [
    [fileOf(Buffer.concat([metadata, key]), "0014"), /metadata that modules/],
    [ofValkey, /slot migration/],
  ] as const) {
    const found = read(file, 1);
    assert.match(found.others.join(), named);
    assert.equal(found.keys.length, 1);
  }
});
