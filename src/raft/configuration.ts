import { assert } from "../base/assert.ts";
import type { NodeId, Refusal } from "./types.ts";

/** One member of the cluster. A voter votes and counts for majorities; a learner only receives entries. */
export interface Member {
  readonly id: NodeId;
  readonly isVoter: boolean;
  /**
   * Application-defined metadata, such as the member's address and data directory ID. It is opaque to Raft.
   */
  readonly about: string;
}

/** The members of a cluster, sorted by ID. The list is empty until a node has learned the membership. */
export interface Configuration {
  readonly members: readonly Member[];
}

/**
 * A single-member configuration change. Because voters change one at a time, any majority before the change
 * overlaps any majority after it (Raft thesis 4.1), so joint consensus is not needed.
 */
export type Change =
  | { readonly type: "addLearner"; readonly id: NodeId; readonly about: string }
  /** Makes a learner a voter. */
  | { readonly type: "promote"; readonly id: NodeId }
  /** Makes a voter a learner. If `about` changes, the member may have been recreated with an empty disk. */
  | { readonly type: "demote"; readonly id: NodeId; readonly about: string }
  | { readonly type: "remove"; readonly id: NodeId }
  /** Updates a member's metadata (`about`). */
  | { readonly type: "describe"; readonly id: NodeId; readonly about: string };

export const emptyConfiguration: Configuration = { members: [] };

/** Applies a change to a configuration. Returns the reason if the change is refused. */
export function changed(configuration: Configuration, change: Change): Configuration | Refusal {
  const member = configuration.members.find(({ id }) => id === change.id);
  if (change.type === "addLearner") {
    if (member !== undefined) return "alreadySo";
    return withMember(configuration, { id: change.id, isVoter: false, about: change.about });
  }
  if (member === undefined) return "noSuchMember";
  if (isLastVoter(configuration, member) && (change.type === "remove" || change.type === "demote"))
    return "lastVoter";
  const after = changedMember(member, change);
  if (after === "alreadySo") return after;
  return after === undefined ? without(configuration, member.id) : withMember(configuration, after);
}

function changedMember(
  member: Member,
  change: Exclude<Change, { type: "addLearner" }>,
): Member | undefined | "alreadySo" {
  switch (change.type) {
    case "promote":
      return member.isVoter ? "alreadySo" : { ...member, isVoter: true };
    case "demote":
      return member.isVoter ? { ...member, isVoter: false, about: change.about } : "alreadySo";
    case "describe":
      return member.about === change.about ? "alreadySo" : { ...member, about: change.about };
    case "remove":
      return undefined;
  }
}

function isLastVoter(configuration: Configuration, member: Member): boolean {
  return member.isVoter && configuration.members.filter(({ isVoter }) => isVoter).length === 1;
}

function without(configuration: Configuration, id: NodeId): Configuration {
  return { members: configuration.members.filter((member) => member.id !== id) };
}

function withMember(configuration: Configuration, member: Member): Configuration {
  const others = without(configuration, member.id).members;
  return { members: [...others, member].sort((a, b) => (a.id < b.id ? -1 : 1)) };
}

/** Encodes the payload of a configuration entry. It is JSON, so that it is human-readable in the log. */
export function encodeConfiguration(configuration: Configuration): Buffer {
  return Buffer.from(JSON.stringify({ members: configuration.members }));
}

export function decodeConfiguration(payload: Buffer): Configuration {
  const { members } = JSON.parse(payload.toString()) as Configuration;
  assert(Array.isArray(members), "a configuration entry holds a list of members");
  let before = "";
  for (const { id, isVoter, about } of members) {
    assert(typeof id === "string" && typeof about === "string", "a member has a name and a description");
    assert(typeof isVoter === "boolean", "a member is a voter or a learner");
    assert(id > before, "members must be sorted by id and unique");
    before = id;
  }
  return { members };
}
