import type { InstallSnapshot, Message } from "../raft/message.ts";
import type { EntryKind, LogIndex, NodeId } from "../raft/types.ts";

/** All messages between members. codec.ts encodes them. */
export type PeerMessage =
  | Consensus
  | SnapshotPiece
  | SnapshotProgress
  | Forward
  | ForwardReply
  | LogEndRequest
  | LogEnd
  | Applied
  | StateCheckRequest
  | StateHashReport
  | RepairRequest
  | BacklogReport
  | Relayed
  | Held
  | Busy
  | Alive;

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** Wraps a message of the Raft core. See src/raft/README.md. */
export interface Consensus extends Envelope {
  readonly type: "consensus";
  readonly message: Message;
  /** The sender's estimate of cluster time, in ms since 1970. Members synchronize to the leader's value. */
  readonly timeMs: number;
  /** The sender's wall-clock time, reported to the leader in heartbeat replies; 0 if not reported. */
  readonly wallMs: number;
}

/**
 * A chunk of a snapshot file. The receiver acknowledges how many bytes it has, and the sender continues from
 * there.
 */
export interface SnapshotPiece extends Envelope {
  readonly type: "snapshotPiece";
  /** Describes the snapshot. The receiver passes this to its Raft core when the file is complete. */
  readonly install: InstallSnapshot;
  /** Identifies the transfer. It is a counter that resets when the sender restarts. */
  readonly transfer: number;
  readonly offset: number;
  readonly totalBytes: number;
  readonly bytes: Buffer;
}

export interface SnapshotProgress extends Envelope {
  readonly type: "snapshotProgress";
  readonly transfer: number;
  /** Number of consecutive bytes received from the start of the file. */
  readonly received: number;
  /** Whether the receiver has aborted the transfer because the file was corrupt or its disk failed. */
  readonly hasFailed: boolean;
}

/**
 * A batch of writes that a node forwards to the leader, which timestamps it and appends it as a log entry.
 * `session` and `sequence` identify the batch, so that a retry is applied only once. Session 0 means that the
 * entry opens a session. If fewer than `voters` voters are reachable, the leader appends the batch without
 * its commands.
 */
export interface Forward extends Envelope {
  readonly type: "forward";
  readonly session: number;
  readonly sequence: number;
  readonly kind: EntryKind;
  /** Number of voters that must store the writes (the write quorum W); 0 means a majority. */
  readonly voters: number;
  readonly payload: Buffer;
}

/**
 * Reports whether the leader appended a forwarded entry. Command replies are not included: the forwarding
 * node produces them when it applies the entry. From engine version 8 on, a small entry that was appended
 * gets no reply, because the forwarding node sees it in the next append.
 */
export interface ForwardReply extends Envelope {
  readonly type: "forwardReply";
  readonly session: number;
  readonly sequence: number;
  /** The reason why the entry was rejected; undefined if it was appended. */
  readonly refusal: string | undefined;
}

/**
 * Asks a member where its log ends, for quorum reads and WAIT. The reply (LogEnd) echoes `boot`, the sender's
 * boot counter, and `round`, the number of its polling round, so that stale replies can be ignored.
 */
export interface LogEndRequest extends Envelope {
  readonly type: "logEndRequest";
  readonly boot: number;
  readonly round: number;
}

export interface LogEnd extends Envelope {
  readonly type: "logEnd";
  readonly boot: number;
  readonly round: number;
  readonly lastIndex: LogIndex;
  /** Index of the last entry that is both committed and durable on the sender. */
  readonly heldIndex: LogIndex;
  /** Index of the last configuration in the sender's log, committed or not. */
  readonly configurationIndex: LogIndex;
}

/** Tells the leader the last entry that the sender has applied. Only sent to members that support engine version 9. */
export interface Applied extends Envelope {
  readonly type: "applied";
  readonly index: LogIndex;
  /** Whether the sender has clients that would notice if it applied entries later. */
  readonly hasObservers: boolean;
}

/**
 * Starts a state check, which compares the members' data. The leader asks each member to hash its state after
 * applying entry `index`, which is from the leader's term. `term` and `round` identify the check. Like
 * StateHashReport and RepairRequest, it is only sent once the cluster runs engine version 8 (of the rules for
 * applying log entries) or later.
 */
export interface StateCheckRequest extends Envelope {
  readonly type: "stateCheckRequest";
  readonly term: number;
  readonly round: number;
  readonly index: LogIndex;
}

/** A member's reply to a StateCheckRequest, broadcast to all members. */
export interface StateHashReport extends Envelope {
  readonly type: "stateHashReport";
  readonly term: number;
  readonly round: number;
  /** The hash of the member's state; empty if it could not take part in this round. */
  readonly hash: string;
  /** CPU time in ms that the member needs to hash its state. */
  readonly costMs: number;
  /**
   * Whether a snapshot was sent while the members' hashes disagreed, and they have not all matched since. The
   * snapshot may have spread corrupt state, so agreement among a majority then proves nothing.
   */
  readonly hasCopies: boolean;
}

/**
 * Sent by a member that failed the state check, to ask the leader for a snapshot that includes entry `index`.
 */
export interface RepairRequest extends Envelope {
  readonly type: "repairRequest";
  readonly index: LogIndex;
}

/** Sent by a follower that takes long to apply its committed entries. The leader may respond with a snapshot. */
export interface BacklogReport extends Envelope {
  readonly type: "backlogReport";
  /** The last applied entry, and the time spent on the next one so far. */
  readonly index: LogIndex;
  readonly spentMs: number;
}

/** Pub/Sub traffic from the sender, encoded by src/pubsub. It bypasses replication. */
export interface Relayed extends Envelope {
  readonly type: "relayed";
  readonly payload: Buffer;
}

/**
 * Pub/Sub messages that the sender buffered while it had no connection to the receiver. They bypass
 * replication.
 */
export interface Held extends Envelope {
  readonly type: "held";
  /** How long the sender buffered the payload, in ms. */
  readonly ageMs: number;
  readonly payload: Buffer;
}

/**
 * Sent by the liveness thread while a command blocks the sender's main thread. It only postpones timeouts: it
 * acknowledges no entry and confirms no read.
 */
export interface Busy extends Envelope {
  readonly type: "busy";
  /** The sender's term; 0 if it does not take part in consensus, as during log replay. */
  readonly term: number;
  readonly isLeader: boolean;
}

/** A keepalive. It is handled by the connection and is not passed to the replication layer. */
export interface Alive extends Envelope {
  readonly type: "alive";
}
