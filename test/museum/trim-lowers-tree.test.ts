import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../support/engine/harness.ts";

// A tree that lost a level used a node that had just been removed as its root. The stream lost its entries,
// and the engine threw.
test("a stream keeps its entries while XTRIM removes a level from its tree", () => {
  for (let count = 44; count <= 50; count++) {
    const client = newestClient();
    for (let id = 1; id <= count; id++) client.run("XADD", "s", id, "f", "v".repeat(5_000));
    for (let left = count - 1; left > 0; left--) {
      client.run("XTRIM", "s", "MAXLEN", left);
      assert.equal((client.reply("XRANGE", "s", "-", "+") as readonly unknown[]).length, left);
    }
  }
});
