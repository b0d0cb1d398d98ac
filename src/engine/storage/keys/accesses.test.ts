import assert from "node:assert/strict";
import { test } from "node:test";
import { Accesses } from "./accesses.ts";
import { Index } from "./index.ts";
import { SegmentPool } from "./index-table.ts";

const startMs = Date.UTC(2030, 0, 1);

/** Keys with the hashes 1, 2 and 3. */
function someKeys(): { db: number; salt: number; uses: Index } {
  const uses = new Index(new SegmentPool(), 8, (a, b) => a < b);
  for (const hash of [1, 2, 3]) uses.insert(hash, hash);
  return { db: 0, salt: 0, uses };
}

test("a policy set before the time is known distinguishes used from unused keys", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  accesses.track(["lru"], [], Number.NEGATIVE_INFINITY);
  assert.equal(accesses.idleMs(keys, 1, Number.NEGATIVE_INFINITY), 0);
  accesses.used(keys, 1, startMs);
  accesses.used(keys, 2, startMs);
  accesses.used(keys, 2, startMs + 8_000);
  assert.equal(accesses.idleMs(keys, 1, startMs + 16_000), 16_000);
  assert.equal(accesses.idleMs(keys, 2, startMs + 16_000), 8_000);
  accesses.brought(keys, 3, 4_000, -1, startMs + 16_000);
  assert.equal(accesses.idleMs(keys, 3, startMs + 16_000), 4_000);
  assert.ok(accesses.coldness(keys, 1, startMs + 16_000) > accesses.coldness(keys, 2, startMs + 16_000));
});

test("a frequency decays with idle minutes, even if the time was unknown at first", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  accesses.track(["lfu"], [], Number.NEGATIVE_INFINITY);
  accesses.logFactor = 0;
  for (let i = 0; i < 20; i++) accesses.used(keys, 1, startMs);
  const before = accesses.frequency(keys, 1, startMs);
  assert.ok(before > 15, `${before} after 20 uses`);
  assert.equal(accesses.frequency(keys, 1, startMs + 600_000), before - 10);
});

test("each key keeps its own cell while the index grows and shrinks", () => {
  const { uses } = someKeys();
  const hashOf = (key: number): number => Math.imul(key, 0x9e3779b1) & 0x7fffffff;
  const keys = Array.from({ length: 50_000 }, (_, i) => 10 + i);
  for (const key of keys) {
    uses.insert(hashOf(key), key);
    assert.equal(uses.useOf(hashOf(key)), 0);
    uses.setUse(hashOf(key), key);
  }
  for (const key of keys) {
    assert.equal(uses.useOf(hashOf(key)), key);
    uses.remove(hashOf(key), key);
  }
});

for (const kind of ["lru", "lfu"] as const)
  test(`a key that is read continuously is reported to another member: ${kind}`, () => {
    const [reader, other] = [new Accesses(), new Accesses()];
    const [here, there] = [someKeys(), someKeys()];
    for (const accesses of [reader, other]) accesses.track([kind], [], startMs);
    reader.isShared = true;
    const endMs = startMs + 10_000;
    for (let nowMs = startMs; nowMs <= endMs; nowMs += 10) {
      reader.used(here, 1, nowMs);
      other.heard([there], reader.takeNews(), nowMs);
    }
    if (kind === "lru") assert.ok(other.idleMs(there, 1, endMs) <= 1_024);
    else assert.equal(other.frequency(there, 1, endMs), reader.frequency(here, 1, endMs));
  });

