import assert from "node:assert/strict";
import { test } from "node:test";
import { addPages, newArena } from "../../../../test/support/engine/sparse-arena.ts";
import { fc } from "../../../../test/support/fast-check.ts";
import { Arena } from "./arena.ts";
import { PagePool, pageBytes } from "./pages.ts";
import { slabBytesMax } from "./size-classes.ts";

/** Fills each slot with a distinct byte, and later checks that no other record overwrote it. */
class Tenant {
  readonly handle: number;
  readonly size: number;
  readonly #mark: number;
  readonly #arena: Arena;

  constructor(arena: Arena, size: number, mark: number) {
    this.#arena = arena;
    this.size = size;
    this.#mark = mark;
    this.handle = arena.allocate(size);
    assert.notEqual(this.handle, 0);
    assert.ok(arena.capacityOf(this.handle) >= size);
    this.#bytes().fill(mark);
  }

  check(): void {
    assert.ok(this.#bytes().equals(Buffer.alloc(this.size, this.#mark)));
  }

  #bytes(): Buffer {
    const at = (this.handle & 0x1ffff) * 8;
    return this.#arena.bytes[this.handle >>> 17]!.subarray(at, at + this.size);
  }
}

test("slots never overlap, for any sequence of allocations and frees", async () => {
  const sizes = fc.oneof(
    fc.integer({ min: 16, max: 2000 }),
    fc.integer({ min: 16, max: slabBytesMax }),
    fc.integer({ min: slabBytesMax, max: slabBytesMax * 3 }),
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(sizes, fc.boolean()), { maxLength: 200 }), (steps) => {
      const arena = new Arena(new PagePool());
      const tenants: Tenant[] = [];
      steps.forEach(([size, frees], i) => {
        tenants.push(new Tenant(arena, size, i % 251));
        if (!frees) return;
        const [gone] = tenants.splice(size % tenants.length, 1);
        gone!.check();
        arena.free(gone!.handle);
      });
      for (const tenant of tenants) tenant.check();
      for (const tenant of tenants) arena.free(tenant.handle);
      assert.equal(arena.usedBytes, 0);
      assert.equal(arena.residentBytes, 0);
    }),
    { numRuns: 40 },
  );
});

test("a page whose last record is freed is reused for records of another size", () => {
  const pool = new PagePool();
  const arena = new Arena(pool);
  const small = Array.from({ length: 50_000 }, () => arena.allocate(104));
  const before = arena.residentBytes;
  for (const handle of small) arena.free(handle);
  assert.equal(arena.residentBytes, 0);
  const spare = pool.spareBytes;
  assert.ok(spare >= before - pageBytes);
  for (let i = 0; i < 20_000; i++) arena.allocate(200);
  assert.ok(pool.spareBytes < spare, "spare pages were taken");
});

test("freed slots are reused before new ones", () => {
  const arena = new Arena(new PagePool());
  const handles = Array.from({ length: 10_000 }, () => arena.allocate(96));
  const before = arena.residentBytes;
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < handles.length; i += 3) arena.free(handles[i]!);
    for (let i = 0; i < handles.length; i += 3) handles[i] = arena.allocate(96);
  }
  assert.equal(arena.residentBytes, before);
});

test("freeing a slot twice is a bug that stops the process", () => {
  const arena = new Arena(new PagePool());
  const handle = arena.allocate(slabBytesMax + 1);
  arena.free(handle);
  assert.throws(() => arena.free(handle), /freed once/);
});

/** A page has 64 slots of this size. */
const slot = 16_384;

function drainingPages(arena: Arena): number[] {
  return arena.bytes.map((_, number) => number).filter((number) => arena.isDraining(number << 17));
}

test("a page is emptied if it is sparse and frees over 16 KiB; the page that is filled next must be sparser", () => {
  for (const [live, fraction, expected] of [
    [[48, 47, 1, 44], 0.75, [2, 3]],
    [[64, 43], 0.75, [2]],
    [[63, 62, 64, 58], 1, [2]],
  ] as const) {
    const arena = newArena();
    addPages(arena, slot, live);
    const unused = arena.allocate(8);
    arena.allocate(slabBytesMax + 1);
    arena.free(unused);
    const found = [0, 1, 2, 3, 4, 5, 6, 7].filter((number) => arena.drainIfSparse(number, fraction));
    assert.deepEqual([found, drainingPages(arena)], [expected, expected]);
  }
});

test("a page takes no records while it is being emptied, and all its free slots are used after it is reopened", () => {
  const arena = newArena();
  const [first, , third] = addPages(arena, slot, [2, 1, 1, 60]);
  const allocate = (count: number): number[] => [
    ...new Set(Array.from({ length: count }, () => arena.allocate(slot) >>> 17)),
  ];
  for (const number of [1, 2, 3]) assert.ok(arena.drainIfSparse(number, 0.75));
  for (const handle of [first![0]!, third![0]!]) arena.free(handle);
  assert.deepEqual(drainingPages(arena), [1, 2]);
  assert.deepEqual(allocate(4), [4]);
  assert.ok(!arena.hasFreeSlot(slot));
  arena.reopen(2);
  arena.reopenAll();
  assert.deepEqual(drainingPages(arena), []);
  assert.deepEqual(allocate(2 * 63), [1, 2]);
  assert.ok(!arena.hasFreeSlot(slot));
});

test("the sparsest pages are emptied whose records fit into the other pages, or into the allowed new memory", () => {
  for (const [live, newSlots, expected] of [
    [[40, 8, 16], 0, [2, 3]],
    [[41, 8, 16], 0, [2]],
    [[41, 8, 16], 1, [2, 3]],
    [[16, 16], 0, [1]],
    [[16, 48], 64, [1]],
    [[48, 48, 48, 48], 64, []],
    [[47, 49, 48, 48], 0, [1]],
    [[44], 64, []],
    [[43], 43, [1]],
    [[43], 42, []],
  ] as const) {
    const arena = newArena();
    addPages(arena, slot, live);
    assert.equal(arena.drainSparsest(0.75, newSlots * slot), expected.length > 0);
    assert.deepEqual(drainingPages(arena), expected, `${live} with ${newSlots}`);
    const open = live.filter((_, i) => !arena.isDraining((i + 1) << 17));
    let freeSlots = 0;
    for (; arena.hasFreeSlot(slot); freeSlots++) arena.allocate(slot);
    assert.equal(freeSlots, 64 * open.length - open.reduce((sum: number, count) => sum + count, 0));
  }
});

test("all size classes share the new memory for emptying pages", () => {
  for (const [newSlots, expected] of [
    [29, [1, 2]],
    [30, [1, 2, 3]],
  ] as const) {
    const arena = newArena();
    // Each page holds 160 KiB.
    addPages(arena, slot / 2, [20]);
    addPages(arena, slot, [10]);
    addPages(arena, slot * 2, [5]);
    arena.drainSparsest(0.75, newSlots * slot);
    assert.deepEqual(drainingPages(arena), expected);
  }
});
