/** Queuing delay that a transfer may cause. Heartbeats share the network path, and an election timeout is five times as long. */
const queueMsMax = 100;
/** Bounds of the time without progress after which unconfirmed pieces are sent again. */
const timeoutMsMin = 500;
const timeoutMsMax = 4_000;

/**
 * Decides how many bytes of a snapshot may be unconfirmed. The window starts at one piece and grows while round trips stay near
 * the shortest one. It shrinks when they take longer, which means that pieces queue in the network or at the receiver's disk.
 */
export class SendWindow {
  bytes: number;
  /** Time without progress after which unconfirmed pieces count as lost. */
  timeoutMs: number = timeoutMsMin;
  readonly #pieceBytes: number;
  #shortestMs = Number.POSITIVE_INFINITY;

  constructor(pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
    this.bytes = pieceBytes;
  }

  /** A piece that was sent only once has been confirmed. `bytesMax` limits the window. */
  confirmed(roundTripMs: number, bytesMax: number): void {
    this.#shortestMs = Math.min(this.#shortestMs, roundTripMs);
    const step = roundTripMs <= this.#shortestMs + queueMsMax ? this.#pieceBytes / 2 : -this.#pieceBytes / 2;
    this.bytes = Math.max(this.#pieceBytes, Math.min(this.bytes + step, bytesMax));
    this.timeoutMs = Math.max(timeoutMsMin, Math.min(3 * roundTripMs, timeoutMsMax));
  }

  /** Nothing was confirmed in time. The timeout doubles, since the link may only be slow. */
  timedOut(): void {
    this.bytes = this.#pieceBytes;
    this.timeoutMs = Math.min(2 * this.timeoutMs, timeoutMsMax);
  }
}
