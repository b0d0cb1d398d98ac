import { defaultRemovalEvent } from "../state/changes.ts";
import type { Execution } from "./execution.ts";

/** Sets the keyspace event for subsequent changes, for a command that emits more than one kind. */
export function setEvent({ state: { changes } }: Execution, event: string): void {
  if (changes.hasListeners) changes.setEventNames({ set: event, removed: defaultRemovalEvent });
}
