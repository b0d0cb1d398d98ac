import { limits } from "../../base/limits.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { ConnectionMemory } from "./connection-memory.ts";

/** The responses that wait to be sent to a client: those of a gRPC connection, or of one JSON call. */
export interface Output {
  /** The memory that they use. */
  readonly queuedBytes: number;
  /** The part of `queuedBytes` that belongs to the largest response. */
  readonly largestBytes: number;
  /** A counter that grows while the client reads. */
  readonly sentBytes: number;
}

/**
 * Counts unread responses toward `maxmemory-clients`. The largest one is exempt until the client stops
 * reading, so that a range of any size that etcd serves can be read, however low the limit is.
 */
export class UnreadOutput {
  readonly #output: Output;
  readonly #memory: ConnectionMemory;
  readonly #clock: Clock;
  #countedBytes = 0;
  #queuedBytes = 0;
  /** The value of `sentBytes` at which the client was found to have stopped reading, or -1. */
  #stalledAt = -1;
  #timer: Timer | undefined;

  constructor(output: Output, memory: ConnectionMemory, clock: Clock) {
    this.#output = output;
    this.#memory = memory;
    this.#clock = clock;
  }

  /** Updates the count after the output has changed. This may disconnect any client, including this one. */
  update(): void {
    const { queuedBytes, largestBytes, sentBytes } = this.#output;
    if (queuedBytes === 0) {
      this.close();
      return;
    }
    if (this.#memory.isGone) return;
    this.#setQueued(queuedBytes);
    this.#timer ??= this.#clock.after(limits.etcdUnreadMsMax, () => {
      this.#timer = undefined;
      this.#stalledAt = sentBytes;
      this.update();
    });
    const countsLargest =
      sentBytes === this.#stalledAt || this.#memory.isNodeFull(limits.containerEvictShare);
    this.#count(countsLargest ? queuedBytes : queuedBytes - largestBytes);
  }

  /** Stops counting, because the output was sent or discarded. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#stalledAt = -1;
    this.#setQueued(0);
    this.#count(0);
  }

  #setQueued(bytes: number): void {
    this.#memory.outputChanged(bytes - this.#queuedBytes);
    this.#queuedBytes = bytes;
  }

  #count(bytes: number): void {
    const growth = bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    if (growth > 0) this.#memory.add(growth);
    else if (growth < 0) this.#memory.subtract(-growth);
  }
}
