import type { KvorumError } from "../../base/errors.ts";
import type { PeerMessage } from "../../peers/message.ts";
import type { Status } from "../../raft/ready.ts";
import type { Entry, LogIndex, ReadToken, Snapshot } from "../../raft/types.ts";

/** Receives the output of the Raft core. Only `turned` may call back into Consensus synchronously. */
export interface ConsensusHost {
  /** Called when the entries up to `index` are committed, and durable on this member. */
  mayApply(index: LogIndex): void;
  /**
   * Called with the read index for the request identified by `token`. The reads that wait for it may be
   * answered once `index` is applied.
   */
  mayRead(token: ReadToken, index: LogIndex): void;
  /** Called when the read index request for `token` was lost or found no leader. The host must retry it. */
  readFailed(token: ReadToken): void;
  /** Called with entries that the current leader has in its log. They may not be committed. */
  replicated(entries: readonly Entry[]): void;
  /** Called when the role, the term or the leader has changed. */
  statusChanged(status: Status): void;
  /** Called when a configuration has taken effect, which is when its entry is appended or truncated. */
  configurationChanged(): void;
  /** Called after all pending output of the Raft core has been delivered. */
  turned(): void;
  /**
   * Called when the Raft core's output was deferred for batching. The host must call `Consensus.finishTurn`
   * at the end of this event loop iteration.
   */
  turnSoon(): void;
  /** Called for an event outside routine replication. The host must resume regular ticks. */
  wake(): void;
  /** Receives a peer message that is neither for the Raft core nor part of a snapshot transfer. */
  received(message: PeerMessage): void;
}

/** Replaces the engine's state with snapshots from the leader. */
export interface SnapshotInstaller {
  /** Stops applying entries, so that the log can be discarded. `install` must follow. */
  suspend(): void;
  /** Loads a received snapshot, which is the newest in the directory. Resolves when the engine has its state. */
  install(snapshot: Snapshot): Promise<void>;
  /** Whether the engine's state differs from the majority's. If so, this member must not send snapshots. */
  readonly isCorrupt: boolean;
  /** Called when the transfer of a snapshot to another member begins, and again when it has succeeded. */
  sendsSnapshot(): void;
  /**
   * Replaces a corrupt or lagging state with a received snapshot. The log already has the snapshot's entries and is
   * kept. `adopt` makes the snapshot the only one in the data directory. Returns undefined if no repair is
   * needed or this snapshot cannot be used for it.
   */
  repair(snapshot: Snapshot, adopt: () => Promise<void>): Promise<void> | undefined;
}

/** Handles the failures after which a node cannot continue in consensus. */
export interface FailureHandler {
  /** Called when a disk operation has failed, or a committed entry needs a newer release. */
  failed(error: unknown): void;
  /**
   * Called when the leader, a sole voter, has lost entries from `index` on that are committed here. Consensus
   * has already stopped.
   */
  diverged(index: LogIndex): void;
  /** Called when the engine threw while applying an entry. Nothing is applied afterwards. */
  applyFailed(error: KvorumError): void;
}
