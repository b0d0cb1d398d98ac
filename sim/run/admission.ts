import type { PeerMessage } from "../../src/peers/message.ts";
import type { PlacedConfiguration } from "../../src/raft/types.ts";

/** One end of a connection between two nodes: its identity and its current configuration. */
export interface End {
  readonly id: string;
  readonly incarnation: string;
  readonly placed: PlacedConfiguration | undefined;
}

/**
 * Models the decision of the peer handshake (see src/peers/README.md): a node that lost its disk must never
 * act as its former incarnation.
 *
 * - A node sends requests only to the incarnation that its own configuration names, or to a node that it does
 *   not know. An empty node is therefore never asked for a vote that its former incarnation may already have
 *   given.
 * - A node accepts messages from the incarnation that its own configuration names, from a non-member, or from
 *   an incarnation that the sender's newer configuration names. Without the last rule, a node that was down
 *   while another lost its disk, rejoined and became leader would never hear from that leader.
 *
 * Replies return on the connection that carried the request.
 */
export function mayReceive(receiver: End, sender: End, isReply: boolean): boolean {
  if (!isReply && names(sender.placed, receiver) === "another") return false;
  if (names(receiver.placed, sender) !== "another") return true;
  const isNewer = (sender.placed?.index ?? 0) > (receiver.placed?.index ?? 0);
  return isNewer && names(sender.placed, sender) === "it";
}

function names(
  placed: PlacedConfiguration | undefined,
  { id, incarnation }: End,
): "it" | "another" | "nobody" {
  const member = placed?.configuration.members.find((one) => one.id === id);
  if (member === undefined) return "nobody";
  return member.about === incarnation ? "it" : "another";
}

const replies: ReadonlySet<string> = new Set([
  ...["voteReply", "preVoteReply", "appendReply", "heartbeatReply", "readIndexReply", "leaseReply"],
  ...["logEnd", "forwardReply", "snapshotProgress"],
]);

export function isReply(message: PeerMessage): boolean {
  return replies.has(message.type === "consensus" ? message.message.type : message.type);
}
