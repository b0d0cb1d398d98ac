import { KvorumError } from "../../base/errors.ts";
import type { RebalanceRequest } from "../../peers/actions/operations.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { Machines } from "./machines.ts";
import { allMoves, defaultVoters, hasMember } from "./placement.ts";
import type { ControlState, Move } from "./state.ts";

interface RebalancePlan extends Pick<ControlState, "retired" | "voters"> {
  readonly targets: readonly string[];
  readonly moves: readonly Move[];
  readonly reused: readonly string[];
}

/**
 * Checks a request before any member is moved. `running` lists the retired machines that are up. A drain uses as
 * few of them as possible, and any other rebalance uses all. Throws KvorumError if it cannot succeed.
 */
export function planRebalance(
  map: readonly ShardInfo[],
  machines: Machines,
  { drained, voters = defaultVoters(map, machines.intendedVoters) }: RebalanceRequest,
  running: readonly string[] = [],
): RebalancePlan {
  const isKnown = (id: string): boolean =>
    machines.get(id) !== undefined ||
    machines.retired.includes(id) ||
    map.some((info) => hasMember(info, id));
  const unknown = drained.find((id) => !isKnown(id));
  if (unknown !== undefined) throw new KvorumError("ERR", `there is no machine with the id ${unknown}`);
  const planWith = (returning: readonly string[]): RebalancePlan => {
    checkErased(machines, returning);
    const targets = [...machines.available, ...returning].sort();
    if (targets.length === 0)
      throw new KvorumError(
        "ERR",
        "no machine was started with --shards: restart one member at a time with --shards 1",
      );
    const retired = machines.retired.filter((id) => !returning.includes(id));
    const moves = allMoves(map, targets, drained, voters, machines.vacated, machines.standbys);
    return { retired, voters, targets, moves, reused: drained.length > 0 ? returning : [] };
  };
  const spares = running.filter((id) => !drained.includes(id));
  for (let count = 0; drained.length > 0 && count < spares.length; count++)
    try {
      return planWith(spares.slice(0, count));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
  return planWith(spares);
}

/** Throws KvorumError if one of these drained machines cannot be reused yet. */
export function checkErased(machines: Machines, ids: readonly string[]): void {
  const erasing = ids.find((id) => machines.get(id)?.members.length);
  if (erasing !== undefined)
    throw new KvorumError("BUSY", `${erasing} is still erasing its old members; try again`);
}
