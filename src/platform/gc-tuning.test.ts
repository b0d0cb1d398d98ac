import assert from "node:assert/strict";
import { test } from "node:test";
import { collectorFlags, withSharedCores } from "./gc-tuning.ts";

test("helper threads are turned off only on a single core", () => {
  assert.ok(collectorFlags(26, 1, []).includes("--no-concurrent-marking"));
  assert.deepEqual(collectorFlags(26, 2, []), ["--heap-growing-percent=300"]);
});

test("an operator's flag for the collector turns the tuning off, in any spelling", () => {
  for (const flag of ["--heap_growing_percent=50", "--no-parallel-marking", "--single-threaded-gc"])
    assert.deepEqual(collectorFlags(26, 1, ["--enable-source-maps", flag]), [], flag);
  assert.notDeepEqual(collectorFlags(26, 1, ["--max-old-space-size=1536", "--trace-gc"]), []);
});

test("an untested release of Node.js keeps its defaults", () => {
  assert.deepEqual(collectorFlags(27, 1, []), []);
});

test("nodes that share few cores get fewer helper threads, and the operator's options come last", () => {
  assert.deepEqual(withSharedCores({ HOME: "/h" }, 2), { HOME: "/h", NODE_OPTIONS: "--v8-pool-size=1" });
  assert.equal(
    withSharedCores({ NODE_OPTIONS: "--v8-pool-size=8" }, 64).NODE_OPTIONS,
    "--v8-pool-size=4 --v8-pool-size=8",
  );
});
