import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeCall } from "../../../replica/caller.ts";
import { encodeAll } from "../link-protocol.ts";
import { BlockingJob } from "./blocking.ts";

const map = [{ shard: 0, first: 0, last: 16_383 }] as ShardInfo[];

test("a blocking command that is sent again after 1.5 s waits only for the rest of its timeout", () => {
  for (const [line, expected] of [
    ["BLPOP a b 2", "BLPOP a b 0.5"],
    ["BLPOP a 1", "BLPOP a 0.001"],
    ["BLPOP a 0", "BLPOP a 0"],
    ["BLMOVE a b LEFT RIGHT 4", "BLMOVE a b LEFT RIGHT 2.5"],
    ["BZMPOP 2 1 a MIN COUNT 9", "BZMPOP 0.5 1 a MIN COUNT 9"],
    ["SESSION ID 7 3 3 BLMPOP 2 1 a LEFT", "SESSION ID 7 3 3 BLMPOP 0.5 1 a LEFT"],
    ["XREADGROUP GROUP block 9 BLOCK 2000 STREAMS a >", "XREADGROUP GROUP block 9 BLOCK 500 STREAMS a >"],
  ] as const) {
    let nowMs = 100;
    const job = new BlockingJob({ min: 0, max: 0 }, encodeCall(line.split(" ")).copy(), {
      monotonicMs: () => nowMs,
    });
    assert.deepEqual(job.plan(map)[0]!.request, encodeAll(line.split(" ")));
    nowMs += 1500;
    assert.equal(String(job.plan(map)[0]!.request), String(encodeAll(expected.split(" "))));
  }
});
