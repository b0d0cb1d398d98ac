import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardParts } from "../parts.ts";
import { legacySplitNotice } from "./legacy-split-notice.ts";

function countNotices(record: string, clusterClientListen: string): number {
  let count = 0;
  const task = legacySplitNotice({
    own: { state: { isSharded: true, record: () => record } },
    server: {
      replicatedSettings: { isCaughtUp: true },
      settings: { clusterClientListen },
      clusterClients: { address: {} },
      parts: { logger: { info: () => count++ } },
    },
  } as unknown as ShardParts);
  task.tick!();
  task.tick!();
  return count;
}

test("a member asks once for cluster-client-listen, if release 0.2.0 has split its cluster", () => {
  assert.equal(countNotices("", ""), 1);
  assert.equal(countNotices("1", ""), 0);
  assert.equal(countNotices("", "127.0.0.1:7100"), 0);
});
