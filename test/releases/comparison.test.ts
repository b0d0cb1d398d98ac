import assert from "node:assert/strict";
import { test } from "node:test";
import { Comparison } from "./comparison.ts";

const correction = { title: "x was wrong", release: "old", action: /GET/, result: /x/i };

/** Compares the results of Redis, a release and the working tree. Each letter is a result, in upper case that of a write. */
function compare(comparison: Comparison, ...results: [string, string, string]): Promise<void> {
  const at = (port: number) => [{ host: "", port }];
  const servers = { redis: at(0), releases: new Map([["old", at(1)]]), current: at(2) };
  return comparison.run(servers, async function* ([address]) {
    for (const result of results[address!.port]!)
      yield { action: "GET", result, isReadOnly: /[a-z]/.test(result) };
  });
}

test("no correction excuses a regression, a missing result or another wrong result", async () => {
  const comparison = new Comparison([correction]);
  await assert.rejects(compare(comparison, "x", "x", "y"), /regression/);
  await assert.rejects(compare(comparison, "ab", "ab", "a"), /regression/);
  await assert.rejects(compare(comparison, "a", "x", "y"), /not to that of Redis/);
  await compare(comparison, "a", "y", "y");
});

test("a correction must be listed, and a listed one must be used", async () => {
  const comparison = new Comparison([correction]);
  await assert.rejects(compare(comparison, "a", "y", "a"), /add it to corrections/);
  assert.throws(() => comparison.assertAllCorrectionsUsed(), /x was wrong/);
  await compare(comparison, "a", "x", "a");
  comparison.assertAllCorrectionsUsed();
});

test("a release is still compared after a wrong read, but not after a wrong write", async () => {
  const comparison = new Comparison([correction]);
  await assert.rejects(compare(comparison, "ab", "xb", "ac"), /regression/);
  await compare(comparison, "Ab", "Xc", "Ab");
});
