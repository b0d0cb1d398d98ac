import type { EngineCommand } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { introducedIn } from "../../version.ts";
import { jsonHandler, type Workspace } from "./execute.ts";

type Run = (x: Execution, w: Workspace) => void;

export function jsonRead(run: Run): EngineCommand {
  return { run: jsonHandler(run), since: introducedIn.jsonDocuments, allocates: "none", event: "none" };
}

/** Registers a write. `name` is its keyspace event, also if it removes the key. */
export function jsonWrite(name: string, run: Run): EngineCommand {
  const event = ["module", name] as const;
  return { ...jsonRead(run), allocates: "value", event, removalEvent: event };
}
