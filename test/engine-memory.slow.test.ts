import assert from "node:assert/strict";
import { test } from "node:test";
import { newKeyspace } from "./support/engine/keyspace.ts";

// This test needs a process, and so a file, of its own: memory that other tests gave back would be counted.
test("accounted memory is within 15 % of the process memory at a million keys", () => {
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
  const keyspace = newKeyspace(context);
  const key = Buffer.alloc(16, "k");
  const value = Buffer.alloc(64, "v");
  // A first round settles the heap of the runtime.
  const fill = (from: number, to: number): void => {
    for (let i = from; i < to; i++) {
      key.writeUInt32BE(i, 4);
      keyspace.put(key, 0, 16, value, 0, 64, 0);
    }
  };
  fill(0, 20_000);
  const rssBefore = process.memoryUsage.rss();
  const accountedBefore = keyspace.residentBytes;
  fill(20_000, 1_000_000);
  const rss = process.memoryUsage.rss() - rssBefore;
  const accounted = keyspace.residentBytes - accountedBefore;
  assert.ok(Math.abs(rss / accounted - 1) < 0.15, `${accounted} accounted, ${rss} resident`);
  assert.ok(accounted / 980_000 < 120, `${accounted / 980_000} bytes a key`);

  const written = keyspace.residentBytes;
  context.revision++;
  for (let i = 0; i < 1_000_000; i++) {
    key.writeUInt32BE((i * 7_919) % 1_000_000, 4);
    keyspace.put(key, 0, 16, value, 0, 64, 0);
  }
  assert.ok(keyspace.residentBytes - written < 1000, "a second write in any order takes no more memory");
});
