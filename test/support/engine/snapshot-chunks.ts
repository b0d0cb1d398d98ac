import assert from "node:assert/strict";
import { limits } from "../../../src/base/limits.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { finishLoading, loadChunk } from "../../../src/engine/snapshot/chunk.ts";
import { SnapshotImage } from "../../../src/engine/snapshot/image.ts";
import { stateHash } from "../../../src/engine/snapshot/state-hash.ts";
import { EngineClient } from "./harness.ts";
import { newPagePool } from "./page-pool.ts";

/** Serializes an engine's state into snapshot chunks, one buffer each. */
export function chunksOf(engine: Engine): Buffer[] {
  const image = new SnapshotImage(engine);
  while (image.next(limits.imageRecordsPerTurn)) assert.equal(engine.image, image);
  const chunks = takeChunks(image);
  image.close();
  return chunks;
}

/** Completes and closes `image`, a snapshot of `engine`, and returns a new engine that has loaded it. */
export function loadedCopy(
  engine: Engine,
  image: SnapshotImage = new SnapshotImage(engine),
  recordsPerStep: number = 100,
): Engine {
  while (image.next(recordsPerStep));
  return load(engine, image, takeChunks(image));
}

/**
 * Starts a snapshot and returns a function that advances it and returns whether it is still incomplete. The
 * complete snapshot is loaded, compared with the state at its start, and passed to `check`.
 */
export function startSnapshot(
  engine: Engine,
  check: (copy: EngineClient) => void,
): (records: number) => boolean {
  const hash = stateHash(engine);
  const image = new SnapshotImage(engine);
  const chunks: Buffer[] = [];
  return (records) => {
    const hasMore = image.next(records);
    chunks.push(...takeChunks(image));
    if (hasMore) return true;
    const copy = load(engine, image, chunks);
    assert.equal(stateHash(copy), hash);
    check(new EngineClient(copy));
    return false;
  };
}

function takeChunks(image: SnapshotImage): Buffer[] {
  const chunks: Buffer[] = [];
  for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) chunks.push(Buffer.concat(chunk));
  return chunks;
}

function load(engine: Engine, image: SnapshotImage, chunks: readonly Buffer[]): Engine {
  image.close();
  const copy = new Engine(engine.keyspaces[0]!.hashKey, newPagePool());
  copy.beginLoading(
    image.revision,
    image.now,
    engine.keyspaces.map(() => 0),
    engine.version,
    engine.wallAheadMs,
  );
  for (const chunk of chunks) loadChunk(copy, chunk);
  for (const _ of finishLoading(copy));
  return copy;
}

/** Returns an empty engine that is ready to load a snapshot of `from`. */
export function fresh(from: Engine): Engine {
  const engine = new Engine([1, 2], newPagePool());
  engine.beginLoading(from.revision, from.now, []);
  return engine;
}

/**
 * Returns a client of an engine with every record layout: with and without history, TTL and the raw flag, in
 * several databases.
 */
export function variety(): EngineClient {
  const client = new EngineClient();
  client.run("SET", "plain", "value");
  client.run("SET", "", "");
  client.run("SET", "mortal", "1", "PX", 5000);
  client.run("SET", "twice", "1");
  client.run("SET", "twice", "2", "PX", 7000);
  client.run("APPEND", "plain", "!");
  client.db = 15;
  client.run("SETRANGE", "k".repeat(300), 3, "abc");
  return client;
}
