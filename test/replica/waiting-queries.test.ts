import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadRun } from "../support/replica/read-run.ts";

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

test("a query that waits for memory ends before a snapshot replaces the data", () => {
  const { run, replies } = waitingQuery();
  run.reads.long.finishAll();
  assert.deepEqual(replies, ['[1, "key"]']);
  assert.ok(run.store.engine.indexes.mayWait);
});
