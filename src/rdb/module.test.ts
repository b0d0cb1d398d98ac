import assert from "node:assert/strict";
import { test } from "node:test";
import { Collector } from "../../test/support/rdb/collector.ts";
import { hex, moduleDump, moduleValue, type Part } from "../../test/support/rdb/documents.ts";
import { KvorumError } from "../base/errors.ts";
import { decodeDump, encodeDump } from "./dump.ts";
import { RdbReader } from "./read-file.ts";
import { valueTypes } from "./value.ts";
import { RdbWriter } from "./write-file.ts";

/** Collects documents as their text, in order with the descriptions of unknown values. */
class Documents extends Collector {
  document(text: Buffer, from: number, to: number): void {
    this.others.push(text.toString("utf8", from, to));
  }
}

function decode(payload: Buffer, textBytesMax?: number, sink: Collector = new Documents()): string {
  decodeDump(payload, 0, payload.length, sink, textBytesMax);
  return sink.others.join("|");
}

function fromCbor(cbor: string, textBytesMax?: number): string {
  return decode(moduleDump(moduleValue(4, [hex(cbor)])), textBytesMax);
}

const text = (value: string): Buffer => Buffer.from(value);

/** An object of RedisJSON 1 with every type of node. */
const nodes: readonly Part[] = [
  ...[32, 2, 128, text("b"), 64, 6, 1, 16, text("1"), 16, text("0"), 8, 7],
  ...[8, { raw: hex("02 81 8000000000000001") }, 4, { raw: hex("04 0000000000000040") }],
  ...[128, text("1"), 2, text('a"')],
];
const nodesText = '{"b":[null,true,false,7,-9223372036854775807,2.0],"1":"a\\""}';

test("a document is written as version 3 of ReJSON-RL, and read again", () => {
  const dump = (json: string): Buffer => encodeDump(9, (value) => value.document(text(json), 0, json.length));
  assert.deepEqual(dump("[1]").subarray(0, -8), hex("07 81 45e25238df912c03 05 03 5b315d 00 0900"));
  // RDB strings have three encodings: raw, integer and compressed.
  for (const json of ['{"a": 1.10}', "12", `"${"x".repeat(500)}"`]) assert.equal(decode(dump(json)), json);
});

test("other modules, later versions and sinks without documents get a description", () => {
  const parts = [text("{}")];
  assert.equal(decode(moduleDump(moduleValue(3, parts, "MBbloomCF"))), "a value of the module MBbloomCF");
  assert.equal(decode(moduleDump(moduleValue(5, parts))), "a JSON document in version 5 of its format");
  const corrupt = moduleDump(moduleValue(4, [hex("ff")]));
  assert.equal(decode(corrupt, undefined, new Collector()), "a value of the module ReJSON-RL");
});

test("the versions before 3 are read", () => {
  assert.equal(decode(moduleDump(moduleValue(0, nodes))), nodesText);
  assert.equal(decode(moduleDump(moduleValue(2, [text("[2]"), 1, text("index"), text("$")]))), "[2]");
});

test("CBOR keeps 64-bit integers, doubles and the order of members", () => {
  for (const [cbor, json] of [
    ["85 00 17 1818 1903e8 1a000f4240", "[0,23,24,1000,1000000]"],
    ["83 1bffffffffffffffff 20 3b7fffffffffffffff", "[18446744073709551615,-1,-9223372036854775808]"],
    ["84 f94000 f98000 f90001 f934cd", "[2.0,-0.0,5.960464477539063e-8,0.300048828125]"],
    ["84 fa47c35000 fb3ff199999999999a fb7e37e43c8800759c f97c00", "[100000.0,1.1,1e+300,null]"],
    ["a3 6162 f4 6131 f5 60 82 f6 a0", '{"b":false,"1":true,"":[null,{}]}'],
    ["68 225c0a01c3bc2f7f", '"\\"\\\\\\n\\u0001ü/\x7f"'],
  ] as const)
    assert.equal(fromCbor(cbor), json);
});

