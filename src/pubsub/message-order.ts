import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import type { Clock } from "../platform/clock.ts";
import type { NodeId } from "../raft/types.ts";
import type { Marker } from "./relay-records.ts";

/** A message, a marker, or a script's message with its position. */
interface Held {
  readonly sinceMs: number;
  readonly bytes: number;
  readonly marker: Marker | undefined;
  readonly deliver: (() => void) | undefined;
}

/** What one other member has relayed. */
interface Sender {
  readonly held: Fifo<Held>;
  /** The last marker before which all of its messages are delivered. */
  reached: Marker;
  isConnected: boolean;
}

/**
 * Merges the two paths of messages. Those of scripts arrive through the log, and all others through the relay.
 * The member that submitted a script relays a marker in place of its message:
 *
 *     relay   a ── marker ── c
 *     log            b               delivered as a, b, c
 *
 * `b` waits for the marker, and `c` waits for `b`. Markers follow the order of the log, so there is no deadlock.
 * If the submitter has failed, `b` is delivered once all connected members have passed it. Beyond the limits on
 * time and memory, the oldest message is delivered without waiting.
 */
export class MessageOrder {
  readonly #clock: Clock;
  readonly #appliedIndex: () => number;
  /** The messages of scripts, and the keyspace notifications and local messages that follow them. */
  readonly #local = new Fifo<Held>();
  readonly #senders = new Map<NodeId, Sender>();
  /** The position of the last script message that was delivered. */
  #delivered: Marker = start;
  #heldBytes = 0;
  #isCheckScheduled = false;

  constructor(clock: Clock, appliedIndex: () => number) {
    this.#clock = clock;
    this.#appliedIndex = appliedIndex;
  }

  /** Whether the next message from a member, by default this one, must be passed to `add`. */
  isHolding(from?: NodeId): boolean {
    return this.#heldBytes > 0 && this.#queueOf(from).size > 0;
  }

  /** Queues a message or a marker from a member, or from this one if `from` is undefined. */
  add(from: NodeId | undefined, marker: Marker | undefined, length: number = 0, deliver?: () => void): void {
    const bytes = length + overheadBytes;
    this.#queueOf(from).push({ sinceMs: this.#clock.monotonicMs(), bytes, marker, deliver });
    this.#heldBytes += bytes;
    this.#release();
    while (this.#heldBytes > limits.orderedMessageBytesMax) this.#releaseOldest(Number.POSITIVE_INFINITY);
    this.#checkLater();
  }

  /** Resolves when the messages that are held now have been delivered. */
  async whenReleased(): Promise<void> {
    const holders = [undefined, ...this.#senders.keys()].filter((from) => this.isHolding(from));
    await Promise.all(
      holders.map((from) => new Promise<void>((resolve) => this.add(from, undefined, 0, resolve))),
    );
  }

  setConnected(id: NodeId, isConnected: boolean): void {
    this.#senderOf(id).isConnected = isConnected;
    this.#release();
  }

  #senderOf(id: NodeId): Sender {
    if (!this.#senders.has(id))
      this.#senders.set(id, { held: new Fifo(), reached: start, isConnected: true });
    return this.#senders.get(id)!;
  }

  #queueOf(from: NodeId | undefined): Fifo<Held> {
    return from === undefined ? this.#local : this.#senderOf(from).held;
  }

  /** Delivers all messages whose predecessors are delivered. */
  #release(): void {
    for (;;) {
      for (const [id, sender] of this.#senders) {
        this.#releaseRelayed(sender);
        if (!sender.isConnected && sender.held.size === 0) this.#senders.delete(id);
      }
      const next = this.#local.peek();
      if (next === undefined || (next.marker?.isOwn === false && !this.#isReached(next.marker))) return;
      this.#deliverNext(this.#local);
    }
  }

  #releaseRelayed(sender: Sender): void {
    for (let next = sender.held.peek(); next !== undefined; next = sender.held.peek()) {
      sender.reached = next.marker ?? sender.reached;
      if (next.marker?.isOwn && !this.#isDelivered(next.marker)) return;
      this.#deliverNext(sender.held);
    }
  }

  /** Whether everything that the submitter of a script has relayed before this message is delivered. */
  #isReached(position: Marker): boolean {
    let haveAllPassed = true;
    for (const { reached } of this.#senders.values()) {
      if (precedes(reached, position)) haveAllPassed = false;
      else if (reached.isOwn && reached.index === position.index) return true;
    }
    return haveAllPassed;
  }

  /** Whether a script's message was delivered, or was skipped because of a snapshot or a restart. */
  #isDelivered(position: Marker): boolean {
    if (!precedes(this.#delivered, position)) return true;
    if (this.#local.size === 0) return position.index <= this.#appliedIndex();
    return precedes(position, this.#local.peek()!.marker ?? start);
  }

  #deliverNext(queue: Fifo<Held>): void {
    const { bytes, marker, deliver } = queue.shift()!;
    this.#heldBytes -= bytes;
    if (queue === this.#local) this.#delivered = marker ?? this.#delivered;
    deliver?.();
  }

  /** Ends the longest wait, if it began before `beforeMs`. Returns whether it did. */
  #releaseOldest(beforeMs: number): boolean {
    const sinceMs = (queue: Fifo<Held>): number => queue.peek()?.sinceMs ?? Number.POSITIVE_INFINITY;
    let oldest = this.#local;
    for (const { held } of this.#senders.values()) if (sinceMs(held) < sinceMs(oldest)) oldest = held;
    if (sinceMs(oldest) >= beforeMs) return false;
    this.#deliverNext(oldest);
    this.#release();
    return true;
  }

  #checkLater(): void {
    if (this.#isCheckScheduled || this.#heldBytes === 0) return;
    this.#isCheckScheduled = true;
    // If the event loop is blocked meanwhile, the awaited input is still unread, so that time must not count.
    const beforeMs = this.#clock.monotonicMs() + checkMs - limits.orderedMessageMsMax;
    this.#clock.after(checkMs, () => {
      this.#isCheckScheduled = false;
      this.#release();
      while (this.#releaseOldest(beforeMs));
      this.#checkLater();
    });
  }
}

function precedes(a: Marker, b: Marker): boolean {
  return a.index < b.index || (a.index === b.index && a.ordinal < b.ordinal);
}

const start: Marker = { index: 0, ordinal: 0, isOwn: false };
const checkMs = 100;
/** The estimated memory of a held message, without its channel and payload. */
const overheadBytes = 400;
