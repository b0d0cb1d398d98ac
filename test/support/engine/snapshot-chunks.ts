import assert from "node:assert/strict";
import { limits } from "../../../src/base/limits.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { SnapshotImage } from "../../../src/engine/snapshot/image.ts";
import { EngineClient } from "./harness.ts";

/** Serializes an engine's state into snapshot chunks, one buffer each. */
export function chunksOf(engine: Engine): Buffer[] {
  const image = new SnapshotImage(engine);
  while (image.next(limits.imageRecordsPerTurn)) assert.equal(engine.image, image);
  const chunks: Buffer[] = [];
  for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) chunks.push(Buffer.concat(chunk));
  image.close();
  return chunks;
}

/** Returns an empty engine that is ready to load a snapshot of `from`. */
export function fresh(from: Engine): Engine {
  const engine = new Engine([1, 2]);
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
