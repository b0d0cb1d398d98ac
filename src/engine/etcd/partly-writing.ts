import type { Steps } from "../executor/long/budget.ts";
import type { State } from "../state/state.ts";

/**
 * Executes a write that changes keys in several time slices under one revision. `databases` is the bit set of
 * the databases that it changes, whose readers wait until it ends. `steps` must not throw.
 */
export function* partlyWriting(state: State, databases: number, steps: Steps<unknown>): Steps {
  // Yield before any change. `replyingInSlices` first tries a request without time slices, and at the first
  // yield discards that attempt and starts again.
  yield;
  state.partlyWritten = databases;
  while (steps.next().done !== true) {
    // A snapshot gets the replaced records when they are committed, and its cursor moves between the slices.
    for (const keyspace of state.keyspaces) if (keyspace.hasUncommitted) keyspace.commit();
    yield;
  }
  state.partlyWritten = 0;
  state.history.wake();
}
