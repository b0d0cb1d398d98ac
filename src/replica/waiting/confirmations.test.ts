import assert from "node:assert/strict";
import { test } from "node:test";
import { WaitingClients } from "../../../test/support/engine/waiting-clients.ts";
import { HandClock } from "../../../test/support/log/harness.ts";
import type { Waiter } from "../../engine/state/waiters/waiter.ts";
import { confirmed, type Reserved } from "../../engine/state/waiters/waiter-state.ts";
import { engineVersionMax, introducedIn } from "../../engine/version.ts";
import { Confirmations, type ConfirmationsParts } from "./confirmations.ts";

const timeoutMs = 100;

/** Returns a leader, n1, at which a client of n2 has an offer that is not confirmed. */
function start(version: number = engineVersionMax) {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  const clock = new HandClock();
  engine.raiseVersion(version);
  engine.waiters.presence.beginEntry(1);
  const confirmations = new Confirmations({ id: "n1", engine, clock } as unknown as ConfirmationsParts);
  clients.call("slow", ["BLPOP", "q", 0], "n2");
  clients.engine.run("RPUSH", "q", "a");
  confirmations.loaded([...engine.waiters.all()]);
  /** Returns the multiples of the timeout, up to `count`, at which n2 is reported. */
  const stalls = (count: number): number[] =>
    Array.from({ length: count }, (_, i) => i + 1).filter(() => {
      clock.move(timeoutMs);
      return confirmations.findStalled(timeoutMs) === "n2";
    });
  return { clients, engine, confirmations, stalls };
}

test("a held reply that no other member's client waits for times out late, and later each time", () => {
  const { clients, stalls } = start();
  clients.call("same member", ["BLPOP", "q", 0], "n2");
  clients.call("other key", ["BLPOP", "r", 0], "n3");
  assert.deepEqual(stalls(25), [5, 11, 23]);
});

test("a reservation times out only if another member's client waits, and the delay has a limit", () => {
  const { clients, stalls } = start(introducedIn.heldReplies - 1);
  assert.deepEqual(stalls(6), []);
  clients.call("other", ["BLPOP", "r", "q", 0], "n3");
  assert.deepEqual(stalls(12), [1, 3, 7, 11]);
});

test("only a confirmation resets the timeout of a member", () => {
  const { clients, engine, confirmations, stalls } = start(introducedIn.heldReplies - 1);
  clients.call("other", ["BLPOP", "q", 0], "n3");
  const [slow, other] = [...engine.waiters.all()] as [Waiter<Reserved>, Waiter];
  assert.deepEqual(stalls(3), [1, 3]);
  for (const waiter of [slow, { ...other, member: "n2" }]) confirmations.served(waiter);
  assert.deepEqual(stalls(4), [4]);
  confirmations.served({ ...slow, state: confirmed(slow.state) });
  assert.deepEqual(stalls(1), [1]);
});

test("an offer does not time out once it is confirmed, even if it waits for an earlier one", () => {
  const { clients, engine, confirmations, stalls } = start(introducedIn.heldReplies - 1);
  clients.call("confirmed", ["BLPOP", "q", 0], "n2");
  clients.engine.run("RPUSH", "q", "b");
  clients.call("other", ["BLPOP", "q", 0], "n3");
  clients.confirm("confirmed");
  confirmations.loaded([...engine.waiters.all()].slice(1));
  assert.deepEqual([...confirmations.ids], [clients.idOf("confirmed")]);
  assert.deepEqual(stalls(2), []);
});
