import { byProcess, type Operation, partsOf } from "../../history/history.ts";
import { type Violation, Violations } from "../checker.ts";
import { showOperation } from "../show.ts";

/**
 * Invariant 21 for histories without revisions: on one connection, the values of a key that is only ever
 * incremented do not decrease in the order in which the commands were sent. Numbered writes are left out,
 * because a retry gets an old reply.
 */
export function checkCounterOrder(
  history: readonly Operation[],
  isCounter: (key: string) => boolean,
): readonly Violation[] {
  const violations = new Violations("counter-order");
  const judged = history.filter(({ outcome, session }) => outcome === "known" && session === undefined);
  for (const operations of byProcess(judged).values()) {
    const seen = new Map<string, { readonly value: number; readonly operation: Operation }>();
    for (const operation of operations.sort((a, b) => a.position - b.position))
      for (const { action, reply } of partsOf(operation)) {
        if (action.type === "flush" || !isCounter(action.key)) continue;
        const value = Number(reply);
        const before = action.type === "incr" ? value - action.argument : value;
        const last = seen.get(action.key);
        if (last !== undefined && before < last.value)
          violations.add(
            `A command was executed before an earlier one of its connection:\n  ${showOperation(last.operation)}\n  ${showOperation(operation)}`,
          );
        seen.set(action.key, { value, operation });
      }
  }
  return violations.all;
}
