import { KvorumError } from "../../base/errors.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { Machines } from "./machines.ts";
import { allMoves, defaultVoters, hasMember } from "./placement.ts";
import type { ControlState, Move } from "./state.ts";

/** The fields of the action "start-rebalance". */
export type RebalanceRequest = {
  readonly drained: readonly string[];
  readonly isForced?: boolean;
  readonly voters?: number;
};

interface RebalancePlan extends Pick<ControlState, "retired" | "voters"> {
  readonly targets: readonly string[];
  readonly moves: readonly Move[];
}

/**
 * Checks a request before any member is moved. `returning` lists the retired machines that are to be used again.
 * Throws KvorumError if it cannot succeed.
 */
export function planRebalance(
  map: readonly ShardInfo[],
  machines: Machines,
  { drained, voters = defaultVoters(map, machines.intendedVoters) }: RebalanceRequest,
  returning: readonly string[] = [],
): RebalancePlan {
  const isKnown = (id: string): boolean =>
    machines.get(id) !== undefined ||
    machines.retired.includes(id) ||
    map.some((info) => hasMember(info, id));
  const unknown = drained.find((id) => !isKnown(id));
  if (unknown !== undefined) throw new KvorumError("ERR", `there is no machine with the id ${unknown}`);
  const erasing = returning.find((id) => machines.get(id)?.members.length);
  if (erasing !== undefined)
    throw new KvorumError("BUSY", `${erasing} is still erasing its old members; try again`);
  const available = [...machines.available, ...returning].sort();
  if (available.length === 0)
    throw new KvorumError(
      "ERR",
      "no machine was started with --shards: restart one member at a time with --shards 1",
    );
  const retired = machines.retired.filter((id) => !returning.includes(id));
  const skipped = retired.filter((id) => machines.get(id) && !drained.includes(id));
  try {
    return {
      retired,
      voters,
      targets: available,
      moves: allMoves(map, available, drained, voters, machines.vacated),
    };
  } catch (error) {
    if (skipped.length === 0) throw error;
    throw new KvorumError(
      "ERR",
      `${(error as Error).message}, or run kvorum shard rebalance to use ${skipped.join(", ")} again`,
    );
  }
}
