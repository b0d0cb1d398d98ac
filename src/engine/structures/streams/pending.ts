import { type Int64, joinInt64 } from "../../../base/int64.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { addToOrder, backfilled, releasedAt, removeFromOrder } from "./delivery-order.ts";
import { IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * An entry of a pending entries list (PEL): delivered but not yet acknowledged. It has one row under its
 * group and one under its consumer. The layout of the group row's value:
 *
 *     0  u32  internal number of the consumer (rows.ts), or `nobody`
 *     4  f64  cluster time of the last delivery
 *    12  u32  delivery count; an i64 if it does not fit, or if the next field is present
 *    20  f64  sequence number in the delivery order, if written since that began (delivery-order.ts)
 */
export class Pending {
  consumer = 0;
  deliveredAt = 0;
  deliveries: Int64 = 0;
  #group = 0;
  /** The entry's stored position in the delivery order. The sequence number is -1 for a new entry. */
  #orderedAt = 0;
  #sequence = -1;

  /** Whether XNACK has released the entry, so that no consumer owns it. */
  get isReleased(): boolean {
    return this.consumer === nobody;
  }

  /**
   * Whether the entry was last written before its stream had a delivery order, the index of pending entries
   * by delivery time (delivery-order.ts).
   */
  get needsBackfill(): boolean {
    return this.#sequence === backfilled;
  }

  /** Takes the entry from its consumer. The stream must have a delivery order. Call `write` afterwards. */
  release(): void {
    this.consumer = nobody;
    this.deliveredAt = releasedAt;
  }

  /** Loads the pending entry `id` of the group numbered `group`. Returns false if there is none. */
  find(stream: Stream, group: number, id: StreamId): boolean {
    this.#group = group;
    this.#sequence = -1;
    if (!stream.seek(group, key.of(id))) return false;
    this.read(stream);
    return true;
  }

  /** Loads the pending entry from the group's row at the stream's cursor. */
  read({ tree }: Stream): void {
    const { leaf } = tree;
    leaf.readValue(leaf.at, row);
    const { view, from } = row;
    this.consumer = view.getUint32(from, true);
    this.deliveredAt = view.getFloat64(from + 4, true);
    const low = view.getUint32(from + 12, true);
    this.deliveries = row.length === shortBytes ? low : joinInt64(view.getInt32(from + 16, true), low);
    this.#orderedAt = this.deliveredAt;
    this.#sequence = row.length === orderedBytes ? view.getFloat64(from + longBytes, true) : backfilled;
  }

  /**
   * Writes the pending entry that `find` was just called for. `before` is the number of its previous
   * consumer, or 0 if it is new.
   */
  write(stream: Stream, before: number): void {
    const { consumer, deliveries } = this;
    view.setUint32(0, consumer, true);
    view.setFloat64(4, this.deliveredAt, true);
    const { hasDeliveryOrder } = stream.metadata;
    if (hasDeliveryOrder) view.setFloat64(longBytes, this.#reorder(stream), true);
    const isShort = !hasDeliveryOrder && deliveries >= 0 && deliveries < 2 ** 32;
    if (isShort) view.setUint32(12, Number(deliveries), true);
    else view.setBigInt64(12, BigInt(deliveries), true);
    const length = isShort ? shortBytes : hasDeliveryOrder ? orderedBytes : longBytes;
    stream.write(before !== 0, written.set(bytes, 0, length, view));
    if (before === consumer) return;
    if (before !== 0 && before !== nobody && stream.seek(before, key)) stream.tree.remove();
    if (consumer !== nobody) stream.write(stream.seek(consumer, key), nothing);
  }

  /** Moves the entry to its new position in the delivery order, and returns its sequence number. */
  #reorder(stream: Stream): number {
    if (this.#sequence >= 0) this.#removeFromOrder(stream);
    const sequence = addToOrder(stream, this.#group, this.deliveredAt, entryId.read(key.view, 0));
    stream.seek(this.#group, key);
    return sequence;
  }

  /** Removes the pending entry that `find` has just found. */
  remove(stream: Stream): void {
    stream.tree.remove();
    if (!this.isReleased && stream.seek(this.consumer, key)) stream.tree.remove();
    if (stream.metadata.hasDeliveryOrder) this.#removeFromOrder(stream);
  }

  #removeFromOrder(stream: Stream): void {
    removeFromOrder(stream, this.#group, this.#orderedAt, this.#sequence, entryId.read(key.view, 0));
  }
}

/** The consumer number of a released entry. */
const nobody: number = 2 ** 32 - 1;
const shortBytes = 16;
const longBytes = 20;
const orderedBytes = 28;
const entryId: StreamId = new StreamId();
const key: IdKey = new IdKey();
const row: Span = new Span();
const nothing: Span = new Span();
const bytes: Buffer = Buffer.alloc(orderedBytes);
const view: DataView = viewOf(bytes);
const written: Span = new Span();
