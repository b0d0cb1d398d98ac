import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf } from "../../../../test/support/engine/harness.ts";
import { systemPlatform } from "../../../platform/platform.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import { unknownSlots } from "../link-protocol.ts";
import { BroadcastJob } from "./broadcast.ts";

const two = [
  { shard: 0, first: 0, last: 99 },
  { shard: 1, first: 100, last: 16_383 },
] as ShardInfo[];
const one = [{ shard: 0, first: 0, last: 16_383 }] as ShardInfo[];

/** Returns a write that only shard 0 has executed. That shard has reported `last`. */
function halfDone(map: readonly ShardInfo[], last: number, ...words: string[]): BroadcastJob {
  const job = new BroadcastJob(commandOf(argumentsOf(words)), Buffer.alloc(0), systemPlatform.random);
  job.isWrite = true;
  job.plan(map)[0]!.accept(Buffer.from("+OK\r\n"), last);
  return job;
}

test("the target of a merge repeats a FLUSHALL that the source has missed, but no FUNCTION DELETE", () => {
  for (const last of [99, unknownSlots]) {
    assert.equal(halfDone(two, last, "FLUSHALL").plan(one).length, 1);
    const job = halfDone(two, last, "FUNCTION", "DELETE", "library");
    assert.deepEqual(job.plan(one), []);
    assert.equal(String(job.result()), "+OK\r\n");
  }
});

test("the parent of a split that the map lacks does not repeat FLUSHALL", () => {
  const job = halfDone(one, 99, "FLUSHALL");
  assert.deepEqual([job.plan(one), job.result()], [[], undefined]);
});
