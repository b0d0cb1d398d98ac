import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultCounts } from "../../sim/world/fault-counts.ts";
import { SearchModel } from "../support/search/model.ts";
import { firstSeed } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** With these limits, builds, queries and writes of a few documents take several slices. */
const sliced = {
  indexStepsPerSlice: 1,
  searchStepsPerSlice: 1,
  indexBacklogStepsMax: 1,
  searchDeletedKeyBytes: 16,
  elementsAtOnce: 2,
  elementsPerSlice: 2,
  editedBytesMax: 128,
};

const writes =
  `HSET HSETNX HDEL HINCRBY HINCRBYFLOAT HGETDEL HPEXPIRE HGETEX HSETEX HPERSIST JSON.SET JSON.MERGE JSON.MSET
  JSON.DEL JSON.NUMINCRBY JSON.STRAPPEND JSON.ARRAPPEND JSON.ARRPOP JSON.CLEAR DEL UNLINK SET RENAME RENAMENX COPY MOVE SORT
  PEXPIRE PERSIST RESTORE LEASE KVORUM EVAL FLUSHALL FLUSHDB SWAPDB FT.CREATE FT.DROPINDEX`.split(/\s+/);
const rolledBack = "HSET JSON.SET RENAME FLUSHALL FLUSHDB SWAPDB FT.CREATE FT.DROPINDEX"
  .split(" ")
  .flatMap((name) => ["script", "transaction"].map((kind) => `${name} rolled back in a ${kind}`));
const events = [
  ...[
    "FT.DROPINDEX DD",
    "snapshot loaded",
    "several results",
    "failed document",
    "element changed",
    "query waits for an expiry",
  ],
  ...["query before a removal", "query during a sliced write", "write between the slices of a query"],
  ...["result of an earlier state", "query starts again"],
];

test("queries equal the plain evaluation after every kind of change", () => {
  const counts = new FaultCounts();
  for (let seed = firstSeed; seed < firstSeed + testSize(30, 600); seed++) {
    using _ = lowerLimits(seed % 3 === 0 ? {} : sliced);
    new SearchModel({ seed, steps: 600, keysPerPrefix: seed % 2 === 0 ? 4 : 10, counts }).run();
  }
  assert.deepEqual(
    [...writes, ...rolledBack, ...events].filter((name) => counts.of(name) === 0),
    [],
  );
});

test("queries equal the plain evaluation while records are moved out of sparse pages", () => {
  const counts = new FaultCounts();
  for (let seed = firstSeed; seed < firstSeed + testSize(2, 20); seed++)
    new SearchModel({ seed, steps: 300, keysPerPrefix: 100, fragments: true, counts }).run();
  assert.ok(counts.of("records moved") > 0);
});
