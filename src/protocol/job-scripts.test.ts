import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { acknowledgeJobIfWritableSource, acknowledgeJobSource } from "./job-scripts.ts";

function sha1(source: string): string {
  return createHash("sha1").update(source).digest("hex");
}

test("the script that acknowledges a job is the one that clients send from release 0.4.0", () => {
  assert.equal(sha1(acknowledgeJobSource), "3efe4f458617ba9e078432f96463963ebcb7fb11");
});

test("its variant for a transaction with further scripts is the one that clients send from release 0.5.0", () => {
  assert.equal(sha1(acknowledgeJobIfWritableSource), "0437dc7c09b3e5ec2787f84303ace89e93c481dc");
});
