import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import v8 from "node:v8";
import { until } from "../../test/support/until.ts";
import { systemClock } from "./clock.ts";
import { type LoopWatch, systemProcess } from "./process.ts";

function block(ms: number): void {
  const startMs = performance.now();
  while (performance.now() - startMs < ms);
}

/** Blocks the loop until the watch has seen it. */
async function blockSeenBy(watch: LoopWatch): Promise<void> {
  const timer = systemClock.every(10, () => {});
  await until(() => {
    if (watch.delayMsMax >= 60) return true;
    block(80);
    return false;
  }, 15);
  timer.cancel();
}

test("a loop watch measures how long the event loop was blocked, until it is reset or stopped", async () => {
  const watch = systemProcess.watchLoop();
  const other = systemProcess.watchLoop();
  try {
    await blockSeenBy(watch);
    watch.reset();
    assert.equal(watch.delayMsMax, 0);
    watch.stop();
    other.reset();
    await blockSeenBy(other);
    assert.equal(watch.delayMsMax, 0);
  } finally {
    watch.stop();
    other.stop();
  }
});

test("a pause no longer counts as recent after 90 seconds", async (t) => {
  const every = t.mock.method(systemClock, "every");
  const watch = systemProcess.watchLoop();
  t.after(() => watch.stop());
  await blockSeenBy(watch);
  const [periodMs, endPeriod] = every.mock.calls[0]!.arguments;
  for (let ms = 0; ms < 60_000; ms += periodMs) endPeriod();
  assert.ok(watch.recentDelayMsMax >= 60);
  endPeriod();
  assert.equal(watch.recentDelayMsMax, 0);
  assert.ok(watch.delayMsMax >= 60);
});

test("the process reports its memory and its time, which only increases", () => {
  const { user } = systemProcess.cpuSeconds();
  block(30);
  assert.ok(systemProcess.cpuSeconds().user + systemProcess.cpuSeconds().system > user);
  assert.ok(systemProcess.residentBytes() > 10_000_000);
  assert.ok(systemProcess.residentBytes() < systemProcess.systemBytes);
  assert.equal(systemProcess.id, process.pid);
});

test("a collection returns the pages of a large heap to the system", () => {
  const program = `
    import { systemProcess } from ${JSON.stringify(new URL("process.js", import.meta.url))};
    globalThis.objects = Array.from({ length: 1_500_000 }, (_, i) => ({ list: [i] }));
    systemProcess.heap.allocatedBytes();
    const before = systemProcess.residentBytes();
    globalThis.objects = undefined;
    systemProcess.heap.collect();
    console.log(before - systemProcess.residentBytes());`;
  const args = ["--max-semi-space-size=1", "--input-type=module", "--eval", program];
  const freedBytes = Number(execFileSync(process.execPath, args));
  assert.ok(freedBytes > 80 * 2 ** 20, `${freedBytes} bytes`);
});

test("the costly collection runs only once the heap has shrunk by 16 MiB from its peak", async (t) => {
  const { gc } = globalThis;
  let [heapMiB, costly] = [0, 0];
  t.mock.method(v8, "getHeapStatistics", () => ({ total_heap_size: heapMiB * 2 ** 20 }));
  syncBuiltinESMExports();
  Object.assign(globalThis, { gc: (options: unknown) => (costly += Number(typeof options === "object")) });
  t.after(() => {
    Object.assign(globalThis, { gc });
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  // A second instance of the module has its own peak, and uses this `gc`.
  const own: typeof import("./process.ts") = await import(new URL("process.js?own", import.meta.url).href);
  const counts = [100, 85, 84, 84, 69].map((size) => {
    heapMiB = size;
    own.systemProcess.heap!.allocatedBytes();
    own.systemProcess.heap!.collect();
    return costly;
  });
  assert.deepEqual(counts, [0, 0, 1, 1, 1]);
});

test("the allocated bytes include releasable buffers, until those are collected", async () => {
  const { allocate, allocatedBytes, collect } = systemProcess.heap!;
  const mib = 2 ** 20;
  collect();
  const before = allocatedBytes();
  const buffers = Array.from({ length: 100 }, () => allocate!(mib, false));
  const grownMib = Math.round((allocatedBytes() - before) / mib);
  assert.ok(grownMib >= 80 && grownMib <= 110, `${grownMib} MiB`);
  buffers.length = 0;
  await until(() => {
    collect();
    return allocatedBytes() < before + 20 * mib;
  });
});
