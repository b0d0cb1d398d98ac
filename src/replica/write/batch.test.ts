import assert from "node:assert/strict";
import { test } from "node:test";
import { allocations, releasableBytesMin } from "../../base/memory/allocations.ts";
import { BatchReader, writeBatchTime } from "../../engine/executor/batch.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { noOrigin } from "../execute.ts";
import { Batch, Slab } from "./batch.ts";

/** Sealed batches from one slab, each with a SET of its number. */
function batches(count: number): Batch[] {
  const slab = new Slab();
  return Array.from({ length: count }, (_, i) => {
    const batch = new Batch(slab);
    const words = ["SET", "key", String(i)].map((word) => Buffer.from(word));
    batch.addWrite(encodeArguments(words), 3, noOrigin);
    batch.seal();
    return batch;
  });
}

/** The decoded content of an entry with this payload. */
function said(payload: Buffer): unknown {
  const reader = new BatchReader();
  reader.begin(payload);
  const { session, sequence, timeMs } = reader;
  assert.ok(reader.next());
  const command = { db: reader.db, value: reader.args.text(2) };
  assert.equal(reader.next(), false);
  return { session, sequence, timeMs, ...command };
}

test("numbers of any length are prefixed to the writes without touching another batch", () => {
  const numbers = [
    { session: 1, sequence: 1 },
    { session: Number.MAX_SAFE_INTEGER, sequence: Number.MAX_SAFE_INTEGER },
    { session: 1, sequence: Number.MAX_SAFE_INTEGER },
    { session: 12_345, sequence: 678 },
  ];
  const all = batches(numbers.length);
  // Start with the last batch: the bytes before it belong to another one.
  for (const i of [3, 1, 0, 2]) all[i]!.number(numbers[i]!.session, numbers[i]!.sequence);
  all.forEach((batch, i) => {
    const { session, sequence } = numbers[i]!;
    assert.deepEqual(said(batch.payload), { session, sequence, timeMs: 0, db: 3, value: String(i) });
  });
});

test("a released number leaves no trace, and another one replaces it", () => {
  const [, batch] = batches(3);
  writeBatchTime(batch!.payload, 5);
  batch!.number(123_456_789, 1);
  writeBatchTime(batch!.payload, 7);
  batch!.forgetNumber();
  assert.deepEqual(said(batch!.payload), { session: 0, sequence: 0, timeMs: 0, db: 3, value: "1" });
  batch!.number(9, 2);
  assert.deepEqual(said(batch!.payload), { session: 9, sequence: 2, timeMs: 0, db: 3, value: "1" });
});

test("bytes already in a log stay unchanged when the batch is proposed again", () => {
  const [batch] = batches(1);
  batch!.number(7, 1);
  const first = batch!.takePayload();
  writeBatchTime(first, 1_000);
  batch!.proposed();
  const logged = Buffer.from(first);
  writeBatchTime(batch!.takePayload(), 2_000);
  assert.deepEqual(first, logged);
});

test("a batch allows only the transitions of its two states", () => {
  const [batch] = batches(1);
  assert.throws(() => batch!.beginApplying(1), /after its proposal/);
  batch!.proposed();
  assert.throws(() => batch!.number(7, 1), /before it is proposed/);
  assert.throws(() => batch!.end("sent"), /only an applied batch/);
  batch!.end("failed");
  assert.throws(() => batch!.end("failed"), /answered once/);
  batch!.beginApplying(1);
  assert.throws(() => batch!.endApplying("interrupted"), /only a numbered batch/);
  batch!.endApplying("applied");
  assert.throws(() => batch!.beginApplying(2), /applied once/);
});

/** Returns the sizes of the buffers that hold `count` payloads, each with ten values of `valueBytes`. */
function bufferSizes(slab: Slab, count: number, valueBytes: number): number[] {
  const args = encodeArguments([Buffer.from("SET"), Buffer.from("key"), Buffer.alloc(valueBytes)]);
  const buffers = Array.from({ length: count }, () => {
    const batch = new Batch(slab);
    for (let i = 0; i < 10; i++) batch.addWrite(args, 0, noOrigin);
    batch.seal();
    return batch.payload.buffer;
  });
  return [...new Set(buffers)].map(({ byteLength }) => byteLength);
}

test("large payloads share a buffer, as far as the limit allows", () => {
  const mib = 2 ** 20;
  assert.deepEqual(bufferSizes(new Slab(), 11, 10_000), [mib, mib]);
  assert.deepEqual(bufferSizes(new Slab(), 7, 110_000), [8 * mib]);
  assert.deepEqual(bufferSizes(new Slab(3 * mib), 3, 110_000), [4 * mib]);
});

test("in a container, large payloads share a buffer that is too small to be mapped by itself", (t) => {
  const { allocateReleasable } = allocations;
  t.after(() => Object.assign(allocations, { allocateReleasable }));
  allocations.allocateReleasable = () => assert.fail("a buffer was mapped");
  assert.deepEqual(bufferSizes(new Slab(), 3, 110_000), [releasableBytesMin - 1]);
});
