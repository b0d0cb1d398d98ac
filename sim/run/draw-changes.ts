import type { Change, Configuration, Member } from "../../src/raft/configuration.ts";
import { shuffled } from "../chance.ts";
import type { Prng } from "../prng.ts";
import type { SimNode } from "./node.ts";

/**
 * Draws a sequence of membership changes that an operator might request: usually a single change, sometimes
 * the replacement of a member or the removal of all members in turn. Some of the changes may be invalid.
 */
export function drawChanges(
  { members }: Configuration,
  nodes: readonly SimNode[],
  random: Prng,
): readonly Change[] {
  const nonMembers = nodes.filter(({ id }) => members.every((member) => member.id !== id));
  const kind = random.pick(["one", "one", "one", "one", "one", "replace", "leave"]);
  if (kind === "leave" && members.length > 0) return shuffled(random, members).map(remove);
  if (kind === "replace" && nonMembers.length > 0 && members.length > 0) {
    const { id, incarnation } = random.pick(nonMembers);
    const about = String(incarnation);
    return [{ type: "addLearner", id, about }, { type: "promote", id }, remove(random.pick(members))];
  }
  return drawOne(members, nonMembers, random);
}

function drawOne(members: readonly Member[], nonMembers: readonly SimNode[], random: Prng): Change[] {
  const learners = members.filter(({ isVoter }) => !isVoter);
  const voters = members.filter(({ isVoter }) => isVoter);
  // Additions are more likely than removals, or the cluster would soon have one voter for the rest of the
  // run.
  const kind = random.pick(["add", "add", "promote", "promote", "promote", "demote", "remove", "remove"]);
  if (kind === "add" && nonMembers.length > 0) {
    const { id, incarnation } = random.pick(nonMembers);
    return [{ type: "addLearner", id, about: String(incarnation) }];
  }
  if (kind === "promote" && learners.length > 0) return [{ type: "promote", id: random.pick(learners).id }];
  if (kind === "demote" && voters.length > 0) {
    const { id, about } = random.pick(voters);
    return [{ type: "demote", id, about }];
  }
  return kind === "remove" && members.length > 0 ? [remove(random.pick(members))] : [];
}

function remove({ id }: Member): Change {
  return { type: "remove", id };
}
