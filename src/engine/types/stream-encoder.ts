import { StreamId, streamIdBytes } from "../../base/stream-id.ts";
import { type IdempotencyState, needsIdempotency, noIdempotency } from "../../rdb/idempotency.ts";
import type { Output } from "../../rdb/output.ts";
import { valueTypes } from "../../rdb/value.ts";
import { type RdbVersion, redis8Version } from "../../rdb/version.ts";
import { writeId, writeIdempotentId, writeInt64, writeProducer } from "../../rdb/write-stream.ts";
import { Span } from "../storage/trees/item.ts";
import { Consumer, never } from "../structures/streams/consumer.ts";
import { ranksInOrder, readIdInOrder, releasedAt, releasedOf } from "../structures/streams/delivery-order.ts";
import { Group, pendingOf, readFirstId } from "../structures/streams/group.ts";
import { countIds, oldestAt, producersOf, readIdempotency } from "../structures/streams/idempotent-ids.ts";
import { Pending } from "../structures/streams/pending.ts";
import { readGroups } from "../structures/streams/references.ts";
import { blocksPart, groupsPart, IdKey } from "../structures/streams/rows.ts";
import type { Stream } from "../structures/streams/stream.ts";

/** Called before a row is encoded. It may throw to enforce a limit. */
type RowListener = (kind: "node" | "group" | "pending" | "consumer" | "iid", bytes: number) => void;

/** Encodes a stored stream in RDB format: that of Redis 7.0, or of Redis 8.8 for the state of XNACK or XADD IDMP. */
export class StreamEncoder {
  readonly type: number;
  readonly version: RdbVersion;
  readonly #stream: Stream;
  readonly #wallAheadMs: number;
  readonly #onRow: RowListener;
  readonly #idempotency: IdempotencyState;
  /** The lowest entry ID whose idempotent ID has not expired. */
  readonly #oldest: StreamId;

  constructor(stream: Stream, wallAheadMs: number, onRow: RowListener = () => {}) {
    const hasReleased =
      stream.metadata.hasDeliveryOrder &&
      readGroups(stream).some(({ number }) => releasedOf(stream, number) > 0);
    const idempotency = readIdempotency(stream);
    this.#idempotency = idempotency ?? noIdempotency;
    this.#oldest = oldestAt(this.#idempotency, stream.keyspace.context.now + wallAheadMs);
    const isRecent =
      hasReleased ||
      (idempotency !== undefined && needsIdempotency(idempotency, countIds(stream, this.#oldest).ids));
    this.type = isRecent ? valueTypes.stream5 : valueTypes.stream2;
    this.version = isRecent ? redis8Version : 10;
    this.#stream = stream;
    this.#wallAheadMs = wallAheadMs;
    this.#onRow = onRow;
  }

  /** Writes everything after the type code. Yields after each row. */
  *write(out: Output): Iterable<void> {
    const stream = this.#stream;
    const { metadata, tree } = stream;
    const { leaf } = tree;
    out.length(tree.count - stream.rowsBefore(blocksPart));
    for (let hasBlock = stream.firstBlock(); hasBlock; leaf.forward(), hasBlock = stream.isAt(blocksPart)) {
      leaf.readKey(leaf.at, key);
      leaf.readValue(leaf.at, value);
      this.#onRow("node", value.length);
      out.text(key.bytes, key.from, key.to);
      out.text(value.bytes, value.from, value.to);
      yield;
    }
    out.length(metadata.length);
    writeId(out, metadata.lastId);
    writeId(out, readFirstId(stream, new StreamId()));
    writeId(out, metadata.deletedId);
    writeInt64(out, metadata.added);
    yield* this.#writeNamed(out, "group", groupsPart, (name) => this.#writeGroup(out, name));
    if (this.type === valueTypes.stream5) yield* this.#writeIdempotency(out);
  }

  *#writeIdempotency(out: Output): Iterable<void> {
    const { seconds, idsMax, added, duplicates } = this.#idempotency;
    const { producers } = countIds(this.#stream, this.#oldest);
    for (const number of [seconds, idsMax, producers]) out.length(number);
    for (const { producer, count, at } of producersOf(this.#stream, this.#oldest)) {
      this.#onRow("iid", producer.length);
      writeProducer(out, producer, count);
      for (let i = 0; i < count; i++) {
        const id = at(i);
        this.#onRow("iid", producer.length + id.iid.length);
        writeIdempotentId(out, id);
        yield;
      }
    }
    for (const counter of [added, duplicates]) writeInt64(out, counter);
  }

  /** Writes the number of groups or consumers in a section of the tree, and then each with its name. */
  *#writeNamed(
    out: Output,
    kind: "group" | "consumer",
    part: number,
    writeRest: (name: Span) => Iterable<void>,
  ): Iterable<void> {
    const { tree } = this.#stream;
    const [first, end] = [this.#stream.rowsBefore(part), this.#stream.rowsBefore(part + 1)];
    const name = new Span();
    out.length(end - first);
    for (let rank = first; rank < end; rank++) {
      tree.seekRank(rank);
      tree.leaf.readKey(tree.leaf.at, name);
      this.#onRow(kind, name.length);
      out.text(name.bytes, name.from, name.to);
      yield* writeRest(name);
      yield;
    }
  }

  *#writeGroup(out: Output, name: Span): Iterable<void> {
    group.find(this.#stream, name);
    const { number } = group;
    writeId(out, group.lastId);
    writeInt64(out, group.entriesRead);
    for (const _ of this.#writePendingIds(out, number)) {
      pending.read(this.#stream);
      this.#onRow("pending", streamIdBytes);
      out.int64(pending.isReleased ? 0 : pending.deliveredAt + this.#wallAheadMs);
      writeInt64(out, pending.deliveries);
      yield;
    }
    yield* this.#writeNamed(out, "consumer", -number, (each) => this.#writeConsumer(out, number, each));
    if (this.type === valueTypes.stream5) yield* this.#writeReleased(out, number);
  }

  *#writeConsumer(out: Output, groupNumber: number, name: Span): Iterable<void> {
    consumer.find(this.#stream, groupNumber, name);
    out.int64(consumer.seenAt + this.#wallAheadMs);
    if (this.type === valueTypes.stream5)
      out.int64(consumer.activeAt === never ? -1 : consumer.activeAt + this.#wallAheadMs);
    yield* this.#writePendingIds(out, consumer.number);
  }

  /** Writes the pending IDs of a group or consumer. Yields after each, with the cursor on its row. */
  *#writePendingIds(out: Output, owner: number): Iterable<void> {
    const stream = this.#stream;
    const { leaf } = stream.tree;
    out.length(pendingOf(stream, owner));
    stream.seek(owner);
    for (leaf.forward(); stream.isAt(owner); leaf.forward()) {
      leaf.readKey(leaf.at, key);
      out.raw(key.bytes, key.from, key.to);
      yield;
    }
  }

  /** Writes the IDs of a group's entries that XNACK has released, in the order of their release. */
  *#writeReleased(out: Output, groupNumber: number): Iterable<void> {
    const [first, end] = ranksInOrder(this.#stream, groupNumber, releasedAt);
    const [id, idKey] = [new StreamId(), new IdKey()];
    out.length(end - first);
    for (let rank = first; rank < end; rank++) {
      out.raw(idKey.of(readIdInOrder(this.#stream, rank, id)).bytes, 0, streamIdBytes);
      yield;
    }
  }
}

// All encoders share these objects, so their contents do not survive a yield.
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const key = new Span();
const value = new Span();
