import { defaultRemovalEvent } from "../state/changes.ts";
import type { Execution } from "./execution.ts";

/** Sets the keyspace event of the changes that follow, for a command that reports more than one. */
export function setEvent({ state: { changes } }: Execution, event: string): void {
  if (changes.isHeard) changes.namedBy({ set: event, removed: defaultRemovalEvent });
}
