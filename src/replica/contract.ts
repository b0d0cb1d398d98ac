import type { Histogram } from "../base/histogram.ts";
import type { Changes } from "../engine/state/changes.ts";
import type { Eviction } from "../engine/state/eviction/eviction.ts";
import type { ChangeReader } from "../engine/state/history/change-reader.ts";
import type { Users } from "../engine/state/users/users.ts";
import type { FormLimits } from "../engine/structures/collections/forms.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/row.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import type { Change } from "../raft/configuration.ts";
import type { NodeStatus } from "../raft/raw-node.ts";
import type { NodeId } from "../raft/types.ts";
import type { Lag } from "./members/lag.ts";

/**
 * How the server reaches the store. It offers a command with `submit`, and the replica writes the reply into the `out` of the
 * command's origin (a connection), at once or later. The commands of one origin are answered in the order in which they were
 * taken. The way of a write (log, replicate, commit, apply) is hidden behind this interface.
 */
export interface Replica {
  /**
   * Offers one command. The caller may reuse the request and its bytes after this call: the replica copies what it keeps. Only
   * the bytes of a command over limits.wholeArgumentBytesMax must not change until it is answered.
   *
   * - DONE: the reply is in `origin.out`.
   * - LATER: taken. The reply comes to `origin.out` later, followed by a call of `origin.answered()`. The origin may offer more
   *   commands meanwhile; they are answered after this one.
   * - FULL: not taken. Offer the command again after `origin.drain()`, and no other command of this origin before it.
   *
   * Takes the reads and writes of the engine, and EXEC as one item (engine/transaction.ts). WATCH and PUBLISH are like reads that
   * the origin performs itself: the replica calls `perform` when their turn has come.
   */
  submit(request: Request): Verdict;

  /** The data that this node has applied. */
  readonly store: Store;

  /** Clients whose commands wait for a key. */
  readonly waiting: WaitingCommands;

  /** Why commands cannot be taken at the moment; undefined where all can. */
  readonly trouble: Trouble | undefined;

  /** State of log and snapshots; undefined without a data directory. */
  readonly persistence: Persistence | undefined;

  /** How long clients of this node have waited for their writes, from the request to the reply; undefined with --memory. */
  readonly writeTimes: Histogram | undefined;

  /** State of consensus at this node; undefined with --memory, and while loading. */
  readonly status: NodeStatus | undefined;

  /** Changes of members and leader by an operator; undefined with --memory. */
  readonly administration: Administration | undefined;

  /** This node leads, as far as it knows. Always true with --memory. */
  readonly leads: boolean;

  /**
   * Counts the other members that hold durably everything that is applied here now. `heard` is called with the known number at
   * once, and again whenever it grows, until the count is ended.
   */
  countHolders(heard: (others: number) => void): Count;

  /** Answers all commands that were taken, then refuses new ones. */
  close(): Promise<void>;
}

/** Chooses writes whose way is told in a trace, and takes it. Must not throw. */
export interface WriteTracer {
  /** Whether to trace the batch of writes that leaves the queue now, in monotonic ms. */
  wants(nowMs: number): boolean;
  trace(way: WriteWay): void;
}

/** The way of a batch of writes through the node that took them. Times are monotonic ms. */
export interface WriteWay {
  /** When the first command was offered, and when the batch left for the leader's log. */
  readonly offeredMs: number;
  readonly sealedMs: number;
  /** When it was known to be committed, and this node began to apply it; 0: never. */
  readonly committedMs: number;
  readonly endMs: number;
  readonly writes: number;
  readonly bytes: number;
  /** The place in the log; 0: not known. */
  readonly index: number;
  readonly error: string | undefined;
}

/** Commands that wait for a key, such as BLPOP. Each was taken with LATER, and is the last one of its origin. */
export interface WaitingCommands {
  /** Whether a command of this origin waits. */
  has(origin: Origin): boolean;
  /**
   * Ends the command of this origin as if its time were over, or with an error. `ended` is told whether that was so: the command may
   * have got something first. If the cluster takes no write, `ended` gets the text of that error.
   */
  unblock(origin: Origin, isError: boolean, ended: (outcome: boolean | string) => void): void;
  /**
   * The client has disconnected, or is about to be: its command takes nothing any more. If the origin is not gone, `answered` is
   * called then, without a reply.
   */
  leave(origin: Origin): void;
}

