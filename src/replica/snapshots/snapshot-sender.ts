import { assert } from "../../base/assert.ts";
import { reached } from "../../base/reached.ts";
import type { HeldSnapshot } from "../../log/snapshots/held-snapshot.ts";
import type { SnapshotStore } from "../../log/snapshots/snapshots.ts";
import type { Peers } from "../../peers/contract.ts";
import type { SnapshotProgress } from "../../peers/message.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { InstallSnapshot } from "../../raft/message.ts";
import type { NodeId } from "../../raft/types.ts";

export interface SnapshotSenderParts {
  readonly store: SnapshotStore;
  /** Bytes of a snapshot in one message. */
  readonly pieceBytes: number;
  /** Limit for all transfers together. */
  readonly bytesPerSecond: number;
  readonly clock: Clock;
  readonly peers: Peers;
  readonly logger: Logger;
}

/** A piece is sent again when its arrival was not confirmed after so long … */
const repeatMs = 500;
/** … and so often at most. Then the transfer has failed, and the core decides when to begin again. */
const repeatsMax = 20;

/**
 * Sends snapshots to members that lag, piece by piece. The next piece follows when the member has confirmed the one before. A
 * common rate keeps bandwidth and disk free for writes. `onEnd` is called once for each `send`, with its result.
 */
export class SnapshotSender {
  readonly #parts: SnapshotSenderParts;
  readonly #onEnd: (to: NodeId, isDone: boolean) => void;
  readonly #transfers = new Map<NodeId, Transfer>();
  readonly #pace: SendingRate;
  /** The number of the last transfer. */
  #number = 0;

  constructor(parts: SnapshotSenderParts, onEnd: (to: NodeId, isDone: boolean) => void) {
    this.#parts = parts;
    this.#pace = new SendingRate(parts);
    this.#onEnd = onEnd;
  }

  send(install: InstallSnapshot): void {
    const { to } = install;
    this.#transfers.get(to)?.end(false);
    const transfer = new Transfer({ ...this.#parts, pace: this.#pace }, install, ++this.#number, (isDone) => {
      if (this.#transfers.get(to) === transfer) this.#transfers.delete(to);
      this.#onEnd(to, isDone);
    });
    this.#transfers.set(to, transfer);
    void transfer.begin();
  }

  progressed(progress: SnapshotProgress): void {
    this.#transfers.get(progress.from)?.progressed(progress);
  }

  /** Ends all transfers, since the node no longer leads. */
  stopAll(): void {
    for (const transfer of [...this.#transfers.values()]) transfer.end(false);
  }

  close(): void {
    this.stopAll();
  }
}

/** Spaces pieces so that all transfers together keep to the rate. */
class SendingRate {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  #freeMs = 0;

  constructor({ clock, bytesPerSecond }: SnapshotSenderParts) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Time until the next piece may be sent. */
  get waitMs(): number {
    return Math.max(0, this.#freeMs - this.#clock.monotonicMs());
  }

  sent(bytes: number): void {
    const startMs = Math.max(this.#freeMs, this.#clock.monotonicMs());
    this.#freeMs = startMs + (bytes / this.#bytesPerSecond) * 1000;
  }
}

class Transfer {
  readonly #parts: SnapshotSenderParts & { readonly pace: SendingRate };
  readonly #install: InstallSnapshot;
  readonly #number: number;
  readonly #onEnd: (isDone: boolean) => void;
  #snapshot: HeldSnapshot | undefined;
  #offset = 0;
  #isReading = false;
  #isOver = false;
  #repeats = 0;
  #timer: Timer | undefined;

  constructor(
    parts: SnapshotSenderParts & { readonly pace: SendingRate },
    install: InstallSnapshot,
    number: number,
    onEnd: (isDone: boolean) => void,
  ) {
    this.#parts = parts;
    this.#install = install;
    this.#number = number;
    this.#onEnd = onEnd;
  }

  async begin(): Promise<void> {
    const { store } = this.#parts;
    const meta = store.all.find(({ index }) => index === this.#install.snapshot.index);
    assert(meta !== undefined, "the core speaks of the newest snapshot, which is there");
    try {
      const snapshot = await store.hold(meta);
      this.#snapshot = snapshot;
      if (this.#isOver) await snapshot.release();
      else await this.#sendPiece();
    } catch (error) {
      this.#failed(error);
    }
  }

  progressed({ transfer, received, hasFailed }: SnapshotProgress): void {
    if (transfer !== this.#number || this.#snapshot === undefined || this.#isOver) return;
    if (hasFailed || received >= this.#snapshot.bytes) this.end(!hasFailed);
    // A repeated confirmation changes nothing. A lost piece is sent again by the timer.
    else if (received !== this.#offset) this.#goOnFrom(received);
  }

  #goOnFrom(offset: number): void {
    this.#repeats = 0;
    this.#offset = offset;
    this.#timer?.cancel();
    const { waitMs } = this.#parts.pace;
    if (waitMs < 1) this.#sendPiece().catch((error) => this.#failed(error));
    else
      this.#timer = this.#parts.clock.after(
        waitMs,
        () => void this.#sendPiece().catch((error) => this.#failed(error)),
      );
  }

  end(isDone: boolean): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#snapshot?.release().catch(() => {});
    this.#onEnd(isDone);
  }

  async #sendPiece(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const snapshot = this.#snapshot!;
    const offset = this.#offset;
    const bytes = await snapshot.read(offset, this.#parts.pieceBytes);
    this.#isReading = false;
    if (this.#isOver) return;
    this.#parts.pace.sent(bytes.length);
    const { from, to } = this.#install;
    this.#parts.peers.send({
      ...{ type: "snapshotPiece", from, to, install: this.#install, transfer: this.#number },
      ...{ offset, totalBytes: snapshot.bytes, bytes },
    });
    this.#timer?.cancel();
    this.#timer = this.#parts.clock.after(repeatMs, () => this.#repeat());
  }

  #repeat(): void {
    reached("snapshot-piece-sent-again");
    this.#timer = undefined;
    if (++this.#repeats > repeatsMax) this.end(false);
    else this.#sendPiece().catch((error) => this.#failed(error));
  }

  #failed(error: unknown): void {
    reached("snapshot-unreadable");
    this.#isReading = false;
    const why = error instanceof Error ? error.message : String(error);
    this.#parts.logger.error(
      `sending a snapshot to ${this.#install.to} failed, since it could not be read: ${why}`,
    );
    this.end(false);
  }
}
