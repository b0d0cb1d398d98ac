import type { ShardParts, ShardTask } from "../parts.ts";

/** Creates the components that plan splits and place members on machines. */
export function controlTasks(_parts: ShardParts): ShardTask[] {
  return [];
}
