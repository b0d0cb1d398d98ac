import assert from "node:assert/strict";
import { test } from "node:test";
import { newKeyspace } from "../../../../test/support/engine/keyspace.ts";
import { limits } from "../../../base/limits.ts";
import {
  bytesOf,
  createdOf,
  deadlineOf,
  keyLength,
  keyStart,
  lengthMask,
  modifiedOf,
  valueLength,
  valueStart,
  versionOf,
} from "../memory/record.ts";
import type { Keyspace } from "./keyspace.ts";

const context = {
  now: 0,
  estimate: 0,
  leaseTimeMax: Number.POSITIVE_INFINITY,
  metOverdue: false,
  hidesAllExpired: true,
  isUndoable: false,
  isDryRun: false,
  isTight: false,
  wallAheadMs: 0,
  quietUntil: 0,
  revision: 1,
};

function passTo(now: number): void {
  context.now = now;
  context.estimate = now;
}

function put(
  keyspace: Keyspace,
  key: string,
  value: string | Buffer,
  deadline = 0,
  now = 0,
  revision = 1,
): number {
  const k = Buffer.from(key);
  const v = Buffer.from(value);
  passTo(now);
  context.revision = revision;
  return keyspace.put(k, 0, k.length, v, 0, v.length, deadline);
}

function find(keyspace: Keyspace, key: string, now = 0): number {
  const k = Buffer.from(key);
  passTo(now);
  return keyspace.find(k, 0, k.length);
}

function removeExpired(keyspace: Keyspace, now: number): boolean {
  passTo(now);
  return keyspace.removeExpired();
}

function keyOf(keyspace: Keyspace, handle: number): string {
  const start = keyStart(keyspace.arena, handle);
  return bytesOf(keyspace.arena, handle).toString("utf8", start, start + keyLength(keyspace.arena, handle));
}

function valueText(keyspace: Keyspace, handle: number): string {
  const start = valueStart(keyspace.arena, handle);
  return bytesOf(keyspace.arena, handle).toString("utf8", start, start + valueLength(keyspace.arena, handle));
}

test("a record keeps when it was created, when it was modified, and how often", () => {
  const keyspace = newKeyspace(context);
  const metadata = (): number[] => {
    const handle = find(keyspace, "a");
    return [
      createdOf(keyspace.arena, handle),
      modifiedOf(keyspace.arena, handle),
      versionOf(keyspace.arena, handle),
    ];
  };
  const large = 2 ** 40 + 5;
  put(keyspace, "a", "1", 0, 0, large);
  assert.deepEqual(metadata(), [large, large, 1]);
  put(keyspace, "a", "2", 0, 0, large + 1);
  assert.deepEqual(metadata(), [large, large + 1, 2]);
  context.revision = large + 2;
  keyspace.expire(find(keyspace, "a"), 99);
  assert.deepEqual(metadata(), [large, large + 2, 3]);
  context.revision = large + 3;
  keyspace.resize(find(keyspace, "a"), 5000);
  assert.deepEqual(metadata(), [large, large + 3, 4]);
  keyspace.remove(find(keyspace, "a"));
  put(keyspace, "a", "3", 0, 0, large + 9);
  assert.deepEqual(metadata(), [large + 9, large + 9, 1]);
});

test("a record's counters stay correct when they outgrow its header", () => {
  for (const key of ["a", "k".repeat(255), "k".repeat(256)])
    for (const deadline of [0, 99])
      for (const created of [7, 2 ** 32 - 100, 2 ** 40]) {
        const keyspace = newKeyspace(context);
        const { arena } = keyspace;
        for (let version = 1; version <= 300; version++) {
          const revision = created + version - 1;
          const handle = put(keyspace, key, `v${version}`, deadline, 0, revision);
          assert.equal(find(keyspace, key), handle);
          assert.deepEqual(
            [createdOf, modifiedOf, versionOf, deadlineOf].map((read) => read(arena, handle)),
            [created, revision, version, deadline],
          );
          assert.deepEqual([keyOf(keyspace, handle), valueText(keyspace, handle)], [key, `v${version}`]);
        }
      }
});

test("a header can hold the length of the longest value", () => {
  assert.ok(limits.valueBytesMax <= lengthMask);
});

test("keys and values are any bytes, and an empty key is a key", () => {
  const keyspace = newKeyspace(context);
  const key = Buffer.from([0, 255, 13, 10, 0]);
  const value = Buffer.from([10, 13, 0, 0, 255]);
  keyspace.put(key, 0, 5, value, 0, 5, 0);
  const handle = keyspace.find(key, 0, 5);
  const start = valueStart(keyspace.arena, handle);
  assert.deepEqual(bytesOf(keyspace.arena, handle).subarray(start, start + 5), value);
  assert.equal(keyspace.find(key, 0, 4), 0);
  put(keyspace, "", "empty");
  assert.equal(valueText(keyspace, find(keyspace, "")), "empty");
});

test("a key over the length limit is not even hashed", (t) => {
  const keyspace = newKeyspace(context);
  put(keyspace, "a", "1");
  const words = t.mock.method(DataView.prototype, "getInt32");
  assert.equal(find(keyspace, "k".repeat(limits.keyBytesMax + 1)), 0);
  assert.equal(words.mock.callCount(), 0);
  assert.equal(find(keyspace, "k".repeat(limits.keyBytesMax)), 0);
  assert.notEqual(words.mock.callCount(), 0);
});

