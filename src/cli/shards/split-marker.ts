import type { RunningNode } from "../../node/node.ts";
import { pause, systemClock } from "../../platform/clock.ts";
import { MachineFiles } from "./machine-files.ts";

const pollMs = 20;

/**
 * Removes the split marker from a member's directory once its shard has adopted the slots. The directory is then
 * no longer a copy, and must be kept even if a recovered shard 0 cancels the split. `data` is the machine's data
 * directory. Resolves when the marker is gone, or the node has stopped.
 */
export async function unmarkWhenAdopted(node: RunningNode, data: string, shard: number): Promise<void> {
  const files = new MachineFiles(data);
  const { split } = await files.read(shard);
  if (split === undefined) return;
  let isRunning = true;
  void node.stopped.then(() => {
    isRunning = false;
  });
  for (const { shards } = node; isRunning; await pause(systemClock, pollMs))
    if (shards?.isCurrent && shards.map.some((info) => info.shard === shard && info.ticket === split))
      return files.prepare(shard, undefined);
}
