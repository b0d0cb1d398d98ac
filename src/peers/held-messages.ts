import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import type { NodeId } from "../raft/types.ts";
import type { Held } from "./message.ts";

export type AgedPayload = Pick<Held, "payload" | "ageMs">;

interface HeldMessage {
  /** Counts the held messages from 1. */
  readonly number: number;
  readonly payload: Buffer;
  readonly heldAtMs: number;
  /** The members to which the message was sent at once. */
  readonly sentTo: readonly NodeId[];
}

/**
 * Holds relayed messages for members to which this node is not connected at the moment. A node serves clients before its handshakes
 * have ended, and connects again after a failure: without this, subscribers at the other members would miss what is published meanwhile.
 * Past the bounds of age and size, the oldest messages are dropped.
 */
export class HeldMessages {
  readonly #messages = new Fifo<HeldMessage>();
  /** The number of the last message that each member has taken. */
  readonly #takenUpTo = new Map<NodeId, number>();
  #lastNumber = 0;
  #bytes = 0;

  /** Holds a copy of the payload for all members but those in `sentTo`. */
  hold(payload: Buffer, sentTo: readonly NodeId[], nowMs: number): void {
    // A small buffer is a part of a shared one, and would keep all of that in memory.
    const copy = Buffer.allocUnsafeSlow(payload.length);
    copy.set(payload);
    this.#messages.push({ number: ++this.#lastNumber, payload: copy, heldAtMs: nowMs, sentTo });
    this.#bytes += copy.length + overheadBytes;
    this.trim(nowMs);
  }

  /** Returns the messages that the member has not got, the oldest first. A later call does not return them again. */
  take(id: NodeId, nowMs: number): AgedPayload[] {
    this.trim(nowMs);
    if (this.#messages.size === 0) return [];
    const taken = this.#takenUpTo.get(id) ?? 0;
    this.#takenUpTo.set(id, this.#lastNumber);
    return [...this.#messages]
      .filter(({ number, sentTo }) => number > taken && !sentTo.includes(id))
      .map(({ payload, heldAtMs }) => ({ payload, ageMs: Math.floor(nowMs - heldAtMs) }));
  }

  /** Drops the messages that are past the bounds. */
  trim(nowMs: number): void {
    for (let oldest = this.#messages.peek(); oldest !== undefined; oldest = this.#messages.peek()) {
      if (this.#bytes <= limits.heldMessageBytesMax && nowMs - oldest.heldAtMs <= limits.heldMessageMsMax)
        return;
      this.#bytes -= oldest.payload.length + overheadBytes;
      this.#messages.shift();
    }
    this.#takenUpTo.clear();
  }
}

/** What the objects of a held message take beside its payload, rounded up. */
const overheadBytes = 512;
