import assert from "node:assert/strict";
import { test } from "node:test";
import { Comparison } from "./comparison.ts";

/** Compares the results of Redis, the previous release and the working tree. Each letter is a result, in upper case that of a write. */
function compare(...results: [string, string, string]): Promise<void> {
  const at = (port: number) => [{ host: "", port }];
  const servers = { redis: at(0), previous: at(1), current: at(2) };
  return new Comparison().run(servers, async function* ([address]) {
    for (const result of results[address!.port]!)
      yield { action: "GET", result, isReadOnly: /[a-z]/.test(result) };
  });
}

test("a regression, a missing result and another wrong result fail, and a correction passes", async () => {
  await assert.rejects(compare("x", "x", "y"), /regression/);
  await assert.rejects(compare("ab", "ab", "a"), /regression/);
  await assert.rejects(compare("a", "x", "y"), /not to that of Redis/);
  await compare("a", "y", "y");
  await compare("a", "x", "a");
});

test("a release is still compared after a wrong read, but not after a wrong write", async () => {
  await assert.rejects(compare("ab", "xb", "ac"), /regression/);
  await compare("Ab", "Xc", "Ab");
});
