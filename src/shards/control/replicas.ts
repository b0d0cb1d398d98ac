import { decodeMemberMetadata } from "../../peers/member-metadata.ts";
import { homeShard, type ShardInfo } from "../../protocol/shard-map.ts";
import type { PartialReplica } from "../../server/shards.ts";
import type { ShardParts } from "../parts.ts";
import type { Machines } from "./machines.ts";
import { hasMember, votersOf } from "./placement.ts";
import { machineOf, memberIdOf } from "./reports.ts";
import { type ControlState, runningOf } from "./state.ts";

/**
 * Returns the machines on which an operator runs read replicas, as for a standby region. Learners that the controller
 * has added, or that are about to become voters, do not count. Must be called on a member of shard 0.
 */
export function replicaMachines(
  { directory: { map }, server }: ShardParts,
  machines: Pick<Machines, "get">,
  state: ControlState,
): string[] {
  const operation = runningOf(state);
  const moves = [...(state.undone ?? []), operation?.kind === "rebalance" ? operation.move : undefined];
  const wantsVote = (id: string): boolean =>
    server.replica.status?.configuration.members.some(
      (member) => member.id === id && decodeMemberMetadata(member.about)?.wantsVote,
    ) === true;
  const isReplica = (machine: string, shard: number): boolean => {
    if (state.standbys?.includes(machine) || map.some((info) => votersOf(info).includes(machine)))
      return false;
    const isSupervised = machines.get(machine) !== undefined;
    if (shard !== homeShard) return !isSupervised;
    const isMoved = moves.some((move) => move?.shard === homeShard && move.to === machine);
    return !wantsVote(machine) && !(isSupervised && isMoved);
  };
  const found = map.flatMap(({ shard, members }) =>
    members.map(({ id }) => machineOf(id, shard)).filter((machine) => isReplica(machine, shard)),
  );
  return [...new Set(found)].sort();
}

/** Returns those of the `replicas` machines that lack a member of some shard. */
export function partialReplicas(map: readonly ShardInfo[], replicas: readonly string[]): PartialReplica[] {
  return replicas.flatMap((machine) => {
    const missing = map
      .filter((info) => !hasMember(info, machine))
      .map(({ shard, members }) => ({ shard, id: memberIdOf(machine, shard), peer: members[0]?.peer }));
    return missing.length === 0 ? [] : { machine, missing };
  });
}
