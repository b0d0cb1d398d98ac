import assert from "node:assert/strict";
import { test } from "node:test";
import { addPages, newArena, occupy } from "../../../../test/support/engine/sparse-arena.ts";
import { Defragmenter } from "./defragmenter.ts";
import { pageBytes } from "./pages.ts";

/** Returns an arena under memory pressure whose pages have `live` records of `bytes` each. */
function fragmented(bytes: number, live: readonly number[]) {
  const arena = newArena();
  const pages = addPages(arena, bytes, live);
  const log = { moved: [] as number[], isFull: false };
  const defragmenter = new Defragmenter(arena, { isTight: true }, (handle) => {
    if (log.isFull) return 0;
    occupy(arena, bytes);
    arena.free(handle);
    log.moved.push(handle);
    return bytes;
  });
  return { arena, pages, log, defragmenter };
}

test("a step moves up to 4 records or 16 KiB, and a tick does up to 16 steps or 64 KiB", () => {
  for (const [bytes, perStep, perTick] of [
    [512, 4, 64],
    [8_192, 2, 8],
  ] as const) {
    const count = pageBytes / bytes / 4;
    const { arena, pages, log, defragmenter } = fragmented(bytes, [count, count]);
    assert.deepEqual([defragmenter.step(), defragmenter.step()], [0, perStep * bytes]);
    assert.ok(defragmenter.tick());
    assert.equal(log.moved.length, perStep + perTick);
    for (let ticks = 0; defragmenter.tick(); ticks++) assert.ok(ticks < count / perTick);
    assert.deepEqual(log.moved, pages[0]);
    assert.equal(arena.residentBytes, pageBytes);
  }
});

test("no page is emptied while little memory is wasted", () => {
  const { defragmenter } = fragmented(16_384, [1]);
  assert.deepEqual([defragmenter.step(), defragmenter.step(), defragmenter.tick()], [0, 0, false]);
});

test("the search for a sparse page checks all pages, 4 per step, and stops if there is none", () => {
  const dense = Array.from({ length: 10 }, () => 64);
  const { pages, log, defragmenter } = fragmented(16_384, [...dense, 1, 1]);
  for (let i = 0; i < 4; i++) defragmenter.step();
  assert.deepEqual(log.moved, pages[10]);

  const none = fragmented(262_144, []);
  // Each of these pages is too full to be emptied, since it is the only one of its size class.
  for (const bytes of [16_384, 32_768, 65_536])
    addPages(none.arena, bytes, [(pageBytes / bytes) * (15 / 16)]);
  addPages(none.arena, 8_192, Array(28).fill(125));
  addPages(none.arena, 4_096, Array(8).fill(249));
  for (let i = 0; i < 9; i++) none.defragmenter.step();
  assert.deepEqual([none.defragmenter.tick(), none.defragmenter.tick()], [true, false]);
});

test("a page whose records cannot move takes new ones again, and is not retried", () => {
  const { arena, log, defragmenter } = fragmented(16_384, [16, 16]);
  log.isFull = true;
  defragmenter.step();
  assert.ok(arena.isDraining(1 << 17));
  defragmenter.step();
  assert.deepEqual([arena.isDraining(1 << 17), defragmenter.tick()], [false, false]);
});

test("a page that is released and reused while it is being emptied keeps its new records", () => {
  const { arena, pages, log, defragmenter } = fragmented(16_384, [1, 2, 16]);
  defragmenter.step();
  arena.free(pages[0]![0]!);
  assert.equal(occupy(arena, 64) >>> 17, 1);
  for (const _ of [1, 2]) defragmenter.tick();
  assert.deepEqual(log.moved, pages[1]);
});
