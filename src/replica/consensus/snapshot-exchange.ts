import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Peers } from "../../peers/contract.ts";
import type { SnapshotPiece } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { InstallSnapshot } from "../../raft/message.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import type { Snapshot } from "../../raft/types.ts";
import { SnapshotReceiver } from "../snapshots/snapshot-receiver.ts";
import { SnapshotSender } from "../snapshots/snapshot-sender.ts";
import type { ReplicationStats } from "../stats.ts";
import type { SnapshotInstaller } from "./host.ts";
import type { StoredLog } from "./log-view.ts";
import type { Roster } from "./roster.ts";

/** A transfer counts as stalled when no chunk has arrived for this long. */
const transferIdleMs = 2_000;

export interface SnapshotExchangeParts {
  readonly node: RawNode;
  readonly view: StoredLog;
  readonly log: Wal;
  readonly directory: DataDirectory;
  readonly peers: Peers;
  readonly installer: SnapshotInstaller;
  readonly roster: Pick<Roster, "nowMs">;
  /** Bytes of snapshot data per message. */
  readonly pieceBytes: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Runs `put`, which may call the Raft core, and then executes the core's output. Does nothing once
   * consensus has stopped.
   */
  readonly input: (put: () => void) => void;
  /** Called when a corrupt or lagging state has been replaced, so that entries can be applied again. */
  readonly onRepaired: () => void;
  readonly onFailed: (error: unknown) => void;
}

/** Connects the Raft core to snapshot transfers in both directions, and loads received snapshots. */
export class SnapshotExchange {
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  /** The number of snapshots that were sent on request, to members that may have all entries. */
  requested = 0;
  readonly #parts: SnapshotExchangeParts;
  /**
   * Why a received snapshot is being loaded: to replace the log and the state ("install"), or only the state
   * ("repair").
   */
  #loading: "install" | "repair" | undefined;
  #isClosed = false;
  /** When the last chunk of a snapshot arrived, and the first one, by `Roster.nowMs`. */
  #chunkReceivedMs = Number.NEGATIVE_INFINITY;
  #transferBeganMs = 0;

  constructor(parts: SnapshotExchangeParts) {
    const { node, directory, peers, installer, pieceBytes, clock, logger, input } = parts;
    const store = directory.snapshots;
    const bytesPerSecond = limits.snapshotSendBytesPerSecond;
    this.#parts = parts;
    this.sender = new SnapshotSender(
      { store, pieceBytes, bytesPerSecond, clock, peers, logger },
      (id, isDone) => {
        if (isDone) installer.sendsSnapshot();
        input(() => node.reportSnapshot(id, isDone));
      },
    );
    this.receiver = new SnapshotReceiver({ directory, peers, logger }, (message) => this.#arrived(message));
  }

  get isLoading(): boolean {
    return this.#loading !== undefined;
  }

  get isReceiving(): boolean {
    return this.receiver.isReceiving && this.#parts.roster.nowMs < this.#chunkReceivedMs + transferIdleMs;
  }

  get stats(): Pick<ReplicationStats, "sentSnapshots" | "missedLogs" | "syncMs" | "transfer"> {
    const { sender, receiver, isReceiving } = this;
    const { nowMs } = this.#parts.roster;
    return {
      sentSnapshots: sender.count,
      missedLogs: sender.count - this.requested,
      syncMs: isReceiving || this.isLoading ? nowMs - this.#transferBeganMs : undefined,
      transfer: isReceiving ? { ...receiver.progress, silentMs: nowMs - this.#chunkReceivedMs } : undefined,
    };
  }

  received(piece: SnapshotPiece): void {
    const { node, roster } = this.#parts;
    if (!this.isReceiving && !this.isLoading) this.#transferBeganMs = roster.nowMs;
    this.#chunkReceivedMs = roster.nowMs;
    this.receiver.received(piece, node.term);
  }

  /** Deletes a partial snapshot after so much silence that its sender has abandoned the transfer. */
  discardAbandoned(): void {
    if (this.#parts.roster.nowMs > this.#chunkReceivedMs + 2 * limits.snapshotSilenceMsMax)
      this.receiver.discard();
  }

  /**
   * Starts sending a snapshot to another member. If this member's state is corrupt, reports a failed transfer
   * instead.
   */
  send(message: InstallSnapshot): void {
    const { installer, node } = this.#parts;
    if (installer.isCorrupt) node.reportSnapshot(message.to, false);
    else {
      installer.sendsSnapshot();
      this.sender.send(message);
    }
  }

  /** Replaces the log and the engine's state with the received snapshot. Resolves when it is durable and loaded. */
  async install(snapshot: Snapshot): Promise<void> {
    const { log, installer, directory } = this.#parts;
    assert(this.#loading === undefined, "one snapshot is loaded at a time");
    this.#loading = "install";
    await this.receiver.adopt(snapshot);
    if (!this.#isClosed) installer.suspend();
    assert(
      directory.snapshots.newest()?.index === snapshot.index,
      "a snapshot is stored before it replaces the log",
    );
    log.reset(snapshot);
    await log.sync();
    if (!this.#isClosed) await installer.install(snapshot);
    this.#loading = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.sender.close();
    this.receiver.close();
  }

  /**
   * Handles a fully received snapshot. The Raft core installs it only if the log lacks its entries. Otherwise
   * it can still replace a corrupt or lagging state.
   */
  #arrived(message: InstallSnapshot): void {
    const { node, view, installer, input, onRepaired, onFailed } = this.#parts;
    // Ignore a snapshot during a repair. The leader resends it if it is still needed.
    if (this.#loading === "repair") return;
    input(() => node.step(message));
    const { snapshot } = message;
    const isInLog =
      snapshot.index <= node.status().applyIndex && view.termOf(snapshot.index) === snapshot.term;
    if (!isInLog || this.#loading !== undefined || this.#isClosed) return;
    const repaired = installer.repair(snapshot, () => this.receiver.adopt(snapshot));
    if (repaired === undefined) return;
    this.#loading = "repair";
    this.receiver.hold();
    repaired.then(() => {
      this.#loading = undefined;
      input(onRepaired);
    }, onFailed);
  }
}
