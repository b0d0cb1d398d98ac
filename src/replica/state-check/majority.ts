import type { Member } from "../../raft/configuration.ts";
import type { NodeId } from "../../raft/types.ts";

/**
 * Returns the state hash that a majority of members has reported, or undefined if there is none yet. With
 * three or more voters, only voters count. With fewer, learners count too, but the majority must include a
 * voter: the repair snapshot comes from a leader, and only a voter can lead.
 *
 * Later reports never change the result, so members that receive them in different orders reach the same
 * verdict.
 */
export function majorityHash(
  members: readonly Member[],
  hashes: ReadonlyMap<NodeId, string>,
): string | undefined {
  const voters = members.filter(({ isVoter }) => isVoter);
  const counted = voters.length >= 3 ? voters : members;
  const isOfMajority = (hash: string): boolean =>
    2 * counted.filter(({ id }) => hashes.get(id) === hash).length > counted.length;
  return voters.map(({ id }) => hashes.get(id)).find((hash) => hash !== undefined && isOfMajority(hash));
}
