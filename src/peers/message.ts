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
  | StateCheckRequest
  | StateHashReport
  | RepairRequest
  | Relayed
  | Held
  | Alive;

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** A message of the Raft core: see raft/README.md. */
export interface Consensus extends Envelope {
  readonly type: "consensus";
  readonly message: Message;
  /** Cluster time by the sender's estimate, in ms since 1970. Members follow that of the leader. */
  readonly timeMs: number;
  /** The wall clock of the sender, which replies to heartbeats tell the leader; 0: not told. */
  readonly wallMs: number;
}

/** A piece of a snapshot file. The receiver confirms how many bytes it has, and the sender goes on from there. */
export interface SnapshotPiece extends Envelope {
  readonly type: "snapshotPiece";
  /** Describes the snapshot. The receiver passes this to its Raft core when the file is complete. */
  readonly install: InstallSnapshot;
  /** Number of the transfer, counted from the sender's start. */
  readonly transfer: number;
  readonly offset: number;
  readonly totalBytes: number;
  readonly bytes: Buffer;
}

export interface SnapshotProgress extends Envelope {
  readonly type: "snapshotProgress";
  readonly transfer: number;
  /** Bytes that have arrived, from the beginning of the file. */
  readonly received: number;
  /** The receiver has given up: the file was damaged, or its disk failed. */
  readonly hasFailed: boolean;
}

/**
 * An entry that a node forwards to the leader, which writes its own time into it and appends it. Session and number name a
 * batch, so that repetitions are applied once. Session 0: the entry opens a session. If the leader cannot reach `voters`
 * voters, it appends the batch without its commands.
 */
export interface Forward extends Envelope {
  readonly type: "forward";
  readonly session: number;
  readonly sequence: number;
  readonly kind: EntryKind;
  /** Voters that must hold the writes (W); 0: the majority that commits them. */
  readonly voters: number;
  readonly payload: Buffer;
}

/** Tells whether the leader has appended a forwarded entry. The replies to its commands are made where it is applied. */
export interface ForwardReply extends Envelope {
  readonly type: "forwardReply";
  readonly session: number;
  readonly sequence: number;
  /** Why the entry was not appended; undefined: it was. */
  readonly refusal: string | undefined;
}

/** Asks a member where its log ends, for quorum reads and WAIT. */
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
  /** The last entry that is committed, and durable at the sender. */
  readonly heldIndex: LogIndex;
  /** Index of the last configuration in the sender's log, committed or not. */
  readonly configurationIndex: LogIndex;
}

/**
 * The leader asks each member to hash its state after an entry of the leader's term. Term and round identify the check. Sent only
 * from engine version 8 on, like the two messages that follow from it.
 */
export interface StateCheckRequest extends Envelope {
  readonly type: "stateCheckRequest";
  readonly term: number;
  readonly round: number;
  readonly index: LogIndex;
}

/** A member's answer to a StateCheckRequest, sent to all members. */
export interface StateHashReport extends Envelope {
  readonly type: "stateHashReport";
  readonly term: number;
  readonly round: number;
  /** Empty if the member could not take part in this round. */
  readonly hash: string;
  /** CPU time that the member needs for a hash. */
  readonly costMs: number;
  /** A snapshot was sent during a dispute, and the members have not all agreed since. */
  readonly hasCopies: boolean;
}

/** A member that failed the state check asks the leader for a snapshot that includes at least this entry. */
export interface RepairRequest extends Envelope {
  readonly type: "repairRequest";
  readonly index: LogIndex;
}

/** What clients of the sender have published, in the words of src/pubsub. The replica never sees it. */
export interface Relayed extends Envelope {
  readonly type: "relayed";
  readonly payload: Buffer;
}

/** What clients of the sender have published while the sender had no connection to the receiver. The replica never sees it. */
export interface Held extends Envelope {
  readonly type: "held";
  /** For how long the sender has held the payload. */
  readonly ageMs: number;
  readonly payload: Buffer;
}

/** Says that the sender is alive. Connections handle this; the replica never sees it. */
export interface Alive extends Envelope {
  readonly type: "alive";
}
