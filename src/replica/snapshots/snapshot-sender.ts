import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { HeldSnapshot } from "../../log/snapshots/held-snapshot.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { SnapshotStore } from "../../log/snapshots/snapshots.ts";
import type { Peers } from "../../peers/contract.ts";
import type { SnapshotProgress } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import { DiskError } from "../../platform/disk/disk.ts";
import type { Logger } from "../../platform/logger.ts";
import type { InstallSnapshot } from "../../raft/message.ts";
import type { NodeId } from "../../raft/types.ts";
import { OutgoingTransfer, type TransferResult } from "./outgoing-transfer.ts";

export interface SnapshotSenderParts {
  readonly store: SnapshotStore;
  /** Bytes of snapshot data per message. */
  readonly pieceBytes: number;
  /** Combined rate limit for all transfers. */
  readonly bytesPerSecond: number;
  readonly clock: Clock;
  readonly peers: Peers;
  readonly logger: Logger;
}

/**
 * Maximum time for which the rate limiter accumulates unused bandwidth, so that late timers do not lower the
 * rate.
 */
const burstMs = 10;

/**
 * Sends snapshots to lagging members. All transfers share one memory budget and one rate limit, which leaves
 * network and disk bandwidth for writes. A snapshot that cannot be read or verified is marked as damaged, so
 * that it is replaced. `onEnd` reports the result of each `send`, unless another one to the same member follows
 * before it ends.
 */
export class SnapshotSender {
  readonly #parts: SnapshotSenderParts;
  readonly #onEnd: (to: NodeId, isDone: boolean) => void;
  readonly #transfers = new Map<NodeId, OutgoingTransfer>();
  /** Snapshots that are being verified because a receiver rejected them. */
  readonly #suspects = new Set<SnapshotMeta>();
  /** The ID of the most recent transfer. */
  #lastTransferId = 0;
  /** When the rate limit allows the next chunk, in monotonic ms. */
  #nextChunkMs = Number.NEGATIVE_INFINITY;

  constructor(parts: SnapshotSenderParts, onEnd: (to: NodeId, isDone: boolean) => void) {
    this.#parts = parts;
    this.#onEnd = onEnd;
  }

  send(install: InstallSnapshot): void {
    const { store, pieceBytes, clock, peers } = this.#parts;
    const { to } = install;
    const meta = store.all.find(({ index }) => index === install.snapshot.index);
    assert(meta !== undefined, "the core speaks of the newest snapshot, which is there");
    this.#transfers.get(to)?.end("replaced");
    if (this.#suspects.has(meta) || store.isDamaged(meta)) {
      // The Raft core retries after the member's next heartbeat reply.
      this.#onEnd(to, false);
      return;
    }
    const transfer = new OutgoingTransfer({
      pieceBytes,
      clock,
      peers,
      install,
      number: ++this.#lastTransferId,
      pin: () => this.#pin(meta),
      windowBytesMax: () => limits.snapshotWindowBytes / this.#transfers.size,
      reserve: (bytes) => this.#reserve(bytes),
      onEnd: (result) => this.#ended(to, meta, result),
    });
    this.#transfers.set(to, transfer);
    void transfer.begin();
  }

  /** The number of transfers that have begun. */
  get count(): number {
    return this.#lastTransferId;
  }

  isSendingTo(id: NodeId): boolean {
    return this.#transfers.has(id);
  }

  progressed(progress: SnapshotProgress): void {
    this.#transfers.get(progress.from)?.progressed(progress);
  }

  /** Aborts all transfers, for example because this node is no longer the leader. */
  stopAll(): void {
    for (const transfer of [...this.#transfers.values()]) transfer.end("abandoned");
  }

  close(): void {
    this.stopAll();
  }

  async #pin(meta: SnapshotMeta): Promise<HeldSnapshot> {
    const snapshot = await this.#parts.store.openPinned(meta);
    if (snapshot.bytes > 0) return snapshot;
    await snapshot.release();
    throw new Error("the file is empty");
  }

  #reserve(bytes: number): number {
    const { clock, bytesPerSecond } = this.#parts;
    const nowMs = clock.monotonicMs();
    const startMs = Math.max(this.#nextChunkMs, nowMs - burstMs);
    this.#nextChunkMs = startMs + (bytes / bytesPerSecond) * 1000;
    return startMs - nowMs;
  }

  #ended(to: NodeId, meta: SnapshotMeta, result: TransferResult): void {
    this.#transfers.delete(to);
    // Do not report a replaced transfer. The Raft core would conclude that the new one has failed, and
    // restart it too.
    if (result === "replaced") return;
    if (result === "rejected") void this.#verify(to, meta);
    else if (typeof result === "object") this.#unreadable(to, meta, result.readError);
    this.#onEnd(to, result === "done");
  }

  /** Checks whether this node's file is damaged, because the receiver does not report why it failed. */
  async #verify(to: NodeId, meta: SnapshotMeta): Promise<void> {
    if (this.#suspects.has(meta)) return;
    this.#suspects.add(meta);
    await this.#parts.store.verify(meta).catch((error: unknown) => this.#unreadable(to, meta, error));
    this.#suspects.delete(meta);
  }

  #unreadable(to: NodeId, meta: SnapshotMeta, error: unknown): void {
    reached("snapshot-unreadable");
    const { store, logger } = this.#parts;
    const failure = `cannot send the snapshot up to entry ${meta.index} to ${to}: ${(error as Error).message}`;
    if (error instanceof DiskError && error.isPassing) logger.error(`${failure}; trying again`);
    else {
      store.markDamaged(meta);
      logger.error(`${failure}; replacing the damaged snapshot. Check this node's disk`);
    }
  }
}
