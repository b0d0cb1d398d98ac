import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { Collector, give, type Value } from "../../test/support/rdb/collector.ts";
import { examples, plainExamples } from "../../test/support/rdb/examples.ts";
import { payload } from "../../test/support/rdb/old-forms.ts";
import { otherForms } from "../../test/support/rdb/old-values.ts";
import { decodeDump, encodeDump } from "./dump.ts";
import type { RdbVersion } from "./version.ts";

const versions: readonly RdbVersion[] = [9, 10, 11, 12, 14, 80];

function read(dump: Buffer, textBytesMax?: number): Value {
  const found = new Collector();
  decodeDump(dump, 0, dump.length, found, textBytesMax);
  assert.deepEqual(found.others, []);
  return found.values[0]!;
}

for (const { name, dump, value } of otherForms) {
  test(`reads a ${name}, and writes it in kvorum's own encoding`, () => {
    assert.deepEqual(read(dump), value);
    const again = encodeDump(12, (writer) => decodeDump(dump, 0, dump.length, writer));
    assert.deepEqual(read(again), value);
  });
}

test("every value round-trips through the encodings of every version", () => {
  for (const version of versions) {
    for (const value of examples) {
      for (const isCounted of [true, false]) {
        const found = read(encodeDump(version, (writer) => give(value, writer, isCounted)));
        assert.equal(found.kind, value.kind);
        // Redis stores a small set of integers in sorted order.
        if (value.kind !== "set") assert.deepEqual(found, value);
        else assert.deepEqual(found.elements.toSorted(), value.elements.toSorted());
      }
    }
  }
});

/** Payloads from Redis 7.0.15, with compressed strings. */
const records = '{"name":"Ada","tags":["a","a","a"]},'.repeat(2);
const dumps: readonly (readonly [Value, string])[] = [
  [
    { kind: "string", elements: [`${records}${"=".repeat(300)}{"name":"Bob","tags":["b"]}`] },
    "00c33a418f167b226e616d65223a22416461222c2274616773223a5b22400b8003035d7d2c7be01a23003de0ff00e01a00e1004f0242" +
      "6f62e102730062216b0a002db018854300f166",
  ],
  [
    {
      kind: "hash",
      elements: [
        ["first name", "Ada Lovelace", 0],
        ["last name", "Lovelace", 0],
        ["age", "36", 0],
      ],
    },
    "10c3363d1f3d00000006008a6669727374206e616d650b8c416461204c6f76656c6163650d02896c61a018010a88c0140809836167650424" +
      "01ff0a00e2cf0ae292f6a3ca",
  ],
  [
    { kind: "list", elements: ["red", "red", "red", "green", "-70000"] },
    "120102c31d220a2200000005008372656404e001040c85677265656e06f290eefe04ff0a00e571187973421e8a",
  ],
];

test("compressible values are encoded to the same bytes as in Redis", () => {
  for (const [value, dump] of dumps) {
    assert.equal(encodeDump(10, (writer) => give(value, writer)).toString("hex"), dump);
    assert.deepEqual(read(Buffer.from(dump, "hex")), value);
  }
});

test("fields keep their deadlines, and a hash with deadlines is not written for older releases", () => {
  const value: Value = {
    kind: "hash",
    elements: [
      ["a", "1", 0],
      ["b", "2", 1],
      ["c", "3", 2 ** 48 - 1],
    ],
  };
  assert.deepEqual(read(encodeDump(12, (writer) => give(value, writer))), value);
  assert.throws(() => encodeDump(11, (writer) => give(value, writer)), /only Redis 7.4 and later/);
});

test("a payload with a wrong version or checksum is rejected with the Redis error message", () => {
  const dump = encodeDump(11, (writer) => give(examples[0]!, writer));
  const message = "DUMP payload version or checksum are wrong";
  for (const bit of Array(dump.length * 8).keys()) {
    const damaged = Buffer.from(dump);
    damaged[bit >> 3]! ^= 1 << (bit & 7);
    assert.throws(() => read(damaged), { code: "ERR", message });
  }
  assert.throws(() => read(payload(0, Buffer.from("\x01a"), 15)), { message });
  assert.throws(() => read(Buffer.alloc(9)), { message });
});

