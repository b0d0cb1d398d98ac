import { KvorumError } from "../base/errors.ts";
import { homeShard } from "../protocol/shard-map.ts";
import type { MachineMembers } from "./machine-members.ts";
import { RemovedError } from "./removed-error.ts";

/**
 * Returns why the supervisor should exit, as a single node would: none of its members can start, or its only member
 * was removed by an operator. With --memory, one shard that cannot start is enough.
 */
export function failureOf(
  { processes, joins, isExpelled, isReleased }: MachineMembers,
  isInMemory: boolean,
  removedExitCode: number,
): Error | undefined {
  if (isReleased && processes.size === 0)
    return new RemovedError("this machine was drained, and then removed from the cluster", removedExitCode);
  const home = processes.get(homeShard);
  if (home === undefined || home.removal === "erase") return undefined;
  if (home.removal !== undefined && !isExpelled) return undefined;
  if (home.removal !== undefined && processes.size === 1)
    return new RemovedError(home.problem!, removedExitCode);
  // The rebalance that has added the member reports why it cannot start.
  if (joins.get(homeShard)?.isProvisional) return undefined;
  const failed = [...processes.values()].filter(
    ({ wasReady, problem }) => !wasReady && problem !== undefined,
  );
  const isFatal = failed.length === processes.size || (isInMemory && failed.length > 0);
  return isFatal ? new KvorumError("ERR", failed[0]!.problem!) : undefined;
}
