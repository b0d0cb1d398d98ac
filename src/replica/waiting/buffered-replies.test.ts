import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import type { Origin } from "../contract.ts";
import { underReplicated } from "../errors.ts";
import type { Quorums } from "../read/quorums.ts";
import type { Batch } from "../write/batch.ts";
import { BufferedReplies } from "./buffered-replies.ts";

test("the reply to a blocked command waits for the earlier replies and for its quorum, until it times out", () => {
  for (const [replies, writeQuorum, cutoffMs, expected] of [
    ["owed", 0, 10, "+OK\r\n"],
    ["owed", 2, 10, "+OK\r\n"],
    ["owed", 3, 10, ""],
    ["buffered", 0, 10, ""],
    ["owed", 3, 11, `-${underReplicated}\r\n`],
  ] as const) {
    const isStoredBy = (voters: number, index: number): boolean => voters === 2 && index === 5;
    const kept = new BufferedReplies({ applied: { index: 4 } } as ApplyProgress, { isStoredBy } as Quorums);
    const out = new ReplyWriter();
    const origin = { out, answered() {} } as Origin;
    kept.keep(origin, { replies, writeQuorum } as Batch, Buffer.from("+OK\r\n"), 10);
    kept.release(cutoffMs);
    assert.deepEqual([out.cut(0).toString(), kept.hasReplies], [expected, expected === ""]);
  }
});
