import type { Int64 } from "../base/int64.ts";
import { StreamId, streamIdBytes } from "../base/stream-id.ts";
import { viewOf } from "../base/words.ts";
import { type Idempotency, type IdempotentId, needsIdempotency, noIdempotency } from "./idempotency.ts";
import { Output } from "./output.ts";
import { nodeBytesMax, nodeEntriesMax, writeEntries } from "./packed/stream-node.ts";
import { ListpackWriter } from "./packed/write-listpack.ts";
import type { GroupValue, PendingValue, StreamEntry, StreamSink, StreamState } from "./value.ts";
import { valueTypes } from "./value.ts";

/**
 * Encodes a stream, starting at its first node. The type and node count precede that data but are only known
 * at the end, so `ValueWriter.stream` writes them.
 */
export class StreamWriter implements StreamSink {
  readonly out: Output = new Output();
  /** The type code of the encoding. It is final after `end`. */
  type: number;
  nodes = 0;
  readonly #pack = new ListpackWriter();
  /** The entries buffered for the next node. */
  #entries: StreamEntry[] = [];
  #bytes = 0;
  #length = 0;
  #firstId: StreamId | undefined;

  /**
   * `hasActiveTimes` includes each consumer's last delivery time, which only Redis 7.2 and later can read.
   */
  constructor(hasActiveTimes: boolean) {
    this.type = hasActiveTimes ? valueTypes.stream3 : valueTypes.stream2;
  }

  entry(entry: StreamEntry): void {
    const bytes = entry.texts.reduce((sum, { length }) => sum + length + 2, 0);
    if (this.#entries.length === nodeEntriesMax || this.#bytes + bytes >= nodeBytesMax) this.#writeNode();
    this.#entries.push(entry);
    this.#bytes += bytes;
    this.#length++;
    this.#firstId ??= entry.id;
  }

  end({ lastId, deletedId, added, groups, idempotency = noIdempotency }: StreamState): void {
    const { out } = this;
    // Only Redis 8.8 and later can read this encoding, so it is used only if the stream needs it.
    const hasReleased = groups.some(({ released }) => released.length > 0);
    if (hasReleased || needsIdempotency(idempotency, idempotency.ids.length)) this.type = valueTypes.stream5;
    this.#writeNode();
    out.length(this.#length);
    for (const id of [lastId, this.#firstId ?? new StreamId(), deletedId]) writeId(out, id);
    writeInt64(out, added);
    out.length(groups.length);
    for (const group of groups) this.#writeGroup(group);
    if (this.type === valueTypes.stream5) writeIdempotency(out, idempotency);
  }

  #writeNode(): void {
    const [first] = this.#entries;
    if (first === undefined) return;
    const pack = this.#pack;
    writeEntries(pack, this.#entries);
    this.out.text(bytesOf(first.id), 0, streamIdBytes);
    this.out.text(pack.out.bytes, 0, pack.out.end);
    this.nodes++;
    this.#entries = [];
    this.#bytes = 0;
  }

  #writeGroup({ name, lastId, read, consumers, released }: GroupValue): void {
    const { out } = this;
    out.text(name, 0, name.length);
    writeId(out, lastId);
    writeInt64(out, read);
    const all = consumers
      .flatMap(({ pending }) => pending)
      .concat(released)
      .sort((a, b) => a.id.compare(b.id));
    out.length(all.length);
    for (const { id, deliveredAt, deliveries } of all) {
      out.raw(bytesOf(id), 0, streamIdBytes);
      out.int64(deliveredAt);
      writeInt64(out, deliveries);
    }
    out.length(consumers.length);
    for (const consumer of consumers) {
      out.text(consumer.name, 0, consumer.name.length);
      out.int64(consumer.seenAt);
      if (this.type >= valueTypes.stream3) out.int64(consumer.activeAt);
      this.#writeIds(consumer.pending);
    }
    if (this.type === valueTypes.stream5) this.#writeIds(released);
  }

  #writeIds(entries: readonly PendingValue[]): void {
    this.out.length(entries.length);
    for (const { id } of entries) this.out.raw(bytesOf(id), 0, streamIdBytes);
  }
}

/** Writes the state of XADD IDMP: two settings, the IDs of each producer, and two counters. */
function writeIdempotency(out: Output, { seconds, idsMax, added, duplicates, ids }: Idempotency): void {
  const producers: IdempotentId[][] = [];
  for (const id of ids)
    if (producers.at(-1)?.[0]?.producer.equals(id.producer)) producers.at(-1)!.push(id);
    else producers.push([id]);
  for (const number of [seconds, idsMax, producers.length]) out.length(number);
  for (const own of producers) {
    writeProducer(out, own[0]!.producer, own.length);
    for (const id of own) writeIdempotentId(out, id);
  }
  for (const counter of [added, duplicates]) writeInt64(out, counter);
}

/** Writes the name of a producer, and the number of its idempotent IDs that follow. */
export function writeProducer(out: Output, producer: Buffer, ids: number): void {
  out.text(producer, 0, producer.length);
  out.length(ids);
}

export function writeIdempotentId(out: Output, { iid, entryId }: IdempotentId): void {
  out.text(iid, 0, iid.length);
  writeId(out, entryId);
}

/** Encodes a stream ID into a shared buffer, which is valid until the next call. */
function bytesOf(id: StreamId): Buffer {
  id.write(viewOf(idBytes), 0);
  return idBytes;
}

const idBytes = Buffer.alloc(streamIdBytes);

/** Writes a 64-bit integer in the RDB length encoding. */
export function writeInt64(out: Output, value: Int64): void {
  if (value >= 0 && value < 2 ** 32) {
    out.length(Number(value));
    return;
  }
  const bytes = Buffer.alloc(9, 0x81);
  viewOf(bytes).setBigInt64(1, BigInt(value));
  out.raw(bytes, 0, bytes.length);
}

export function writeId(out: Output, { msHigh, msLow, high, low }: StreamId): void {
  writeInt64(out, (BigInt(msHigh) << 32n) | BigInt(msLow >>> 0));
  writeInt64(out, (BigInt(high) << 32n) | BigInt(low >>> 0));
}
