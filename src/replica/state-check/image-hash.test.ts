import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { stateHash } from "../../engine/snapshot/state-hash.ts";
import { engineVersionMax } from "../../engine/version.ts";
import { SnapshotImageHash } from "./image-hash.ts";

test("LRU and LFU statistics affect no state hash", () => {
  const hashes = ["noeviction", "allkeys-lru", "allkeys-lfu"].map((policy) => {
    const c = new EngineClient();
    c.engine.version = engineVersionMax;
    c.engine.eviction.setPolicy(policy);
    c.run("SET", "key", "v");
    const check = new SnapshotImageHash(c.engine);
    let hash = check.step();
    while (hash === undefined) hash = check.step();
    return `${hash} ${stateHash(c.engine)}`;
  });
  assert.equal(new Set(hashes).size, 1);
});