test("a value that changes its size keeps its key, its deadline and its bytes", () => {
  const keyspace = newKeyspace(context);
  put(keyspace, "a", "start", 1000);
  for (const size of [5, 6, 100, 1000, 70_000, 300_000, 1_000_000, 350_000, 300_000, 50, 5]) {
    const handle = keyspace.resize(find(keyspace, "a"), size);
    assert.equal(valueLength(keyspace.arena, handle), size);
    assert.equal(valueText(keyspace, handle).slice(0, 5), "start");
    assert.equal(deadlineOf(keyspace.arena, handle), 1000);
    assert.equal(keyOf(keyspace, handle), "a");
  }
  assert.ok(!removeExpired(keyspace, 999));
  assert.ok(removeExpired(keyspace, 1000));
  assert.equal(keyspace.records, 0);
  assert.equal(keyspace.arena.usedBytes, 0);
});

test("a growing value is padded with zeros, even in memory that other records used", () => {
  const keyspace = newKeyspace(context);
  put(keyspace, "b", Buffer.alloc(3000, "x"));
  keyspace.remove(find(keyspace, "b"));
  put(keyspace, "a", "1");
  const handle = keyspace.resize(find(keyspace, "a"), 2990);
  assert.equal(valueText(keyspace, handle), `1${"\0".repeat(2989)}`);
});

test("a key is gone from its deadline on, before it is removed", () => {
  const keyspace = newKeyspace(context);
  put(keyspace, "a", "1", 100);
  assert.notEqual(find(keyspace, "a", 99), 0);
  assert.equal(find(keyspace, "a", 100), 0);
  assert.equal(keyspace.records, 1);
  assert.equal(keyspace.count(), 0);
  put(keyspace, "a", "2", 0, 100, 7);
  assert.equal(createdOf(keyspace.arena, find(keyspace, "a", 100)), 7);
});

test("keys expire in deadline order, with ties in byte order", () => {
  const keyspace = newKeyspace(context);
  const keys: [string, number][] = [];
  for (let i = 0; i < 2000; i++)
    keys.push([`key${Math.imul(i, 7919) % 2000}`, 1000 + (Math.imul(i, 31) % 50)]);
  for (const [key, deadline] of keys) put(keyspace, key, "v", deadline);
  // Some move, some lose their deadline.
  for (let i = 0; i < 2000; i += 5) {
    keys[i]![1] = i % 2 === 0 ? 500 : 0;
    keyspace.expire(find(keyspace, keys[i]![0]), keys[i]![1]);
  }
  const expected = keys
    .filter(([, deadline]) => deadline > 0)
    .sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1))
    .map(([key]) => key);
  const order: string[] = [];
  for (;;) {
    const before = new Set(liveKeys(keyspace));
    if (!removeExpired(keyspace, 10_000)) break;
    if (order.length % 200 === 0) {
      const after = new Set(liveKeys(keyspace));
      const gone = [...before].filter((key) => !after.has(key));
      assert.deepEqual(gone, [expected[order.length]]);
    }
    order.push(expected[order.length]!);
  }
  assert.equal(order.length, expected.length);
  assert.equal(keyspace.deadlines.size, 0);
});

function liveKeys(keyspace: Keyspace): string[] {
  passTo(0);
  const keys: string[] = [];
  keyspace.scan(0, Number.MAX_SAFE_INTEGER, (handle) => keys.push(keyOf(keyspace, handle)));
  return keys;
}

test("memory of deleted keys is released while writes continue, also from partly used pages", () => {
  const keyspace = newKeyspace(context);
  for (let i = 0; i < 300_000; i++) put(keyspace, `key:${i}`, "x".repeat(60));
  for (let i = 0; i < 300_000; i++) {
    if (i % 10 !== 0) keyspace.remove(find(keyspace, `key:${i}`));
    keyspace.defragment();
  }
  const { residentBytes, usedBytes } = keyspace.arena;
  // Defragmentation leaves a quarter of the memory, or 8 MiB, in free slots.
  assert.ok(residentBytes - usedBytes < 9e6, `${residentBytes} bytes are held for ${usedBytes}`);
  for (let i = 0; i < 300_000; i += 10)
    assert.equal(valueText(keyspace, find(keyspace, `key:${i}`)), "x".repeat(60));
  assert.equal(keyspace.records, 30_000);
});

test("defragmentation keeps deadlines in order", () => {
  const keyspace = newKeyspace(context);
  for (let i = 0; i < 200_000; i++) put(keyspace, `key:${i}`, "x".repeat(60), 1000 + i);
  for (let i = 0; i < 200_000; i++) {
    if (i % 7 !== 0) keyspace.remove(find(keyspace, `key:${i}`));
    keyspace.defragment();
  }
  for (let i = 0; i < 200_000; i += 7) {
    assert.equal(keyspace.earliestDeadline, 1000 + i);
    assert.ok(removeExpired(keyspace, 1000 + i));
  }
});
