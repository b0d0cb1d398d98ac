import type { KvorumError } from "../../base/errors.ts";
import type { PeerMessage } from "../../peers/message.ts";
import type { Status } from "../../raft/ready.ts";
import type { LogIndex, ReadToken, Snapshot } from "../../raft/types.ts";

/** Receives the decisions of the Raft core. None of these methods may call Consensus synchronously, except `turned`. */
export interface ConsensusHost {
  /** Entries up to `index` are committed, and durable on this member. */
  mayApply(index: LogIndex): void;
  /** The reads of `token` may be answered once `index` is applied. */
  mayRead(token: ReadToken, index: LogIndex): void;
  /** The read index request of `token` was lost, or there was no leader. The host has to repeat it. */
  readFailed(token: ReadToken): void;
  /** The role, the term or the leader has changed. */
  statusChanged(status: Status): void;
  /** All pending decisions of the core have been delivered. */
  turned(): void;
  /** Decisions are pending. The host must call `Consensus.finishTurn` at the end of this event loop iteration. */
  turnSoon(): void;
  /** Receives a peer message that is neither for the Raft core nor part of a snapshot transfer. */
  received(message: PeerMessage): void;
}

/** Replaces the engine's state with snapshots from the leader. */
export interface SnapshotKeeper {
  /** Loads a received snapshot, which is the newest in the directory. Resolves when the engine has its state. */
  install(snapshot: Snapshot): Promise<void>;
  /** Whether the engine's state failed the state check. This member's snapshots must not be sent then. */
  readonly isCorrupt: boolean;
  /** Called when the transfer of a snapshot to another member begins, and again when it has succeeded. */
  sendsSnapshot(): void;
  /**
   * Replaces a corrupt state with a received snapshot whose entries are all in the log, which is kept. `adopt` makes it the only
   * snapshot in the directory. Returns undefined if the snapshot is not needed.
   */
  repair(snapshot: Snapshot, adopt: () => Promise<void>): Promise<void> | undefined;
}

/** Decides what becomes of the node after a permanent failure. */
export interface FailureHandler {
  /** A disk operation has failed, or a committed entry needs a newer release. */
  failed(error: unknown): void;
  /** The only voter, another node, has lost entries that are committed here, starting at `index`. Consensus has stopped. */
  diverged(index: LogIndex): void;
  /** The engine threw while it applied an entry. Nothing is applied afterwards. */
  applyFailed(error: KvorumError): void;
}
