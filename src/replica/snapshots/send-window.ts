/**
 * Maximum network queuing delay that a snapshot transfer may cause, because Raft heartbeats share the path.
 * It is a fifth of the election timeout.
 */
const queueMsMax = 100;
/** Lower and upper bounds of the retransmission timeout. */
const timeoutMsMin = 500;
const timeoutMsMax = 4_000;

/**
 * Congestion control for a snapshot transfer: limits the unacknowledged bytes. The window starts at one chunk
 * and grows while round-trip times stay near the minimum. It shrinks when they rise, which means that chunks
 * are queuing in the network or at the receiver's disk.
 */
export class SendWindow {
  bytes: number;
  /** Time without progress after which unacknowledged chunks are considered lost. */
  timeoutMs: number = timeoutMsMin;
  readonly #chunkBytes: number;
  #shortestMs = Number.POSITIVE_INFINITY;

  constructor(pieceBytes: number) {
    this.#chunkBytes = pieceBytes;
    this.bytes = pieceBytes;
  }

  /** Adjusts the window after a chunk that was sent only once is acknowledged. `bytesMax` caps the window. */
  confirmed(roundTripMs: number, bytesMax: number): void {
    this.#shortestMs = Math.min(this.#shortestMs, roundTripMs);
    const step = roundTripMs <= this.#shortestMs + queueMsMax ? this.#chunkBytes / 2 : -this.#chunkBytes / 2;
    this.bytes = Math.max(this.#chunkBytes, Math.min(this.bytes + step, bytesMax));
    this.timeoutMs = Math.max(timeoutMsMin, Math.min(3 * roundTripMs, timeoutMsMax));
  }

  /** Resets the window after a timeout, and doubles the timeout because the link may just be slow. */
  timedOut(): void {
    this.bytes = this.#chunkBytes;
    this.timeoutMs = Math.min(2 * this.timeoutMs, timeoutMsMax);
  }
}