/** A running count of `countHolders`. */
export interface Count {
  end(): void;
}

export const DONE = 0;
export const LATER = 1;
export const FULL = 2;
export type Verdict = typeof DONE | typeof LATER | typeof FULL;

/** One command that an origin offers. Each origin has one such object and fills it again for each command. */
export interface Request {
  command: Command;
  /** The command as raw RESP bytes, with the places of its arguments. The log holds the same bytes. */
  args: Arguments;
  /** The selected database, 0 to 15. */
  db: number;
  origin: Origin;
  /** The guarantee that a read asks for. */
  readMode: ReadMode;
  /** Voters that a read in mode "quorum" asks (R); 0: a majority, which is the least. */
  readQuorum: number;
  /**
   * How old the data of a read in mode "stale" may be, in ms; 0: any age. If this node cannot prove that its data is that
   * recent, it answers the read as a linearizable one, and thereby knows its age for the next reads.
   */
  readLagMs: number;
  /** Voters that must hold a write before it is answered (W); 0: as configured. */
  writeQuorum: number;
}

export type ReadMode = "linearizable" | "quorum" | "stale";

/** A connection, as the replica sees it. */
export interface Origin {
  readonly out: ReplyWriter;
  /** The client has disconnected: replies are dropped. */
  readonly isGone: boolean;
  /** Commands of this origin were taken with LATER and are not answered yet. */
  readonly isWaiting: boolean;
  /**
   * Carries out a command that concerns the connection itself: WATCH, PUBLISH, or such a command within a transaction. The replica
   * calls this when the state may be read, for a transaction also if the client is gone.
   */
  perform(command: Command, args: Arguments): void;
  /** The oldest command that was taken with LATER is answered: its whole reply is in `out`. */
  answered(): void;
  /** A part of a long reply is in `out` and may be sent. */
  progressed(): void;
  /** The replica has room again for the command that it refused with FULL. */
  drain(): void;
}

/** Errors with which commands are refused before they are offered; undefined: such commands are taken. */
export interface Trouble {
  /** The error for all commands that read or write data. */
  readonly everything: string | undefined;
  readonly everyWrite: string | undefined;
  /** For writes that may need more room. */
  readonly growth: string | undefined;
}

/** State of the data directory, for INFO, SAVE, LASTSAVE and similar commands. */
export interface Persistence {
  /** When the last snapshot was finished, in ms since 1970; 0: never. */
  readonly lastSaveMs: number;
  readonly lastSaveOk: boolean;
  readonly isSaving: boolean;
  /** Log entries since the last snapshot. */
  readonly entriesSinceSave: number;
  /** Size of the log on the disk. */
  readonly logBytes: number;
  /** How long the disk has taken for each write of the log; undefined while it is loaded. */
  readonly logWriteTimes: Histogram | undefined;
  readonly fsync: "always" | "interval";
  /** "ok", or the code of the disk error that stopped all writing. */
  readonly diskState: string;
  readonly stateCheck: StateCheckView;
  /** Progress of loading, 0 to 1. */
  readonly loaded: number;
  /**
   * Takes a snapshot, or joins the one that is being taken. `hurries`: write as fast as the disk can. Rejects with KvorumError.
   */
  save(hurries: boolean): Promise<void>;
  /** Resolves when every write that was acknowledged before this call is on the disk. */
  sync(): Promise<void>;
  /** Takes a snapshot that has every write applied here before this call. Its file stays until the snapshot is released. */
  takeBackup(): Promise<HeldSnapshot>;
}

/**
 * "corrupt": this member's data differs from the majority's; it does not serve and is fetching a snapshot. "mismatch": it differs
 * from another member's and there is no majority; the member keeps serving.
 */
export type StateAlarm = "none" | "corrupt" | "mismatch";

/** Results of the background comparison of members' data, since this member started. */
export interface StateCheckView {
  readonly alarm: StateAlarm;
  /** Checks in which this member agreed with the majority, and the log index and wall time of the last one; 0 without any. */
  readonly passed: number;
  readonly passedIndex: number;
  readonly passedWallMs: number;
  /** Checks that raised an alarm at this member. */
  readonly failed: number;
  /** Why this member repeatedly fails to hash its data, which is therefore unchecked; undefined if it does not. */
  readonly hashFailure: string | undefined;
  readonly repairs: number;
  /** When the last repair ended, in monotonic ms; -Infinity without any. */
  readonly repairedMs: number;
  /** Total time spent on hashing. */
  readonly costMs: number;
}

