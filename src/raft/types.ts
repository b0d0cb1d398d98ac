import type { Configuration } from "./configuration.ts";

/** The name of a member: short and printable. */
export type NodeId = string;

/** A Raft term number, which only increases. Each term has at most one leader. */
export type Term = number;

/**
 * The position of an entry in the log, starting at 1. Index 0 denotes the position before the first entry.
 */
export type LogIndex = number;

/**
 * Identifies a log entry. If two logs have an entry with the same term and index, they are identical up to
 * and including it (Raft paper 5.3, log matching). Of two logs, the more up to date is the one whose last
 * entry has the higher term, or else the higher index (5.4.1).
 */
export interface EntryId {
  readonly term: Term;
  readonly index: LogIndex;
}

export interface Entry extends EntryId {
  readonly kind: EntryKind;
  readonly payload: Buffer;
}

/** The kind of an entry. Raft uses two kinds itself and does not read the others, which src/log/entry.ts names. */
export type EntryKind = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9;
/** An entry without content, which a leader appends first in its term. */
export const NOOP: EntryKind = 2;
/** An entry that holds the cluster membership; see configuration.ts. */
export const CONFIGURATION: EntryKind = 3;

/** Term and vote of a member. Both must be durable before a message that depends on them is sent. */
export interface HardState {
  readonly term: Term;
  /** The member that got this member's vote in the term. */
  readonly vote: NodeId | undefined;
  /** Set after the member has lost entries that it may have acknowledged. */
  readonly lostEntries?: LostEntries;
}

/**
 * Records that a member has lost entries that it may have acknowledged. Until its log has an entry from a
 * later term, that log may lack committed entries. The member therefore does not campaign, and only votes for
 * candidates that are guaranteed to have them.
 */
export interface LostEntries {
  /** The last term in which the member may have acknowledged them. */
  readonly term: Term;
  /** The leader of that term, which has all of them; absent if it is not known. */
  readonly leaderId?: NodeId;
}

/**
 * Snapshot metadata: the last entry that it includes, and the membership at that entry. The host stores the
 * data.
 */
export interface Snapshot extends EntryId {
  readonly configuration: Configuration;
}

/** A configuration with the index of its entry. */
export interface PlacedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/**
 * The part of the log that the host has reported as durable.
 *
 *     snapshot.index + 1 >= firstIndex          no gap between the snapshot and the log
 *     lastIndex >= snapshot.index               a log that ends before the snapshot counts as empty, and ends with it
 */
export interface LogView {
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The newest snapshot. A new log has one at index 0, with the first configuration or an empty one. */
  readonly snapshot: Snapshot;
  /** The term of an entry from firstIndex to lastIndex, or of the snapshot's last one; undefined for others. */
  termOf(index: LogIndex): Term | undefined;
  /**
   * Returns entries from `from` on, without a gap: up to `bytesMax`, and at least one. Undefined if they are not in memory. May
   * return entries after lastIndex, which are ignored.
   */
  entries(from: LogIndex, bytesMax: number): readonly Entry[] | undefined;
}

/** State that the host has read from disk at the start of a node. */
export interface Restored {
  readonly hardState: HardState;
  readonly log: LogView;
  /** The configuration entries after the snapshot, in order. */
  readonly configurations: readonly PlacedConfiguration[];
  /** The highest index that is known to be committed, if it is after the snapshot. */
  readonly commitIndex?: LogIndex;
  /** The last index that the engine has applied, if it is after the snapshot. */
  readonly appliedIndex?: LogIndex;
}

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/** A number that the host chooses for a read, to find it again in the answer. */
export type ReadToken = number;

/** A read that may be answered once `index` is applied. */
export interface ReadState {
  readonly token: ReadToken;
  readonly index: LogIndex;
}

/** Why a proposal, a change or a transfer was refused. A refused call has changed nothing. */
export type Refusal =
  | "notLeader"
  /** Leadership is being transferred, and new entries would keep the next leader from catching up. */
  | "transferring"
  /** Too many bytes of proposals are not committed yet. */
  | "tooMuchUncommitted"
  /** Members change only after an entry of the leader's own term is committed. */
  | "termNotCommitted"
  /** The last change of members is not committed yet. */
  | "changePending"
  | "noSuchMember"
  /** The change would have no effect. */
  | "alreadySo"
  | "lastVoter"
  /** The member lags: it cannot be promoted, and leadership cannot be transferred to it. */
  | "notCaughtUp"
  | "notVoter";
