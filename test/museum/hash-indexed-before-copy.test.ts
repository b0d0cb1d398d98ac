import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../support/engine/harness.ts";
import { loadedCopy } from "../support/engine/snapshot-chunks.ts";
import { lowerLimits } from "../support/with-limits.ts";

// A record of a snapshot is copied in steps, but the field TTLs of a hash were indexed after the first step. With the
// simulator's small steps, the index read uninitialized memory, so runs failed at random. Real steps hold any such hash.
test("a field expires after a snapshot, even if its hash takes several steps to copy", () => {
  using _ = lowerLimits({ copyBytesPerStep: 128 });
  const client = new EngineClient();
  client.run("HSET", "h", ...Array.from({ length: 40 }, (_, i) => [`field:${i}`, "value"]).flat());
  client.run("HPEXPIRE", "h", 1_234, "FIELDS", 1, "field:39");
  assert.equal(loadedCopy(client.engine).keyspaces[0]!.expiring.earliest, client.now + 1_234);
});
