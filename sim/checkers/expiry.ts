import { type Operation, partsOf } from "../history/history.ts";
import { type Violation, Violations } from "./checker.ts";
import type { Evidence } from "./evidence.ts";
import { clockOf, type Held, sightsAtAnyTime, sightsOf, statesAfter } from "./register.ts";
import { describePossible, showOperation } from "./show.ts";
import { stepOf, type Window } from "./timeline.ts";

/**
 * Invariant 12: no key is visible after its expiry time, and none disappears before it. An operation is
 * checked only if the expiry time that applies is unambiguous, that is, if the key has the same state in all
 * revisions that it could have observed.
 */
export function checkExpiry(evidence: Evidence): readonly Violation[] {
  const violations = new Violations("expiry");
  for (const operation of evidence.history) {
    if (operation.outcome !== "known") continue;
    const seen = new Set<string>();
    for (const { action, reply } of partsOf(operation)) {
      // Within a transaction, only the first part that touches a key sees the state left by other operations.
      if (action.type === "flush") break;
      if (seen.has(action.key)) continue;
      seen.add(action.key);
      if (action.type === "rename") seen.add(action.argument);
      const held = heldBefore(evidence, operation, action.key);
      const why =
        held === undefined ? undefined : wrongOf(evidence, operation, held, stepOf(operation, action, reply));
      if (why !== undefined) violations.add(`${showOperation(operation)}: ${why}`);
    }
  }
  return violations.all;
}

/** Returns the state that the operation certainly observed, if that state has an expiry time. */
function heldBefore(evidence: Evidence, operation: Operation, key: string): Held | undefined {
  const { timeline } = evidence;
  const window = windowOf(evidence, operation);
  const probe: Operation = { ...operation, action: { type: "get", key } };
  if (window === undefined || timeline.changes(probe, window).length > 0) return undefined;
  const states = timeline.at(key, window.from);
  const [held] = states ?? [];
  return states?.length === 1 && held!.earliest < Infinity ? held : undefined;
}

/**
 * Returns the revisions that an operation could have observed, or undefined for a stale read without a
 * revision.
 */
function windowOf({ realTime }: Evidence, operation: Operation): Window | undefined {
  const { revision } = operation;
  if (revision !== undefined) {
    const met = realTime.isChange(operation) ? revision - 1 : revision;
    return { from: met, to: met };
  }
  if (operation.mode === "stale") return undefined;
  const from = realTime.floorAt(operation.start).revision;
  return { from, to: realTime.ceilingAt(operation.end).revision };
}

function wrongOf(
  { timeline: { tolerance } }: Evidence,
  operation: Operation,
  held: Held,
  step: ReturnType<typeof stepOf>,
): string | undefined {
  if (statesAfter(held, step, tolerance, sightsOf(held, operation)).length > 0) return undefined;
  // If neither a live nor an expired key explains the reply, expiry is not the cause.
  const sights = sightsAtAnyTime(held).filter(
    (sight) => statesAfter(held, step, tolerance, [sight]).length > 0,
  );
  if (sights.length === 0) return undefined;
  const [from, to] = clockOf(operation);
  const clock = `the leader's clock showed ${Math.round(from)} to ${Math.round(to)} ms`;
  const key = `the key held ${describePossible([held])}`;
  return sights[0] === "alive"
    ? `seen after its deadline; ${key}, and ${clock}.`
    : `gone too early; ${key}, and ${clock}.`;
}
