import { KvorumError } from "../../base/errors.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { Machines } from "./machines.ts";
import { countMoves, defaultVoters, hasMember } from "./placement.ts";
import type { ControlState, RebalanceOperation } from "./state.ts";

/** The fields of the action "start-rebalance". */
export type RebalanceRequest = {
  readonly drained: readonly string[];
  /** Retired machines that are to get members again. */
  readonly included?: readonly string[];
  readonly voters?: number;
};

interface RebalancePlan extends Pick<ControlState, "retired" | "voters"> {
  readonly plan: Pick<RebalanceOperation, "drained" | "targets" | "skipped" | "plannedMoves">;
}

/** Checks a request before any member is moved, and returns what to store. Throws KvorumError if it cannot succeed. */
export function planRebalance(
  map: readonly ShardInfo[],
  machines: Machines,
  { drained, included = [], voters = defaultVoters(map, machines.intendedVoters) }: RebalanceRequest,
): RebalancePlan {
  const isKnown = (id: string): boolean =>
    machines.get(id) !== undefined ||
    machines.retired.includes(id) ||
    map.some((info) => hasMember(info, id));
  const unknown = [...drained, ...included].find((id) => !isKnown(id));
  if (unknown !== undefined) throw new KvorumError("ERR", `there is no machine with the id ${unknown}`);
  const returning = machines.retired.filter((id) => included.includes(id));
  for (const id of returning) {
    const report = machines.get(id);
    if (report === undefined) throw new KvorumError("ERR", `${id} is not running: start it, then try again`);
    if (report.members.length > 0)
      throw new KvorumError("BUSY", `${id} is still erasing its old members; try again`);
  }
  const available = [...machines.available, ...returning].sort();
  if (available.length === 0)
    throw new KvorumError(
      "ERR",
      "no machine was started with --shards: restart one member at a time with --shards 1",
    );
  const retired = machines.retired.filter((id) => !returning.includes(id));
  const skipped = retired.filter((id) => machines.get(id) && !drained.includes(id));
  const targets = available.filter((id) => !drained.includes(id));
  try {
    const plannedMoves = countMoves(map, available, drained, voters);
    return { retired, voters, plan: { drained, targets, skipped, plannedMoves } };
  } catch (error) {
    if (skipped.length === 0) throw error;
    throw new KvorumError(
      "ERR",
      `${(error as Error).message}, or use a retired one with --include ${skipped[0]}`,
    );
  }
}
