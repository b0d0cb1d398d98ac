import assert from "node:assert/strict";
import { test } from "node:test";
import { noLeader, olderMember, outOfMemory, underReplicated } from "../../replica/errors.ts";
import { SingleJob } from "./jobs/single.ts";
import { encode } from "./link-protocol.ts";
import { settleLost } from "./recovery.ts";
import { errorOf, errorReply } from "./reply-frames.ts";

/** Returns the error for a client whose numbered write was sent again after a lost link, and has failed. */
function errorAfterRetry(error: string): string {
  const job = new SingleJob({ min: 0, max: 0 }, encode("SESSION", "ID", 1, 1, 1, "INCR", "k"));
  job.isWrite = true;
  assert.equal(settleLost([{ job, part: job, sequence: 0, isAnswered: false }], undefined, true).size, 1);
  job.take(job, errorReply(error), 0);
  job.settle();
  return errorOf(job.reply!);
}

test("a retried write keeps an error that is its result", () => {
  for (const error of [
    "WRONGTYPE Operation against a key holding the wrong kind of value",
    "ERR value is not an integer or out of range",
    "NOSCRIPT No matching script. Please use EVAL.",
    "REPLY_NOT_KEPT the write was applied",
    underReplicated,
  ])
    assert.equal(errorAfterRetry(error), error);
});

test("the outcome of a write is unknown if its retry is refused", () => {
  for (const error of [noLeader, outOfMemory, olderMember("incr", "n2"), "NOSESSION session 1 is unknown"])
    assert.match(errorAfterRetry(error), /^UNKNOWN_OUTCOME /);
});
