import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { FairQueue } from "./fair-queue.ts";

test("hosts take turns, and one with too many jobs leaves capacity for the others", async () => {
  const turns = new FairQueue();
  let order = "";
  const run = (host: string): Promise<string> => turns.run(host, async () => (order += host));
  const many = Array.from({ length: limits.hashesOfHostMax }, () => run("a"));
  const [surplus, ...others] = ["a", "b", "c", "b"].map(run);
  await assert.rejects(surplus!, { code: "BUSY" });
  await Promise.all([...many, ...others]);
  assert.equal(order, `abcab${"a".repeat(limits.hashesOfHostMax - 2)}`);
  await assert.rejects(turns.run("a", () => Promise.reject(new Error("failed"))));
  await run("a");
});
