import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { allocations } from "../../src/base/memory/allocations.ts";
import { ReadRun } from "../support/replica/read-run.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Starts a query whose build has to wait until other events have released memory. */
function waitingQuery() {
  const run = new ReadRun();
  const memory = { isReleased: false, checks: 0 };
  run.store.engine.indexes.room.awaitsRelease = () => {
    assert.ok(++memory.checks < 20, "the query lets other events run");
    return !memory.isReleased;
  };
  run.store.run("HSET", "key", "title", "fox");
  run.store.run("FT.CREATE", "index", "SCHEMA", "title", "TEXT");
  const { replies } = run.read("FT.SEARCH index fox NOCONTENT");
  run.confirm();
  run.clock.run(() => false);
  assert.deepEqual(replies, []);
  return { run, memory, replies };
}

test("a query that waits for memory leaves the event loop idle, and then continues", () => {
  const { run, memory, replies } = waitingQuery();
  memory.isReleased = true;
  run.clock.advance(1);
  run.clock.run(() => false);
  assert.deepEqual(replies, ['[1, "key"]']);
});

/** Starts `count` queries whose build takes a slice for each few of its 2,000 keys. */
function buildingQueries(count: number) {
  const run = new ReadRun();
  const { indexes } = run.store.engine;
  // Each look at the clock ends a turn.
  run.clock.msPerLook = limits.readMsPerTurn;
  for (let i = 0; i < 2_000; i++) run.store.run("HSET", i, "title", `fox ${i}`);
  run.store.run("FT.CREATE", "index", "SCHEMA", "title", "TEXT");
  const read = (line: string) => run.read(line, { readMode: "stale" }).replies;
  const queries = Array.from({ length: count }, () => read("FT.SEARCH index fox LIMIT 0 0"));
  return { run, read, queries, progress: () => indexes.statisticsOf(indexes.find("index")!).progress };
}

test("a query that waits for memory fails before a snapshot replaces the data", () => {
  const { run, replies } = waitingQuery();
  run.reads.long.finishAll();
  assert.match(String(replies), /^-LOADING/);
  assert.ok(run.reads.long.isIdle);
});

test("neither a snapshot install nor a stop waits for a build", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  const installing = buildingQueries(2);
  installing.run.reads.long.finishAll();
  for (const replies of installing.queries) assert.match(String(replies), /^-LOADING/);
  const stopping = buildingQueries(2);
  stopping.run.reads.long.beginShutdown();
  stopping.run.clock.run(() => false);
  for (const replies of stopping.queries)
    assert.match(String(replies), /^-CLUSTERDOWN this member is stopping/);
  assert.ok(installing.progress() < 0.1 && stopping.progress() < 0.1);
});

test("the queries that wait for a build share one turn, however many they are and whatever it allocates", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1, elementsAtOnce: 1, elementsPerSlice: 20 });
  const { run, read, queries, progress } = buildingQueries(50);
  run.store.engine.indexes.room.awaitsRelease = () => {
    allocations.bytes += run.store.engine.limits.workingBytesMax;
    return false;
  };
  run.store.run("SADD", "set", ...Array.from({ length: 1_000 }, (_, i) => `member${i}`));
  const members = read("SMEMBERS set");
  assert.deepEqual(members, []);
  let progressMeanwhile = 0;
  run.clock.run(() => {
    if (members.length === 0) progressMeanwhile = progress();
    return false;
  });
  assert.ok(members.length > 0 && progressMeanwhile < 0.8, `${progressMeanwhile}`);
  assert.deepEqual(new Set(queries.flat()), new Set(["[2000]"]));
});
