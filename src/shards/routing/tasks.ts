import type { ShardParts, ShardTask } from "../parts.ts";

/** Creates the components that forward commands to other shards. */
export function routingTasks(_parts: ShardParts): ShardTask[] {
  return [];
}
