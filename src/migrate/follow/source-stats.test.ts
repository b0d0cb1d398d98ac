import assert from "node:assert/strict";
import { test } from "node:test";
import { SourceStats } from "./source-stats.ts";

/** Each node is given as "ADDRESS RUN_ID KEYS". */
function statsOf(...nodes: readonly string[]): SourceStats {
  const fields = nodes.map((node) => node.split(" "));
  return new SourceStats(new Map(fields.map(([at, id, keys]) => [at!, `run_id:${id}\r\ndb0:keys=${keys}`])));
}

const earlier = statsOf("a:1 1 100", "b:1 2 100", "c:1 3 100");

test("a node that returns without its keys is detected, also at another address", () => {
  for (const address of ["c:1", "d:1"])
    assert.throws(
      () => statsOf("a:1 1 100", "b:1 2 100", `${address} 4 3`).checkDataLoss(earlier),
      new RegExp(`${address} has restarted with 3 of 100 keys`),
    );
});

test("a failover, a flush, and added or removed nodes are not data loss", () => {
  statsOf("a:1 1 100", "b:1 2 100", "d:1 4 99").checkDataLoss(earlier);
  statsOf("a:1 1 0", "b:1 2 0", "c:1 3 0").checkDataLoss(earlier);
  statsOf("a:1 1 100", "b:1 2 100", "c:1 3 100", "d:1 4 0").checkDataLoss(earlier);
  statsOf("a:1 1 150", "b:1 2 150").checkDataLoss(earlier);
});
