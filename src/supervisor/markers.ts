import { readIdentity } from "../log/directory/identity.ts";
import type { Node, RunningNode } from "../node/node.ts";
import { decodeMemberMetadata } from "../peers/member-metadata.ts";
import type { Clock } from "../platform/clock.ts";
import type { Platform } from "../platform/platform.ts";
import { poll } from "../platform/retry.ts";
import { MachineFiles } from "./machine-files.ts";

const pollMs = 20;

/**
 * Removes the split marker from a member's directory once its shard has adopted the slots. The directory is then
 * no longer a copy, and must be kept even if a recovered shard 0 cancels the split. `data` is the machine's data
 * directory. Resolves when the marker is gone, or the node has stopped.
 */
export async function unmarkWhenAdopted(
  { clock, disk }: Platform,
  node: RunningNode,
  data: string,
  shard: number,
): Promise<void> {
  const files = new MachineFiles(disk, data);
  const { split } = await files.read(shard);
  if (split === undefined) return;
  const { shards } = node;
  const isAdopted = (): boolean =>
    shards?.isCurrent === true && shards.map.some((info) => info.shard === shard && info.ticket === split);
  if (await waitWhileRunning(clock, node, isAdopted)) await files.prepare(shard, undefined);
}

/** Removes the provisional marker of the member `id` of shard 0 once it is a voter, so that its data is never erased. */
export async function unmarkWhenPromoted(
  { clock, disk }: Platform,
  node: RunningNode,
  data: string,
  id: string,
): Promise<void> {
  const files = new MachineFiles(disk, data);
  if (!(await files.isHomeProvisional())) return;
  const { replica } = node;
  // The log may begin with configurations in which an earlier member had the same ID.
  const { incarnation } = (await readIdentity(disk, data))!;
  const isVoter = (): boolean => {
    const own = replica.status?.configuration.members.find((member) => member.id === id);
    return own?.isVoter === true && decodeMemberMetadata(own.about)?.incarnation === incarnation;
  };
  if (await waitWhileRunning(clock, node, isVoter)) await files.setHomeProvisional(false);
}

/** Polls a condition. Resolves with true once it holds, or with false if the node stops first. */
export async function waitWhileRunning(clock: Clock, node: Node, condition: () => boolean): Promise<boolean> {
  let isRunning = true;
  void node.stopped.then(() => {
    isRunning = false;
  });
  const options = { backoff: { minMs: pollMs }, isWanted: () => isRunning };
  return (await poll(clock, options, () => condition() || undefined)) ?? false;
}