/** Changes of members and leader that an operator asks for. */
export interface MemberChanges {
  /**
   * Adds, removes, promotes or demotes one member, if this node leads. Resolves when the change is committed. Rejects with
   * KvorumError if nothing has changed (the code says whether to try again, and at which node), or with UNKNOWN_OUTCOME.
   */
  changeMembers(change: Change): Promise<void>;
  /** Transfers leadership to a voter; without `to`, to the one with the longest log. Resolves when another node leads. */
  transferLeadership(to?: NodeId): Promise<void>;
}

/** Changes members at this node, and tells what the node knows of the others. */
export interface Administration extends MemberChanges {
  /** How far each other member is behind the end of this leader's log; empty if this node does not lead. */
  readonly lags: ReadonlyMap<NodeId, Lag>;
  /** Voters that hold a write before it is answered: a majority at least. */
  readonly writeQuorum: number;
}

/** A snapshot file that is kept while a backup reads it piece by piece. */
export interface HeldSnapshot {
  /** The last entry that the snapshot contains. */
  readonly index: number;
  readonly bytes: number;
  /**
   * Reads `length` bytes, or fewer at the end of the file. With `into`, the result is a view of that buffer. Rejects if the disk
   * fails. Not to be called after `release`.
   */
  read(offset: number, length: number, into?: Buffer): Promise<Buffer>;
  release(): Promise<void>;
}

/** The data that this node has applied, and its metrics. Nothing here changes replicated state: writes go through `submit`. */
export interface Store {
  /** Tracks which keys are used, and chooses the keys to evict when memory is full. */
  readonly eviction: Eviction;
  /** Emits key events as they happen, for keyspace notifications and client-side caching. */
  readonly events: Changes;
  /** Reads past changes of keys by revision, for watches. */
  readonly history: ChangeReader;
  /** The ACL users of the cluster. */
  readonly users: Users;
  /** Whether memory is exhausted. Commands that may need more are then rejected with OOM. */
  readonly isFull: boolean;
  /** Returns the revision that last modified a key, or 0 if the key does not exist. WATCH remembers it. */
  revisionOf(db: number, key: Buffer): number;

  keyspace(db: number): KeyspaceView;
  /** Memory of all records and tables, as the operating system counts it. */
  readonly residentBytes: number;
  readonly revision: number;
  readonly expiredKeys: number;
  /** Fields of hashes. */
  readonly expiredFields: number;
  readonly evictedKeys: number;
  /** Whether a session is open that numbers writes. */
  hasSession(id: number): boolean;
  /** How many scripts, functions and libraries the cluster knows, and `busy-reply-threshold`. */
  readonly scripting: Readonly<Record<"scripts" | "functions" | "libraries" | "limitMs", number>>;
  /** Whether a command runs a script that cannot change a key. */
  isReadOnlyScript(command: Command, args: Arguments): boolean;
  /** A hash that is equal on all members that have applied the same index. Walks through every record in one turn. */
  stateHash(): string;

  /** By which limits OBJECT ENCODING names the forms of collections at this node. */
  forms: Readonly<FormLimits>;

  // The rest is for DEBUG, and takes as long as it takes.

  /** The digest of all keys that Redis gives, in hex. */
  digest(): string;
  /** The digest of one value; zeros for an absent key. */
  digestOf(db: number, key: Buffer): string;
  /** Undefined: the key is absent. */
  describe(db: number, key: Buffer): ValueFacts | undefined;
  /** Writes the state as a snapshot has it and reads it into another engine. What is wrong with that one; "": nothing. */
  reloadFault(): string;
}

export interface ValueFacts {
  /** A number for where the value lies in memory. */
  readonly place: number;
  readonly encoding: string;
  /** Bytes of the value as DUMP writes it, without type and checksum. */
  readonly dumpedBytes: number;
  readonly idleSeconds: number;
}

export interface KeyspaceView {
  /** Keys that have not expired. */
  readonly keys: number;
  /** Keys with a deadline. */
  readonly expires: number;
  /** Hashes with fields that have a deadline. */
  readonly expiringHashes: number;
  /** The earliest deadline, in ms since 1970; 0: none. */
  readonly earliestMs: number;
}
