import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkList } from "./bulk-list.ts";
import { encodeRequest } from "./request-encoder.ts";

/** Arguments of all sizes from empty to larger than a chunk, which contain the bytes of RESP framing. */
const words = Array.from({ length: 3_000 }, (_, i) =>
  Buffer.alloc(i % 500 === 7 ? 400 * i : i % 90, `$${i}\r\n`),
);

function listOf(some: readonly Buffer[]): BulkList {
  const list = new BulkList();
  for (const word of some) list.add(word);
  return list;
}

test("a head and a list are joined into the RESP encoding of all their arguments", () => {
  const args = listOf(words.slice(10)).toCommand(words.slice(0, 10));
  assert.ok(args.bytes.subarray(args.from, args.to).equals(encodeRequest(words)));
  assert.deepEqual(args.copiesOf(), words);
});

test("a command fills its buffer exactly, whatever the digits of its lengths", () => {
  for (const size of [0, 8, 9, 10, 98, 99, 100, 999, 1_000]) {
    const head = ["\xff".repeat(size), ...Array<string>(size).fill("")];
    const expected = encodeRequest([...head, "last"].map((word) => Buffer.from(word, "latin1")));
    assert.deepEqual(listOf([Buffer.from("last")]).toCommand(head).bytes, expected);
  }
});

test("a copy has the first arguments", () => {
  assert.deepEqual(listOf(words).copyOfFirst(1_234).toCommand().copiesOf(), words.slice(0, 1_234));
});

test("little memory is unused, whatever the size of the arguments", () => {
  for (const size of [10, 3_000, 100_000, 600_000]) {
    const list = listOf(Array<Buffer>(Math.ceil(3e6 / (size + 30))).fill(Buffer.alloc(size)));
    assert.ok(list.capacity < 1.3 * list.toCommand().to, `${list.capacity} bytes for arguments of ${size}`);
  }
});
