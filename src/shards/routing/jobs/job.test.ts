import assert from "node:assert/strict";
import { test } from "node:test";
import { errorOf } from "../reply-frames.ts";
import { SingleJob } from "./single.ts";

function errorOfWrite(...errors: readonly string[]): string {
  const job = new SingleJob({ min: 0, max: 0 }, Buffer.alloc(0));
  job.isWrite = true;
  for (const error of errors) job.fail(error);
  job.settle();
  return errorOf(job.reply!);
}

test("the error of one shard does not hide that another may have applied the write", () => {
  assert.equal(errorOfWrite("OOM a", "CLUSTERDOWN b"), "OOM a");
  assert.equal(errorOfWrite("OOM a", "UNKNOWN_OUTCOME b"), "UNKNOWN_OUTCOME b");
  assert.equal(errorOfWrite("UNDER_REPLICATED a", "UNDER_REPLICATED b"), "UNDER_REPLICATED a");
  assert.match(errorOfWrite("OOM a", "UNDER_REPLICATED b"), /^UNKNOWN_OUTCOME only some shards .*: OOM a$/);
});

test("the error of a partial write does not say that it was not applied", () => {
  const unreachable = "CLUSTERDOWN a: this was not applied, try again";
  assert.equal(errorOfWrite(unreachable), unreachable);
  assert.match(errorOfWrite(unreachable, "UNDER_REPLICATED b"), /^UNKNOWN_OUTCOME .*: CLUSTERDOWN a$/);
});
