import assert from "node:assert/strict";
import { test } from "node:test";
import { RawNode } from "../../src/raft/index.ts";
import { RaftStorm } from "../support/raft/storm.ts";
import { firstSeed as first } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";

/**
 * Seeded runs of whole clusters (storm.ts), checked by checker.ts. KVORUM_TESTS_SEED and KVORUM_SEEDS choose
 * others, and a failure names its seed.
 */
const count = Number(process.env.KVORUM_SEEDS ?? testSize(80, 200));

test(`random runs keep every guarantee and recover (seeds ${first} to ${first + count - 1})`, () => {
  const sums = { committed: 0, elections: 0, reads: 0 };
  for (let seed = first; seed < first + count; seed++) {
    const storm = new RaftStorm({ RawNode }, seed);
    try {
      storm.run(4_000);
    } catch (error) {
      throw new Error(`KVORUM_TESTS_SEED=${seed}: ${error}\n${storm.trace.slice(-40).join("\n")}`, {
        cause: error,
      });
    }
    const { committed, elections, reads } = storm.counts;
    sums.committed += committed;
    sums.elections += elections;
    sums.reads += reads;
  }
  // Guards against a run in which nothing happens.
  assert.ok(
    sums.committed > 20 * count && sums.elections > 2 * count && sums.reads > 5 * count,
    JSON.stringify(sums),
  );
});
