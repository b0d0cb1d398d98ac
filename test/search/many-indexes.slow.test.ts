import assert from "node:assert/strict";
import { test } from "node:test";
import { recountIndexes } from "../../sim/checkers/memory/indexes.ts";
import { type EngineClient, newestClient } from "../support/engine/harness.ts";

/** Spreads documents over indexes, and returns the memory that counts toward maxmemory. */
function fill(c: EngineClient, indexes: number, documents: number, padding: string = ""): number {
  for (let i = 0; i < indexes; i++)
    c.run("FT.CREATE", `i${i}`, "PREFIX", 1, `${i}:`, "SCHEMA", "t", "TEXT", "SORTABLE", "n", "NUMERIC");
  for (let n = 0; n < documents; n++)
    c.run("HSET", `${n % indexes}:${n}`, "t", `w${n} shared ${padding}`, "n", n);
  return settle(c);
}

/** Finishes the background work, and returns the memory that counts toward maxmemory. */
function settle(c: EngineClient): number {
  while (c.engine.maintain());
  return usedBytes(c);
}

function usedBytes({ engine: { indexes } }: EngineClient): number {
  const { resident, gaps } = recountIndexes(indexes);
  assert.deepEqual([indexes.residentBytes, indexes.gapBytes], [resident, gaps]);
  return resident - gaps;
}

function found(c: EngineClient, index: string, query: string): number {
  return JSON.parse(c.run("FT.SEARCH", index, query, "LIMIT", 0, 0))[0];
}

test("an index adds only a few KiB to the memory of its documents", () => {
  for (const documents of [300, 1_500]) {
    const extraBytes = fill(newestClient(), 300, documents) - fill(newestClient(), 1, documents);
    assert.ok(extraBytes / 300 < 6_000, `${extraBytes} bytes`);
  }
});

test("dropped indexes stop counting at once, and release their memory in steps", () => {
  const c = newestClient();
  c.engine.context.isTight = true;
  const before = fill(c, 4, 8_000, "-".repeat(1_000));
  for (const name of ["i0", "i1", "i3"]) c.run("FT.DROPINDEX", name);
  c.engine.maintain();
  assert.ok(usedBytes(c) < before / 3);
  assert.ok(c.engine.indexes.residentBytes > before / 2);

  const after = settle(c);
  assert.ok(c.engine.indexes.residentBytes < after + 2 ** 21);
  assert.equal(found(c, "i2", "shared @n:[0 3999]"), 1_000);
  c.run("FT.DROPINDEX", "i2");
  c.engine.maintain();
  assert.equal(c.engine.indexes.residentBytes, 0);
});

test("a new index reuses the memory of a dropped one", () => {
  const c = newestClient();
  fill(c, 2, 6_000, "-".repeat(1_000));
  const before = c.engine.indexes.residentBytes;
  c.run("FT.DROPINDEX", "i0");
  c.run("FT.CREATE", "i0", "PREFIX", 1, "0:", "SCHEMA", "t", "TEXT", "SORTABLE", "n", "NUMERIC");
  assert.equal(found(c, "i0", "shared"), 3_000);
  usedBytes(c);
  assert.ok(
    c.engine.indexes.residentBytes < 1.1 * before,
    `${c.engine.indexes.residentBytes} bytes after ${before}`,
  );
});

test("the trees of many indexes move out of sparse pages", () => {
  const c = newestClient();
  c.engine.context.isTight = true;
  const words = Array.from({ length: 1_000 }, (_, n) => `${"x".repeat(25)}${n}`).join(" ");
  fill(c, 100, 100, words);
  for (let i = 0; i < 100; i++) if (i % 5 > 0) c.run("FT.DROPINDEX", `i${i}`);
  const bytes = settle(c);
  assert.ok(c.engine.indexes.residentBytes < bytes + 2 ** 21);
  for (let i = 0; i < 100; i += 5) assert.equal(found(c, `i${i}`, `${"x".repeat(25)}99*`), 1);
});