const refusals: readonly (readonly [what: string, dump: Buffer, message: RegExp])[] = [
  ["a payload without a value", payload(0, Buffer.alloc(0)).subarray(0), /the value is cut off, at byte 1$/],
  ["an unknown type", payload(99, Buffer.from("\x01a")), /the unknown type 99/],
  ["bytes after the value", payload(0, Buffer.from("\x01ab")), /more bytes than the value has, at byte 3$/],
  ["a list without items", payload(1, Buffer.from([0])), /without elements/],
  ["a claim of many items", payload(1, Buffer.from("81ffffffffffffffff0161", "hex")), /cut off/],
  ["a claim of a long text", payload(0, Buffer.from("80ffffffff61", "hex")), /a text of 4294967295 bytes/],
  [
    "a claim of a text that LZF cannot hold",
    payload(0, Buffer.from("c30280100000000061", "hex")),
    /compressed/,
  ],
  ["an unknown form of a text", payload(0, Buffer.from("c4", "hex")), /unknown form 4/],
  ["an unknown length", payload(0, Buffer.from("82", "hex")), /130 in the place of a length/],
  ["a score that is no number", payload(5, Buffer.from("010161000000000000f87f", "hex")), /no number/],
  ["a listpack with a wrong length", payload(16, Buffer.from("07080000000000ff", "hex")), /another length/],
  [
    "a listpack without an end",
    payload(20, Buffer.from("09090000000100816102", "hex")),
    /ends within an entry/,
  ],
  [
    "a field without a value",
    payload(16, Buffer.from("0a0a000000010081610" + "2ff", "hex")),
    /ends within a field/,
  ],
  [
    "an intset with a wrong number",
    payload(11, Buffer.from("0a020000000200000001" + "00", "hex")),
    /another length/,
  ],
];

for (const [what, dump, message] of refusals) {
  test(`refuses ${what}`, () => {
    assert.throws(
      () => read(dump),
      (error: Error) => {
        assert.match(error.message, /^Bad data format: /);
        assert.match(error.message, message);
        return true;
      },
    );
  });
}

test("a value truncated anywhere is rejected, even with a valid checksum", () => {
  const dumps = [
    ...plainExamples.map((value) => encodeDump(11, (to) => give(value, to))),
    ...otherForms.map(({ dump }) => dump),
  ];
  for (const dump of dumps) {
    const value = dump.subarray(1, dump.length - 10);
    // Truncate a long value at only some offsets.
    for (let end = 0; end < value.length; end += 1 + (value.length >> 8)) {
      const message = /^Bad data format: the value is cut off, at byte \d+$/;
      assert.throws(() => read(payload(dump[0]!, value.subarray(0, end))), { message });
    }
  }
});

test("a string over the caller's limit is rejected before it is decompressed", () => {
  const dump = encodeDump(10, (writer) => give({ kind: "string", elements: ["a".repeat(10_000)] }, writer));
  assert.ok(dump.length < 200);
  assert.throws(() => read(dump, 9_999), /a text of 10000 bytes, where 9999 are the most/);
  assert.equal(read(dump, 10_000).elements[0], "a".repeat(10_000));
});

test("arbitrary bytes are promptly read or rejected", async () => {
  const dumps = [
    ...otherForms.map(({ dump }) => dump),
    ...examples.map((value) => encodeDump(11, (to) => give(value, to))),
  ];
  const body = fc.oneof(
    fc.uint8Array({ maxLength: 60 }),
    // Valid values with a few mutated bytes reach deeper into the parser than random bytes.
    fc
      .tuple(fc.constantFrom(...dumps), fc.array(fc.tuple(fc.nat(400), fc.nat(255)), { maxLength: 3 }))
      .map(([dump, changes]) => {
        const changed = Buffer.from(dump.subarray(0, dump.length - 10));
        for (const [at, byte] of changes) changed[at % changed.length] = byte;
        return changed;
      }),
  );
  await fc.assert(
    fc.property(body, fc.nat(26), (bytes, type) => {
      const dump =
        bytes.length > 60
          ? payload(bytes[0]!, Buffer.from(bytes.subarray(1)))
          : payload(type, Buffer.from(bytes));
      try {
        decodeDump(dump, 0, dump.length, new Collector());
      } catch (error) {
        assert.match(String(error), /KvorumError: Bad data format: .*, at byte \d+$/);
      }
    }),
    { numRuns: 2_000 },
  );
});
