import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { Engine } from "../engine/engine.ts";
import { catchUp } from "./caller.ts";
import { Condition } from "./condition.ts";
import { diskFailed } from "./errors.ts";
import { EngineStore } from "./store.ts";

test("the time without a leader excludes recovery, and a snapshot load cuts a member off", () => {
  const clock = new TurnClock();
  const condition = new Condition(clock, new EngineStore(new Engine([1, 2])));
  const after = (ms: number) => {
    clock.advance(ms);
    const { hasLeader, leaderlessMs, cutOffMs } = condition.availability;
    return [hasLeader, leaderlessMs, cutOffMs];
  };
  clock.advance(60_000);
  condition.loaded(false);
  assert.deepEqual(after(10), [false, 10, 10]);
  condition.knowsLeader = false;
  assert.deepEqual(after(10), [false, 20, 20]);
  condition.knowsLeader = true;
  condition.installs();
  assert.deepEqual(after(30), [true, 0, 30]);
  condition.serves();
  assert.deepEqual(after(30), [true, 0, 0]);
  condition.fails(diskFailed("EIO"));
  assert.deepEqual(after(40), [false, 40, 40]);
});

test("only a consistent read that began after the last load shows that a member has caught up", async () => {
  const engine = new Engine([1, 2]);
  const { availability } = new Condition(new TurnClock(), new EngineStore(engine));
  const read = async (readMode: "stale" | "linearizable", error = "") => {
    await catchUp({ availability, barrier: (_options, done) => done(error) }, { readMode });
    return availability.isCaughtUp;
  };
  assert.equal(await read("stale"), false);
  assert.equal(await read("linearizable", "CLUSTERDOWN"), false);
  assert.equal(await read("linearizable"), true);
  const overtaken = read("linearizable");
  engine.beginLoading(1, 0, []);
  assert.equal(await overtaken, false);
  assert.equal(await read("linearizable"), true);
});
