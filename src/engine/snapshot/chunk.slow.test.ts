import assert from "node:assert/strict";
import { test } from "node:test";
import { dump } from "../../../test/support/engine/dump.ts";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { chunksOf, fresh, variety } from "../../../test/support/engine/snapshot-chunks.ts";
import { fc } from "../../../test/support/fast-check.ts";
import { KvorumError } from "../../base/errors.ts";
import type { Engine } from "../engine.ts";
import { loadChunk } from "./chunk.ts";

/** Loads random bytes. The engine either accepts them or rejects them with a KvorumError. */
function survives(from: Engine, bytes: Buffer): void {
  const engine = fresh(from);
  const around = Buffer.alloc(bytes.length + 200, 0xee);
  bytes.copy(around, 100);
  try {
    loadChunk(engine, around.subarray(100, 100 + bytes.length));
  } catch (error) {
    assert.ok(error instanceof KvorumError, String(error));
  }
  const client = new EngineClient(engine);
  assert.equal(client.run("SET", "works", "on"), "OK");
  assert.ok(
    !dump(engine).some((line) => line.includes("\xee\xee")),
    "nothing of what lies around it was read",
  );
}

test("bytes that are not a valid chunk are rejected without a crash", async () => {
  const { engine } = variety();
  const [chunk] = chunksOf(engine);
  for (let length = 0; length < chunk!.length; length++) survives(engine, chunk!.subarray(0, length));
  for (let bit = 0; bit < chunk!.length * 8; bit++) {
    const bytes = Buffer.from(chunk!);
    bytes[bit >> 3]! ^= 1 << (bit & 7);
    survives(engine, bytes);
  }
  const noise = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from([1, ...bytes]));
  await fc.assert(
    fc.property(noise, (bytes) => survives(engine, bytes)),
    { numRuns: 2000 },
  );
});
