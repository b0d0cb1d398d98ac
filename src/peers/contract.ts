import type { Configuration } from "../raft/configuration.ts";
import type { NodeId } from "../raft/types.ts";
import type { PeerMessage } from "./message.ts";

/**
 * Sends messages to the other members. They may be lost, repeated or reordered. `send` never blocks: a message that has no room
 * is dropped. Votes and heartbeats never wait behind large messages.
 */
export interface Peers {
  send(message: PeerMessage): void;
  /** Sets the members to reach, as of the last entry of this node's log. */
  setMembers(configuration: Configuration): void;
  /** Whether the member has said that it runs with fsync interval. Then it must not be a voter among several. */
  syncsLate?(id: NodeId): boolean;
  /** The highest engine version that the member has said it knows; undefined: it has not said yet. */
  engineVersionOf?(id: NodeId): number | undefined;
  /** Sets the listener. Messages that arrive earlier are dropped. */
  listen(listener: PeerListener): void;
}

/** Carries to the other members what clients publish, beside the messages of the replica. */
export interface Relay {
  /** True if this node knows that its cluster has no other member. */
  readonly isAlone: boolean;
  /**
   * Sends bytes to one member, or to all. They arrive in the order of the calls. Bytes for all are held some seconds for members that
   * are not connected. If a member takes them too slowly, its connection is broken off and `opened` is called again for the next one.
   */
  relay(payload: Buffer, to?: NodeId): void;
  /** Sets the listener. */
  onRelayed(listener: RelayListener): void;
}

export interface RelayListener {
  /** A member takes messages from now on. It may have lost some that were sent to it before. */
  opened(id: NodeId): void;
  /** `ageMs` tells for how long the other member has held the bytes; absent: it has sent them at once. */
  relayed(from: NodeId, payload: Buffer, ageMs?: number): void;
  /** A member sends no more: it has stopped, or will begin anew. */
  silent(from: NodeId): void;
}

export interface PeerListener {
  /** A message has arrived, undamaged and from the member that it names. */
  received(message: PeerMessage): void;
  /** Messages to this member may have been lost. */
  unreachable(id: NodeId): void;
  /** The member refused a connection, so its process has ended. */
  refused(id: NodeId): void;
}
