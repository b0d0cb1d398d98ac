import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { HeldSnapshot } from "../../log/snapshots/held-snapshot.ts";
import type { Peers } from "../../peers/contract.ts";
import type { SnapshotProgress } from "../../peers/message.ts";
import { type Clock, sleep, type Timer } from "../../platform/clock.ts";
import type { InstallSnapshot } from "../../raft/message.ts";
import { SendWindow } from "./send-window.ts";

/**
 * How a transfer ended. "rejected" means that the receiver failed after all bytes were sent, so the file may
 * be damaged.
 */
export type TransferResult = "done" | "abandoned" | "replaced" | "rejected" | { readonly readError: unknown };

export interface OutgoingTransferParts {
  readonly install: InstallSnapshot;
  /** The transfer's ID, unique within this process. */
  readonly number: number;
  readonly pieceBytes: number;
  readonly clock: Clock;
  readonly peers: Peers;
  /** Opens the snapshot file and retains it until it is released. */
  pin(): Promise<HeldSnapshot>;
  /** Returns the current limit on unacknowledged bytes. One chunk is always allowed. */
  windowBytesMax(): number;
  /** Reserves bandwidth for a chunk. Returns the time in ms to wait before sending it. */
  reserve(bytes: number): number;
  /** Called once, when the transfer ends. */
  onEnd(result: TransferResult): void;
}

/** An unacknowledged chunk that has not been retransmitted, so its round-trip time can be measured. */
interface SentChunk {
  readonly end: number;
  readonly sentMs: number;
  readonly buffer: Buffer;
}

/**
 * Sends one snapshot to one member, using a sliding window of unacknowledged chunks. After a timeout it
 * resumes from the last acknowledged byte. It tracks these file offsets:
 *
 *     0 ……… confirmed ……… next ……… highest ……… end of the file
 *                  in flight   sent before a timeout
 */
export class OutgoingTransfer {
  readonly #parts: OutgoingTransferParts;
  readonly #window: SendWindow;
  #snapshot: HeldSnapshot | undefined;
  #confirmed = 0;
  #next = 0;
  #highest = 0;
  #sent = new Fifo<SentChunk>();
  /**
   * Buffers of acknowledged chunks. They are reused so that memory use does not depend on garbage collection
   * timing.
   */
  readonly #freeBuffers: Buffer[] = [];
  /** Total duration of the timeouts since the receiver last replied. */
  #idleMs = 0;
  #timer: Timer | undefined;
  #isSending = false;
  #isOver = false;

  constructor(parts: OutgoingTransferParts) {
    this.#parts = parts;
    this.#window = new SendWindow(parts.pieceBytes);
  }

  async begin(): Promise<void> {
    try {
      this.#snapshot = await this.#parts.pin();
      if (this.#isOver) await this.#snapshot.release();
      else await this.#fillWindow();
    } catch (readError) {
      this.end({ readError });
    }
  }

  progressed({ transfer, received, hasFailed }: SnapshotProgress): void {
    if (transfer !== this.#parts.number || this.#snapshot === undefined || this.#isOver) return;
    const { bytes } = this.#snapshot;
    this.#idleMs = 0;
    if (hasFailed) this.end(this.#highest >= bytes ? "rejected" : "abandoned");
    else if (received >= bytes) this.end("done");
    else if (received > this.#confirmed) this.#advanceTo(received);
    // The receiver reports fewer bytes than before: either it has restarted, or this reply arrived out of
    // order. In the second case its next reply moves the transfer forward again.
    else if (received < this.#confirmed) this.#rewindTo(received);
  }

  end(result: TransferResult): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#snapshot?.release().catch(() => {});
    this.#parts.onEnd(result);
  }

  #advanceTo(received: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const bytesMax = this.#parts.windowBytesMax();
    this.#confirmed = received;
    this.#next = Math.max(this.#next, received);
    for (
      let chunk = this.#sent.peek();
      chunk !== undefined && chunk.end <= received;
      chunk = this.#sent.peek()
    ) {
      this.#sent.shift();
      this.#window.confirmed(nowMs - chunk.sentMs, bytesMax);
      // Retain at most one window of buffers, so that memory use falls when concurrent transfers shrink the
      // window.
      const heldBytes = this.#next - chunk.end + this.#freeBuffers.length * chunk.buffer.length;
      if (heldBytes < this.#window.bytes) this.#freeBuffers.push(chunk.buffer);
    }
    this.#stopTimer();
    if (this.#next > received) this.#startTimer();
    void this.#fillWindow();
  }

  #rewindTo(offset: number): void {
    this.#confirmed = offset;
    this.#next = offset;
    // Forget the chunks that will be resent: their round-trip time is ambiguous, and a connection may still
    // reference their buffers.
    this.#sent = new Fifo();
    this.#stopTimer();
    void this.#fillWindow();
  }

  async #fillWindow(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    try {
      while (this.#isWindowOpen) await this.#sendChunk();
    } catch (readError) {
      this.end({ readError });
    }
    this.#isSending = false;
  }

  get #isWindowOpen(): boolean {
    if (this.#isOver || this.#next >= this.#snapshot!.bytes) return false;
    return this.#next - this.#confirmed + this.#parts.pieceBytes <= this.#window.bytes;
  }

  async #sendChunk(): Promise<void> {
    const { install, number, pieceBytes, clock, peers } = this.#parts;
    const snapshot = this.#snapshot!;
    const waitMs = this.#parts.reserve(pieceBytes);
    if (waitMs >= 1) await sleep(clock, waitMs);
    if (!this.#isWindowOpen) return;
    const offset = this.#next;
    const buffer = this.#freeBuffers.pop() ?? Buffer.allocUnsafeSlow(pieceBytes);
    const bytes = await snapshot.read(offset, pieceBytes, buffer);
    if (bytes.length === 0) throw new Error(`it ends at byte ${offset} of ${snapshot.bytes}`);
    if (this.#isOver || offset !== this.#next) return;
    this.#next += bytes.length;
    if (offset >= this.#highest) this.#sent.push({ end: this.#next, sentMs: clock.monotonicMs(), buffer });
    this.#highest = Math.max(this.#highest, this.#next);
    if (this.#timer === undefined) this.#startTimer();
    const { from, to } = install;
    peers.send({
      type: "snapshotPiece",
      from,
      to,
      install,
      transfer: number,
      offset,
      totalBytes: snapshot.bytes,
      bytes,
    });
  }

  #startTimer(): void {
    const { timeoutMs } = this.#window;
    this.#timer = this.#parts.clock.after(timeoutMs, () => {
      reached("snapshot-piece-sent-again");
      this.#idleMs += timeoutMs;
      this.#window.timedOut();
      if (this.#idleMs >= limits.snapshotSilenceMsMax) this.end("abandoned");
      else this.#rewindTo(this.#confirmed);
    });
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
