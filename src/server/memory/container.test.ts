import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { systemProcess } from "../../platform/process.ts";
import { defaults } from "../../settings/table.ts";
import { Collector } from "./collector.ts";
import { containerBytesOf, containerWarning, defaultMaxmemoryFor, memberMemoryOf } from "./container.ts";

const MiB = 2 ** 20;

test("the default maxmemory follows container-memory, else the detected limit, else there is none", () => {
  const defaultOf = (memoryMiB: number, containerMiB: number): number => {
    const host = { ...systemProcess, systemBytes: 8192 * MiB, memoryBytes: memoryMiB * MiB };
    return (
      defaultMaxmemoryFor(containerBytesOf({ ...defaults, containerBytes: containerMiB * MiB }, host)) / MiB
    );
  };
  assert.deepEqual(
    [defaultOf(1024, 512), defaultOf(1024, 0), defaultOf(128, 0), defaultOf(8192, 0)],
    [256, 512, 88, 0],
  );
});

test("a maxmemory that cannot be reached and a small container cause a warning", () => {
  assert.match(containerWarning(512 * MiB, 512 * MiB)!, /maxmemory is not below .* 512 MiB/);
  assert.match(containerWarning(128 * MiB, 0)!, /at least 256 MiB/);
  assert.equal(containerWarning(512 * MiB, 400 * MiB), undefined);
  assert.equal(containerWarning(Number.POSITIVE_INFINITY, 400 * MiB), undefined);
});

test("the reported heap does not depend on the size of the young generation", () => {
  for (const youngMiB of [3, 48, 192]) {
    const host = { ...systemProcess, heapBytesMax: (200 + youngMiB) * MiB, oldHeapBytesMax: 200 * MiB };
    assert.equal(memberMemoryOf(Number.POSITIVE_INFINITY, host).heapBytes, 248 * MiB);
  }
});

test("garbage is collected only near the limit, and only after new allocations", () => {
  const clock = new TurnClock();
  let [residentMiB, allocatedMiB, collections] = [300, 200, 0];
  const heap = { allocatedBytes: () => allocatedMiB * MiB, collect: () => void collections++ };
  const host = { ...systemProcess, heap, residentBytes: () => residentMiB * MiB };
  const collector = new Collector(host, clock, 1024 * MiB);
  const collectionsAt = (resident: number, allocated: number): number => {
    [residentMiB, allocatedMiB] = [resident, allocated];
    clock.advance(5_000);
    return collections;
  };
  assert.deepEqual(
    [collectionsAt(600, 500), collectionsAt(900, 800), collectionsAt(900, 805), collectionsAt(900, 850)],
    [0, 1, 1, 2],
  );
  collector.close();
});
