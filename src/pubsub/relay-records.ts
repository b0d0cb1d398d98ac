import { limits } from "../base/limits.ts";
import { topicKinds } from "../engine/state/scripts/subscriber-counts.ts";
import { CorruptFrameError, type FieldReader, FieldWriter } from "../peers/fields.ts";
import type { TopicKind } from "./contract.ts";

/** The position of a script's message: its log entry, and its number among the messages of that entry. */
export interface Marker {
  readonly index: number;
  readonly ordinal: number;
  /** Whether the member that created the marker has submitted the script. */
  readonly isOwn: boolean;
}

/** The Pub/Sub records that members exchange, with one method per record type. */
export interface RelayRecords {
  /** Resets the sender's subscriber counts. A complete set of new counts follows. */
  begins(): void;
  /** Reports how many of the sender's clients are subscribed to a topic. `name` is latin1 text. */
  counts(kind: TopicKind, name: string, count: number): void;
  /**
   * Carries a published message. `ageMs` is how long a member of another shard has buffered it. Only a sharded
   * cluster uses it.
   */
  publishes(kind: "channel" | "shard", channel: Buffer, message: Buffer, ageMs?: number): void;
  /** Reports that the sender has applied a script's message at this point. */
  marks(marker: Marker): void;
  /** Asks for `confirms` once the sender's earlier messages are delivered. */
  requestsReceipt(serial: number): void;
  confirms(serial: number): void;
}

const begin = 0;
const count = 1;
const publish = 2;
const publishDelayed = 4;
const mark = 5;
const receiptRequest = 6;
const receipt = 7;
/** A batch is sent at this size, so that a peer message can always fit one more maximum-size Pub/Sub message. */
const batchBytesMax = 1_048_576;

/** Serializes Pub/Sub records. */
export class RelayRecordWriter implements RelayRecords {
  readonly #fields = new FieldWriter();

  constructor() {
    this.#fields.begin(0);
  }

  get bytes(): number {
    return this.#fields.length;
  }

  /** Whether the records should be sent before another is added. */
  get isFull(): boolean {
    return this.bytes >= batchBytesMax;
  }

  begins(): void {
    this.#fields.u8(begin);
  }

  counts(kind: TopicKind, name: string, subscribers: number): void {
    this.#fields.u8(count);
    this.#fields.u8(topicKinds.indexOf(kind));
    this.#fields.text(Buffer.from(name, "latin1"));
    this.#fields.u32(subscribers);
  }

  publishes(kind: "channel" | "shard", channel: Buffer, message: Buffer, ageMs?: number): void {
    this.#fields.u8(ageMs === undefined ? publish : publishDelayed);
    this.#fields.u8(topicKinds.indexOf(kind));
    this.#fields.text(channel);
    this.#fields.text(message);
    if (ageMs !== undefined) this.#fields.u32(ageMs);
  }

  marks({ index, ordinal, isOwn }: Marker): void {
    this.#fields.u8(mark);
    this.#fields.u48(index);
    this.#fields.u32(ordinal);
    this.#fields.u8(Number(isOwn));
  }

  requestsReceipt(serial: number): void {
    this.#fields.u8(receiptRequest);
    this.#fields.u48(serial);
  }

  confirms(serial: number): void {
    this.#fields.u8(receipt);
    this.#fields.u48(serial);
  }

  /** Returns the serialized records and resets the writer. */
  take(): Buffer {
    const [bytes] = this.#fields.parts();
    this.#fields.begin(0);
    return bytes!;
  }
}

/**
 * Parses the records from another member, and calls the matching method of `to` for each. Throws
 * CorruptFrameError if they are invalid.
 */
export function readRelayRecords(fields: FieldReader, to: RelayRecords): void {
  while (fields.left > 0) {
    const recordType = fields.u8();
    if (recordType === begin) {
      to.begins();
      continue;
    }
    if (recordType === mark) {
      to.marks({ index: fields.u48(), ordinal: fields.u32(), isOwn: fields.u8() === 1 });
      continue;
    }
    if (recordType === receiptRequest || recordType === receipt) {
      to[recordType === receipt ? "confirms" : "requestsReceipt"](fields.u48());
      continue;
    }
    const kind = topicKinds[fields.u8()];
    if (kind === undefined || (recordType > publish && recordType !== publishDelayed))
      throw new CorruptFrameError(`an unknown word ${recordType}`);
    const name = fields.text(limits.elementBytesMax);
    if (recordType === count) to.counts(kind, name.toString("latin1"), fields.u32());
    else {
      const message = fields.text(limits.elementBytesMax);
      const ageMs = recordType === publishDelayed ? fields.u32() : undefined;
      to.publishes(kind === "shard" ? "shard" : "channel", name, message, ageMs);
    }
  }
}
