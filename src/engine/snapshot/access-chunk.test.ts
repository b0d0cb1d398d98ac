import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { chunksOf, loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { Engine } from "../engine.ts";
import { introducedIn } from "../version.ts";
import { accessChunks, accessKind } from "./access-chunk.ts";
import { countChunk, loadChunk } from "./chunk.ts";
import { SnapshotImage } from "./image.ts";

const databases = [0, 3];

/** Returns a cache in which each database has other hot keys. */
function cacheWith(policy: string, length: number = 20): EngineClient {
  const keys = Array.from({ length }, (_, i) => `key:${i}`);
  const c = new EngineClient();
  c.engine.version = introducedIn.savedAccesses;
  c.engine.eviction.setPolicy(policy);
  for (c.db of databases) c.run("MSET", ...keys.flatMap((key) => [key, "v"]));
  c.now += 5_000;
  c.run("SET", "time", "v");
  for (c.db of databases) c.run("MGET", ...keys.filter((_, i) => i % 10 === c.db));
  return c;
}

function coldnessOf({ accesses, keyspaces }: Engine, nowMs: number): number[][] {
  return databases.map((db) => {
    const all: number[] = [];
    keyspaces[db]!.walk(0, Infinity, (_, hash) => all.push(accesses.coldness(keyspaces[db]!, hash, nowMs)));
    return all;
  });
}

for (const policy of ["allkeys-lru", "volatile-lfu"])
  test(`a snapshot preserves the statistics of ${policy}, also if databases are swapped meanwhile`, () => {
    // More keys than fit in one chunk.
    const c = cacheWith(policy, 4_200);
    const expected = coldnessOf(c.engine, c.now);
    assert.equal(new Set(expected[0]).size, 2);
    const image = new SnapshotImage(c.engine);
    c.run("SWAPDB", 0, 3);
    assert.deepEqual(coldnessOf(loadedCopy(c.engine, image), c.now), expected);
  });

test("a server ignores statistics that its policy does not use, and allocates no memory for them", () => {
  const { engine } = cacheWith("allkeys-lru");
  const load = (policy: string, chunks: readonly Buffer[]): unknown[] => {
    const copy = new Engine(engine.keyspaces[0]!.hashKey);
    copy.accesses.isConfigured = true;
    copy.eviction.setPolicy(policy);
    copy.beginLoading(engine.revision, engine.now, [], engine.version);
    for (const chunk of chunks) loadChunk(copy, chunk);
    return [copy.accesses.kinds[0], copy.residentBytes, coldnessOf(copy, engine.now)];
  };
  const all = chunksOf(engine);
  const others = all.filter((chunk) => chunk[0] !== accessKind);
  for (const policy of ["noeviction", "allkeys-lfu"])
    assert.deepEqual(load(policy, all), load(policy, others));
  assert.notDeepEqual(load("allkeys-lru", all), load("allkeys-lru", others));
});

test("snapshots of earlier engine versions have no statistics", () => {
  const { engine } = cacheWith("allkeys-lru");
  engine.version = introducedIn.savedAccesses - 1;
  assert.ok(chunksOf(engine).every((chunk) => chunk[0] !== accessKind));
});

test("damaged statistics are rejected", () => {
  const { engine } = cacheWith("allkeys-lru");
  const chunk = chunksOf(engine).at(-1)!;
  const filled = (from: number, to: number): Buffer => Buffer.from(chunk).fill(255, from, to);
  for (const damaged of [chunk.subarray(0, 3), chunk.subarray(0, -1), filled(2, 3), filled(3, 11)])
    assert.throws(() => countChunk(damaged, 1, { keys: [], sessions: 0 }), /damaged access statistics/);
  for (const damaged of [filled(1, 2), filled(11, 15)])
    assert.throws(() => loadChunk(engine, damaged), /access statistics/);
});

test("a chunk has up to 4,096 keys, and none follows a change of the policy", () => {
  const { engine } = cacheWith("allkeys-lru", 4_200);
  const chunks = (): Generator<readonly Buffer[]> => accessChunks(engine.accesses, engine.keyspaces);
  assert.deepEqual(
    [...chunks()].map(([chunk]) => `${chunk![1]}: ${(chunk!.length - 11) / 8}`),
    ["0: 4096", "0: 104", "3: 4096", "3: 105"],
  );
  const interrupted = chunks();
  interrupted.next();
  engine.eviction.setPolicy("allkeys-lfu");
  assert.deepEqual([...interrupted], []);
  engine.eviction.setPolicy("noeviction");
  assert.deepEqual([...chunks()], []);
  engine.accesses.track(["lru"], [], Number.NEGATIVE_INFINITY);
  assert.deepEqual([...chunks()], []);
});

test("a background image has no statistics, since they differ between members", () => {
  const { engine } = cacheWith("allkeys-lru");
  assert.equal(
    loadedCopy(engine, new SnapshotImage(engine, { isBackground: true })).accesses.kinds[0],
    undefined,
  );
});
