import assert from "node:assert/strict";
import { test } from "node:test";
import { systemProcess } from "../../src/platform/process.ts";
import { newestClient } from "../support/engine/harness.ts";
import { lowerLimits } from "../support/with-limits.ts";

test("the compiled code of flushed scripts is freed", () => {
  using _limits = lowerLimits({ compiledBytesMax: 100_000 });
  const client = newestClient();
  const body = "if ARGV[1] then redis.call('incrby', KEYS[1], ARGV[1]) end ".repeat(100);
  const heapBytesAfter = (first: number, count: number): number => {
    for (let i = first; i < first + count; i++)
      assert.equal(client.reply("EVAL", `${body} return ${i}`, 0), i);
    client.run("SCRIPT", "FLUSH");
    systemProcess.heap!.collect();
    return process.memoryUsage().heapUsed;
  };
  const before = heapBytesAfter(0, 100);
  const grownBytes = heapBytesAfter(100, 300) - before;
  // The code of these 300 scripts takes 10 MB. V8 keeps another 2 MB for a few more collections.
  assert.ok(grownBytes < 6e6, `${grownBytes} bytes`);
});