test("without a policy, read times are never too early, and become exact once the table proves too small", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  const hashesOfOneBucket = Array.from({ length: 20 }, (_, i) => (i + 1) << 20);
  for (const hash of hashesOfOneBucket) keys.uses.insert(hash, hash);
  const bytes = keys.uses.residentBytes;
  const readAll = (fromMs: number): number[] =>
    hashesOfOneBucket.map((hash, i) => {
      accesses.read(keys, hash, fromMs + i * 16);
      return fromMs + i * 16;
    });
  const reported = (): number[] =>
    hashesOfOneBucket.map((hash) => accesses.lastReadMs(keys, hash, startMs + 9_000));
  const first = readAll(startMs);
  assert.equal(keys.uses.residentBytes, bytes);
  assert.deepEqual(
    reported(),
    first.map((ms) => Math.max(ms, first.at(-8)!)),
  );
  const second = readAll(startMs + 1_600);
  assert.deepEqual(reported(), second);
});

test("the later read time of two members wins, also after the cells have wrapped around", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  for (const nowMs of [startMs, startMs + 2 ** 36 + 16_000]) {
    accesses.read(keys, 1, nowMs);
    for (const laterMs of [320, 160]) accesses.mergeRead(keys, 1, nowMs + laterMs, nowMs + 1_000);
    assert.equal(accesses.lastReadMs(keys, 1, nowMs + 1_000), nowMs + 320);
  }
});

test("a read under heavy load is recorded, and leaves other keys idle", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  for (let i = 0; i < 100_000; i++) accesses.read(keys, 1, startMs);
  accesses.read(keys, 2, startMs);
  assert.equal(accesses.lastReadMs(keys, 2, startMs), startMs);
  assert.equal(accesses.lastReadMs(keys, 3, startMs), Number.NEGATIVE_INFINITY);
});

test("LRU order holds when the cells wrap around after two years", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  accesses.track(["lru"], [], startMs);
  const wrapMs = accesses.epochMs + 16 * 2 ** 32;
  accesses.used(keys, 1, wrapMs - 1_000);
  accesses.used(keys, 2, wrapMs + 1_000);
  assert.ok(accesses.coldness(keys, 1, wrapMs + 2_000) > accesses.coldness(keys, 2, wrapMs + 2_000));
});

test("LFU counters do not decay in a pause, which counts once if an access ends it before a log entry does", () => {
  const accesses = new Accesses();
  const keys = someKeys();
  const restartMs = startMs + 3_600_000;
  accesses.track(["lfu"], [], startMs);
  accesses.brought(keys, 1, -1, 20, startMs);
  accesses.pauseDecay(startMs);
  assert.equal(accesses.frequency(keys, 1, restartMs), 20);
  accesses.pauseDecay(startMs);
  accesses.resumeDecay(restartMs + 1);
  assert.equal(accesses.frequency(keys, 1, restartMs + 180_001), 17);
});

test("a pause affects only LFU counters, and only the time up to the next access or the next policy", () => {
  const minuteMs = 60_000;
  const coldnessAfter = (kind: "lru" | "lfu", action: (accesses: Accesses) => void): number => {
    const [accesses, keys] = [new Accesses(), someKeys()];
    accesses.track([kind], [], startMs);
    accesses.brought(keys, 1, 0, 20, startMs);
    action(accesses);
    accesses.resumeDecay(startMs + 4 * minuteMs);
    return accesses.coldness(keys, 1, startMs + 10 * minuteMs);
  };
  const pause = (accesses: Accesses): void => accesses.pauseDecay(startMs + minuteMs);
  assert.equal(coldnessAfter("lru", pause), (10 * minuteMs) / 16);
  for (const [frequency, action] of [
    [13, pause],
    [10, (accesses) => accesses.pauseDecay(Number.NEGATIVE_INFINITY)],
    [13, (accesses) => [pause(accesses), accesses.resumeDecay(startMs + minuteMs)]],
    [13, (accesses) => [pause(accesses), accesses.resumeDecay(startMs)]],
    [11, (accesses) => [pause(accesses), accesses.resumeDecay(startMs + 2 * minuteMs)]],
    [10, (accesses) => [pause(accesses), accesses.adopt(0, "lfu", accesses.epochMs)]],
  ] satisfies [number, (accesses: Accesses) => unknown][])
    assert.equal(255 - coldnessAfter("lfu", action), frequency, String(action));
});
