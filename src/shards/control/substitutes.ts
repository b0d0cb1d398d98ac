import { homeShard, type ShardInfo } from "../../protocol/shard-map.ts";
import type { Move, Substitute } from "./state.ts";

/** The number of substitutes in the record. A machine that returns after more of them does not get shard 0 back. */
const substitutesKept = 256;

/** Returns the substitutes once a move is planned. */
export function withPlannedMove(
  substitutes: readonly Substitute[],
  home: ShardInfo,
  { shard, from, to }: Move,
  drained: readonly string[],
): readonly Substitute[] {
  if (shard !== homeShard || from === undefined) return substitutes;
  const returns = drained.includes(from) && isVoter(home, from);
  return [...without(substitutes, from), { from, to, returns }].slice(-substitutesKept);
}

/** Returns the substitutes once a move is complete. */
export function withCompletedMove(
  substitutes: readonly Substitute[],
  { shard, to }: Move,
): readonly Substitute[] {
  return shard === homeShard ? without(substitutes, to) : substitutes;
}

export function without(
  substitutes: readonly Substitute[],
  machine: string | undefined,
): readonly Substitute[] {
  return substitutes.filter(({ from }) => from !== machine);
}

/** Returns the move that gives a drained machine its voter of shard 0 back; undefined if there is none. */
export function returnMove(
  substitutes: readonly Substitute[],
  home: ShardInfo,
  machine: string,
): Move | undefined {
  const substitute = substitutes.find(({ from, returns }) => returns && from === machine);
  if (substitute === undefined) return undefined;
  const { to: from } = substitute;
  if (from === undefined || isVoter(home, from)) return { shard: homeShard, to: machine, from };
  // The substitute may have been drained too.
  const move = returnMove(without(substitutes, machine), home, from);
  return move && { ...move, to: machine };
}

function isVoter({ members }: ShardInfo, machine: string): boolean {
  return members.some((member) => member.isVoter && member.id === machine);
}
