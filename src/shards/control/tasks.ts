import { SplitProbe } from "../checks/probe.ts";
import type { ShardParts, ShardTask } from "../parts.ts";
import { Controller } from "./controller.ts";
import { addMemberActions } from "./member-actions.ts";

/** Creates the components that plan splits and place members on machines. */
export function controlTasks(parts: ShardParts): ShardTask[] {
  addMemberActions(parts);
  return [new SplitProbe(parts), new Controller(parts)];
}
