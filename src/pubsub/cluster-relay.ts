import { emptied } from "../base/emptied.ts";
import type { Relay, RelayListener } from "../peers/contract.ts";
import { CorruptFrameError, FieldReader } from "../peers/fields.ts";
import type { Clock } from "../platform/clock.ts";
import type { NodeId } from "../raft/types.ts";
import { sendAllCounts } from "./all-counts.ts";
import type { TopicKind } from "./contract.ts";
import type { MessageOrder } from "./message-order.ts";
import { Receipts } from "./receipts.ts";
import { type Marker, type RelayRecords, RelayRecordWriter, readRelayRecords } from "./relay-records.ts";
import type { Topic, Topics } from "./topic.ts";

export interface ClusterRelayParts {
  readonly relay: Relay;
  readonly clock: Clock;
  readonly order: MessageOrder;
  readonly topics: Readonly<Record<TopicKind, Topics>>;
  /**
   * Delivers a message from another member to local subscribers. `publishedAtMs` is the monotonic time of a delayed one.
   */
  deliver(kind: "channel" | "shard", channel: Buffer, message: Buffer, publishedAtMs?: number): void;
}

/**
 * Exchanges published messages and per-topic subscriber counts with the other members. Everything from one
 * event loop iteration is batched into one peer message. Every message goes to every member, regardless of
 * known subscriptions, because a client may subscribe on one member and publish on another immediately
 * afterward.
 */
export class ClusterRelay implements RelayListener {
  readonly #parts: ClusterRelayParts;
  readonly #unsent = new RelayRecordWriter();
  /** Topics whose local subscriber count changed in this event loop iteration. */
  #changed = new Set<Topic>();
  #isFlushScheduled = false;
  /** The last script message that this member has applied. */
  #marker: Marker | undefined;
  /** Whether `#marker` must be sent before the next message. */
  #isMarkerDue = false;
  #isReportScheduled = false;
  /** Maps each other member's ID to its reported number of subscribers per topic. */
  readonly #remoteCounts = new Map<NodeId, Map<Topic, number>>();
  /** The receipts that are expected from each connected member. */
  readonly #receipts = new Map<NodeId, Receipts>();
  readonly #reader = new FieldReader();

  constructor(parts: ClusterRelayParts) {
    this.#parts = parts;
    parts.relay.onRelayed(this);
  }

  get hasConnectedMembers(): boolean {
    return this.#receipts.size > 0;
  }

  publish(kind: "channel" | "shard", channel: Buffer, message: Buffer, ageMs?: number): void {
    if (this.#parts.relay.isAlone) return;
    this.#writeMarker();
    this.#unsent.publishes(kind, channel, message, ageMs);
    if (this.#unsent.isFull) this.flush();
    else this.#flushSoon();
  }

  /** Called for each message of a script in log entry `index`. Returns its position. */
  mark(index: number, isOwn: boolean): Marker {
    const ordinal = this.#marker?.index === index ? this.#marker.ordinal + 1 : 1;
    // One marker covers the consecutive messages of an entry.
    if (ordinal === 1) this.#writeMarker();
    this.#marker = { index, ordinal, isOwn };
    if (isOwn) this.#sendMarker();
    else if (!this.#isReportScheduled) {
      this.#isReportScheduled = true;
      this.#parts.clock.after(reportMs, () => {
        this.#isReportScheduled = false;
        this.#sendMarker();
      });
    }
    return this.#marker;
  }

