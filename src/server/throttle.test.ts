import assert from "node:assert/strict";
import { test } from "node:test";
import { takeCensus } from "../../sim/checkers/census.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { execCommand } from "../protocol/commands/table.ts";
import type { Request, Store } from "../replica/contract.ts";
import { Hold } from "../replica/hold.ts";
import { Throttle } from "./throttle.ts";

test("no trial run touches a state that is being loaded", () => {
  let trials = 0;
  const availability = { hasData: false };
  const store = {
    scripting: { scripts: 0, functions: 0, libraries: 0, scriptBytes: 0, libraryBytes: 0, limitMs: 5_000 },
    finishesWithin: () => ++trials > 0,
  };
  const throttle = new Throttle(new TurnClock(), () => ({ store, availability }));
  const client = {
    state: { id: 1, user: "default", remoteAddress: "127.0.0.1:1" },
    hold: new Hold(() => {}),
    isGone: false,
    isWaiting: false,
  };
  const request = { command: execCommand } as Request;
  throttle.recordAbort(client);
  throttle.recordAbort(client);
  throttle.holds(client, request);
  assert.equal(trials, 0);
  availability.hasData = true;
  throttle.holds(client, request);
  assert.equal(trials, 1);
});

test("a held client that disconnects leaves no timer", () => {
  const clock = new TurnClock();
  const store = { scripting: { limitMs: 5_000 } as Store["scripting"], finishesWithin: () => false };
  const throttle = new Throttle(clock, () => ({ store, availability: { hasData: true } }));
  const state = { id: 1, user: "default", remoteAddress: "127.0.0.1:1" };
  const client = { state, hold: new Hold(() => {}), isGone: false, isWaiting: false };
  throttle.recordAbort(client);
  throttle.recordAbort(client);
  assert.ok(throttle.holds(client, { command: execCommand } as Request));
  const timers = (): number => takeCensus([clock]).get("TurnClock.repeating")?.size ?? 0;
  const whileHeld = timers();
  throttle.forget(client);
  assert.equal(timers(), whileHeld - 1);
});
