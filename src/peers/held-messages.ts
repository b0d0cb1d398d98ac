import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import { allocateBuffer } from "../base/memory/allocations.ts";
import type { NodeId } from "../raft/types.ts";
import type { Held } from "./message.ts";

export type AgedPayload = Pick<Held, "payload" | "ageMs">;

interface HeldMessage {
  /** Sequence number of the buffered message, starting at 1. */
  readonly number: number;
  readonly payload: Buffer;
  readonly heldAtMs: number;
  /** The members that were connected and already received the message. */
  readonly sentTo: readonly NodeId[];
}

/**
 * Buffers Pub/Sub messages for members that are currently disconnected. A node serves clients before its peer
 * handshakes finish and while it reconnects, so without this buffer, subscribers on other members would miss
 * messages published in that time. The oldest messages are dropped when the age or size limit is exceeded.
 */
export class HeldMessages {
  readonly #messages = new Fifo<HeldMessage>();
  /** For each member, the sequence number of the last message returned by `take`. */
  readonly #takenUpTo = new Map<NodeId, number>();
  #lastNumber = 0;
  #bytes = 0;

  /** Buffers a copy of the payload for all members except those in `sentTo`. Older ones are dropped above `bytesMax`. */
  hold(
    payload: Buffer,
    sentTo: readonly NodeId[],
    nowMs: number,
    bytesMax: number = limits.heldMessageBytesMax,
  ): void {
    this.trim(nowMs, bytesMax - payload.length);
    // Copy it, because a small Buffer is a slice of a shared pool and would keep the whole pool in memory.
    const copy = allocateBuffer(payload.length);
    copy.set(payload);
    this.#messages.push({ number: ++this.#lastNumber, payload: copy, heldAtMs: nowMs, sentTo });
    this.#bytes += copy.length + overheadBytes;
    this.trim(nowMs);
  }

  /**
   * Returns the messages that the member has not received, oldest first. A later call does not return them
   * again.
   */
  take(id: NodeId, nowMs: number): AgedPayload[] {
    this.trim(nowMs);
    if (this.#messages.size === 0) return [];
    const taken = this.#takenUpTo.get(id) ?? 0;
    this.#takenUpTo.set(id, this.#lastNumber);
    return [...this.#messages]
      .filter(({ number, sentTo }) => number > taken && !sentTo.includes(id))
      .map(({ payload, heldAtMs }) => ({ payload, ageMs: Math.floor(nowMs - heldAtMs) }));
  }

  /** Drops the oldest messages until the age and size limits are met. */
  trim(nowMs: number, bytesMax: number = limits.heldMessageBytesMax): void {
    for (let oldest = this.#messages.peek(); oldest !== undefined; oldest = this.#messages.peek()) {
      if (this.#bytes <= bytesMax && nowMs - oldest.heldAtMs <= limits.heldMessageMsMax) return;
      this.#bytes -= oldest.payload.length + overheadBytes;
      this.#messages.shift();
    }
    this.#takenUpTo.clear();
  }
}

/** Estimated memory overhead per buffered message in bytes, rounded up. */
const overheadBytes = 512;
