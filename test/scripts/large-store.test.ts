import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Engine } from "../../src/engine/engine.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { pagesReserved } from "../../src/engine/storage/memory/demand.ts";
import { PagePool } from "../../src/engine/storage/memory/pages.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { EngineStore } from "../../src/replica/store.ts";
import { argumentsOf, commandOf, EngineClient } from "../support/engine/harness.ts";
import { DurableRun } from "../support/replica/durable-run.ts";

/** Returns a pool in which a database has only `pagesLeft` page numbers above the reserve. */
function poolWith(pagesLeft: number): PagePool {
  const pool = new PagePool();
  pool.join({ pagesLeft: pagesReserved(pool) + pagesLeft });
  pool.recount();
  return pool;
}

const increment = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", "calls"];
const large = ["EVAL", "for i = 1, 200 do redis.call('SETRANGE', i, 345000, 'x') end return 1", "0"];

for (const pagesLeft of [10_000, 2_000, 0])
  test(`small scripts run, and share log entries, with ${pagesLeft} free pages`, async (t) => {
    const run = await DurableRun.start(new SimDisk(), { pages: poolWith(pagesLeft) });
    t.after(() => run.die());
    const replies = await Promise.all(Array.from({ length: 50 }, () => run.client().call(...increment)));
    assert.deepEqual(new Set(replies), new Set(replies.map((_, i) => `:${i + 1}\r\n`)));
    assert.ok(run.durable.replica.persistence.entriesSinceSave < 15);
  });

test("a script that could use up the pages is rolled back, also on replay with more pages", async (t) => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { pages: poolWith(0) });
  t.after(() => run.die());
  assert.equal(await run.client().call(...increment), ":1\r\n");
  assert.match(await run.client().call(...large), /^-OOM a database is too close to its maximum size/);
  assert.equal(await run.client().call("DBSIZE"), ":1\r\n");
  const after = await DurableRun.start(disk.crash("all-lost"));
  t.after(() => after.die());
  assert.equal(stateHash(after.engine), stateHash(run.engine));
  assert.equal(await after.client().call(...large), ":1\r\n");
});

function newestEngine(pool: PagePool): Engine {
  const engine = new Engine([1, 2], pool);
  engine.raiseVersion(engineVersionMax);
  return engine;
}

const passesTrial = (engine: Engine, words: string[], ms = 60_000) =>
  new EngineStore(engine).finishesWithin(ms, { command: commandOf(words), args: argumentsOf(words), db: 0 });

test("the trial run of a throttled client skips a script that is refused for lack of pages", () => {
  const engine = newestEngine(new PagePool(8));
  assert.equal(engine.executor.hasRoomFor(commandOf(large), argumentsOf(large)), false);
  assert.equal(passesTrial(engine, large), true);
  assert.equal(engine.pages.leastLeft, 7);
});

test("the trial run of a throttled client covers a read-only script, which needs no pages", () => {
  const pool = new PagePool();
  const engine = newestEngine(pool);
  const endless = ["EVAL_RO", "while true do end", "0"];
  new EngineClient(engine).run("SCRIPT", "LOAD", endless[1]!);
  pool.join({ pagesLeft: 8 });
  pool.recount();
  assert.equal(engine.executor.hasRoomFor(commandOf(endless), argumentsOf(endless)), false);
  assert.equal(passesTrial(engine, endless, 20), false);
});

test("the trial run of a throttled client stops at the page limit of scripts", () => {
  assert.equal(passesTrial(newestEngine(new PagePool()), large), true);
  const engine = newestEngine(poolWith(0));
  assert.equal(passesTrial(engine, large), false);
  assert.equal(engine.budget.pageStepsLeft, Number.POSITIVE_INFINITY);
  assert.equal(passesTrial(engine, increment), true);
});
