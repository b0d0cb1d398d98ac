import type { Configuration } from "../raft/configuration.ts";
import type { NodeId } from "../raft/types.ts";
import type { PeerMessage } from "./message.ts";
import type { PeerStats } from "./traffic.ts";

/**
 * Transport for messages to the other members. Messages may be lost, duplicated or reordered. `send` never
 * blocks, and drops the message if the send buffer is full. Votes and heartbeats never queue behind large
 * messages.
 */
export interface Peers {
  send(message: PeerMessage): void;
  /** Sets the members to connect to, from the latest configuration in this node's log. */
  setMembers(configuration: Configuration): void;
  /**
   * Whether the member has reported that it runs with `fsync: interval`. Such a member can lose acknowledged
   * entries in a machine crash, so it must not be one of several voters.
   */
  syncsLate?(id: NodeId): boolean;
  /** The highest engine version that the member supports; undefined if it has not reported one yet. */
  engineVersionOf?(id: NodeId): number | undefined;
  /** The `engine-version-max` of a member or of this node; undefined if it has reported none. */
  engineVersionHoldOf?(id: NodeId): number | undefined;
  /**
   * Called at each Raft tick and on each change of role. If the calls stop because a command blocks this
   * thread, the transport may send `busy` messages with the last status, which postpone the other members'
   * timeouts.
   */
  report?(status: MemberStatus): void;
  /**
   * Called when `Identity.group` has changed. From then on, no message may be exchanged with a member of
   * another Raft group, including those in transit, because their logs have diverged.
   */
  groupChanged?(): void;
  stats?(): PeerStats;
  /** Sets the listener. Messages that arrive earlier are dropped. */
  listen(listener: PeerListener): void;
}

/** The status that the transport sends in `busy` messages while a command blocks the member's main thread. */
export interface MemberStatus {
  /** The member's term; 0 if it does not take part in consensus. */
  readonly term: number;
  readonly isLeader: boolean;
  /** The time after which a command counts as hung, so that no more `busy` messages are sent. */
  readonly commandMsMax: number;
}

/** Transport that forwards Pub/Sub messages to the other members, separately from replication traffic. */
export interface Relay {
  /** True if this node knows that its cluster has no other member. */
  readonly isAlone: boolean;
  /**
   * Sends a payload to member `to`, or to all members. Payloads arrive in order. Broadcasts are buffered for
   * a few seconds for disconnected members. If a member reads too slowly, its connection is reset and
   * `RelayListener.opened` is called again after reconnecting.
   */
  relay(payload: Buffer, to?: NodeId): void;
  /** Sets the listener for relayed messages and relay connection events. */
  onRelayed(listener: RelayListener): void;
}

export interface RelayListener {
  /** Called when a member becomes ready to receive messages. It may have missed earlier ones. */
  opened(id: NodeId): void;
  /**
   * Called for each received payload. `ageMs` is how long the sender buffered it, and is absent if it was
   * sent immediately.
   */
  relayed(from: NodeId, payload: Buffer, ageMs?: number): void;
  /**
   * Called when the connection from a member closes, because the member has stopped or is going to reconnect.
   */
  silent(from: NodeId): void;
}

export interface PeerListener {
  /** Called for each message received. Its checksum and sender have been verified. */
  received(message: PeerMessage): void;
  /** Called when messages to this member may have been lost. */
  unreachable(id: NodeId): void;
  /** Called when the member refused a connection, which means that its process has exited. */
  refused(id: NodeId): void;
}
