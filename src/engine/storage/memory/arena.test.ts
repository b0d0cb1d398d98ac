import assert from "node:assert/strict";
import { test } from "node:test";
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

test("slots never overlap, for any sequence of allocations and frees", () => {
  const sizes = fc.oneof(
    fc.integer({ min: 16, max: 2000 }),
    fc.integer({ min: 16, max: slabBytesMax }),
    fc.integer({ min: slabBytesMax, max: slabBytesMax * 3 }),
  );
  fc.assert(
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