  /** Called when the local subscriber count of a topic has changed. */
  changed(topic: Topic): void {
    if (this.#parts.relay.isAlone) return;
    this.#changed.add(topic);
    this.#flushSoon();
  }

  /**
   * Sends everything buffered so far. The server calls this before it sends replies, so an acknowledged
   * PUBLISH is already in transit.
   */
  flush(): void {
    this.#writeMarker();
    for (const { kind, name, reported } of this.#changed) {
      this.#unsent.counts(kind, name.toString("latin1"), reported);
      if (this.#unsent.isFull) this.#parts.relay.relay(this.#unsent.take());
    }
    this.#changed = emptied(this.#changed);
    if (this.#unsent.bytes > 0) this.#parts.relay.relay(this.#unsent.take());
  }

  /** Resolves when the connected members have delivered what this one has published, also from scripts. */
  async whenDelivered(): Promise<void> {
    await Promise.all(
      [...this.#receipts].map(([id, receipts]) => {
        const confirmed = receipts.expect();
        this.#sendTo(id, "requestsReceipt", receipts.lastSerial);
        return confirmed;
      }),
    );
  }

  opened(id: NodeId): void {
    const writer = new RelayRecordWriter();
    writer.begins();
    const { topics, clock, relay } = this.#parts;
    sendAllCounts(topics, clock, writer, {
      countOf: ({ reported }) => reported,
      send: (records) => relay.relay(records, id),
    });
    if (this.#marker !== undefined) this.#sendMarker();
  }

  relayed(from: NodeId, payload: Buffer, ageMs?: number): void {
    this.#reader.begin(payload, 0, payload.length);
    try {
      readRelayRecords(this.#reader, this.#recordHandlersFor(from, ageMs));
    } catch (error) {
      if (!(error instanceof CorruptFrameError)) throw error;
      // The other member sent invalid data, so discard its subscriber counts too.
      this.silent(from);
    }
  }

  silent(from: NodeId): void {
    this.#forgetCounts(from);
    this.#parts.order.setConnected(from, false);
    this.#receipts.get(from)?.confirm();
    this.#receipts.delete(from);
  }

  /** Sends a record to one member, after everything that is buffered. */
  #sendTo(id: NodeId, record: "requestsReceipt" | "confirms", serial: number): void {
    this.flush();
    this.#unsent[record](serial);
    this.#parts.relay.relay(this.#unsent.take(), id);
  }

  #sendMarker(): void {
    this.#isMarkerDue = true;
    this.#flushSoon();
  }

  #writeMarker(): void {
    if (this.#isMarkerDue) this.#unsent.marks(this.#marker!);
    this.#isMarkerDue = false;
  }

  #forgetCounts(from: NodeId): void {
    const reported = this.#remoteCounts.get(from);
    this.#remoteCounts.delete(from);
    for (const [topic, count] of reported ?? []) this.#add(topic, -count);
  }

  #recordHandlersFor(from: NodeId, ageMs: number | undefined): RelayRecords {
    const { order, deliver, clock } = this.#parts;
    return {
      begins: () => {
        this.#forgetCounts(from);
        order.setConnected(from, true);
        if (!this.#receipts.has(from)) this.#receipts.set(from, new Receipts(this.#parts.clock));
      },
      counts: (kind, name, count) => this.#setRemoteCount(from, kind, name, count),
      marks: (marker) => order.add(from, marker),
      requestsReceipt: (serial) =>
        order.add(from, undefined, 0, () => this.#sendTo(from, "confirms", serial)),
      confirms: (serial) => this.#receipts.get(from)?.confirm(serial),
      publishes: (kind, channel, message, earlierMs) => {
        const totalMs = earlierMs === undefined ? ageMs : earlierMs + (ageMs ?? 0);
        const isHeld = order.isHolding(from);
        const publishedAtMs =
          isHeld || totalMs !== undefined ? clock.monotonicMs() - (totalMs ?? 0) : undefined;
        if (isHeld)
          order.add(from, undefined, channel.length + message.length, () =>
            deliver(kind, channel, message, publishedAtMs),
          );
        else deliver(kind, channel, message, publishedAtMs);
      },
    };
  }

  #setRemoteCount(from: NodeId, kind: TopicKind, name: string, count: number): void {
    const topic = this.#parts.topics[kind].obtain(name);
    const reported = this.#remoteCounts.get(from) ?? new Map<Topic, number>();
    this.#remoteCounts.set(from, reported);
    const before = reported.get(topic) ?? 0;
    if (count === 0) reported.delete(topic);
    else reported.set(topic, count);
    this.#add(topic, count - before);
  }

  #add(topic: Topic, delta: number): void {
    topic.elsewhere += delta;
    this.#parts.topics[topic.kind].changed(topic);
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#parts.clock.nextTurn(() => {
      this.#isFlushScheduled = false;
      this.flush();
    });
  }
}

/** The delay of a marker for another member's script. It matters only if that member has failed. */
const reportMs = 50;