test("typed arrays yield the numbers that JSON.GET prints", () => {
  for (const [cbor, json] of [
    ["d840 42 01ff", "[1,255]"],
    ["d848 42 01ff", "[1,-1]"],
    ["d845 42 feff", "[65534]"],
    ["d84d 42 feff", "[-2]"],
    ["d846 44 feffffff", "[4294967294]"],
    ["d84e 44 feffffff", "[-2]"],
    ["d847 48 feffffffffffffff", "[18446744073709551614]"],
    ["d84f 48 0100000000000080", "[-9223372036854775807]"],
    ["d854 4a cd34 48c2 0040 ff7b 0100", "[0.3,-3.14,2.0,65504.0,6e-8]"],
    ["da00010000 44 9a3e 00c0", "[0.3,-2.0]"],
    ["d855 50 9a99993e db0f4940 00000040 01000000", "[0.3,3.1415927,2.0,1e-45]"],
    ["d856 48 9a9999999999b93f", "[0.1]"],
    ["d856 40", "[]"],
  ] as const)
    assert.equal(fromCbor(cbor), json);
});

test("all numbers of 16 bits get different decimals", () => {
  const all = Buffer.from(Uint16Array.from({ length: 0x7c00 }, (_, bits) => bits).buffer).toString("hex");
  for (const tag of ["d854", "da00010000"]) {
    const numbers = JSON.parse(fromCbor(`${tag} 59f800 ${all}`)) as number[];
    assert.equal(numbers.length, 0x7c00);
    assert.ok(numbers.every((number, i) => i === 0 || number > numbers[i - 1]!));
  }
});

test("corrupt documents are rejected", () => {
  for (const [cbor, message] of [
    ["", /incomplete value/],
    ["9b ffffffffffffffff 01", /incomplete value/],
    ["7a 7fffffff 61", /incomplete value/],
    ["01 01", /bytes after its end/],
    ["a1 01 01", /name that is not a string/],
    ["9f ff", /unsupported CBOR item 159/],
    ["41 00", /unsupported CBOR item 65/],
    ["c1 00", /unknown CBOR tag 1,/],
    ["d840 80", /not a byte string/],
    ["d845 41 00", /ends within an element/],
  ] as const)
    assert.throws(() => fromCbor(cbor), { name: "KvorumError", message });
  assert.throws(() => decode(moduleDump(moduleValue(3, [7]))), /part of the kind 2 instead of 5/);
  assert.throws(() => decode(moduleDump(moduleValue(0, [3]))), /unknown node type 3/);
});

test("a changed byte gives a value or a KvorumError", () => {
  const cbor = hex("a2 6161 83 1903e8 f934cd d855 44 9a99993e 6162 d854 42 cd34");
  for (const value of [moduleValue(4, [cbor]), moduleValue(0, nodes)])
    for (let at = 0; at < value.length; at++)
      for (let byte = 0; byte < 256; byte += 3) {
        try {
          decode(moduleDump(Buffer.from(value).fill(byte, at, at + 1)));
        } catch (error) {
          assert.ok(error instanceof KvorumError, `${byte} at ${at}: ${error}`);
        }
      }
});

test("the depth and the size of the text are limited", () => {
  assert.equal(fromCbor(`${"81".repeat(100_000)}00`), "a JSON document with more than 256 levels");
  assert.equal(fromCbor("d840 43 ffffff", 13), "[255,255,255]");
  assert.equal(fromCbor("d840 43 ffffff", 12), "a JSON document of more than 12 bytes");
});

test("a file may arrive byte by byte, and continues after a document that is too large", () => {
  const writer = new RdbWriter(9);
  const values = [
    moduleValue(0, nodes),
    moduleValue(3, [text(`"${"x".repeat(100)}"`)]),
    moduleValue(0, [64, 50, ...Array<number>(50).fill(1)]),
    moduleValue(4, [hex("82 01 f94000")]),
  ];
  for (const value of values)
    writer.key(0, 0, text("k"), 0, 1).beginEncoded(valueTypes.module).raw(value, 0, value.length);
  const sink = new Documents();
  const reader = new RdbReader(sink, 100);
  for (const byte of writer.end()) reader.add(Uint8Array.of(byte));
  reader.end();
  const tooLarge = "a JSON document of more than 100 bytes";
  assert.deepEqual(sink.others, [nodesText, tooLarge, tooLarge, "[1,2.0]"]);
});
