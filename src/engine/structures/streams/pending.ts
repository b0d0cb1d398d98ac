import { type Int64, joinInt64 } from "../../../base/int64.ts";
import type { StreamId } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * An entry of a pending entries list (PEL): delivered but not yet acknowledged. It has one row under its
 * group and one under its consumer. The layout of the group row's value:
 *
 *     0  u32  internal number of the consumer (rows.ts)
 *     4  f64  cluster time of the last delivery
 *    12  u32  delivery count; an i64 if it does not fit
 */
export class Pending {
  consumer = 0;
  deliveredAt = 0;
  deliveries: Int64 = 0;

  /** Loads the pending entry `id` of the group numbered `group`. Returns false if there is none. */
  find(stream: Stream, group: number, id: StreamId): boolean {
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
  }

  /**
   * Writes the pending entry that `find` was just called for. `before` is the number of its previous
   * consumer, or 0 if it is new.
   */
  write(stream: Stream, before: number): void {
    const { consumer, deliveries } = this;
    view.setUint32(0, consumer, true);
    view.setFloat64(4, this.deliveredAt, true);
    const isShort = deliveries >= 0 && deliveries < 2 ** 32;
    if (isShort) view.setUint32(12, Number(deliveries), true);
    else view.setBigInt64(12, BigInt(deliveries), true);
    stream.write(before !== 0, written.set(bytes, 0, isShort ? shortBytes : bytes.length, view));
    if (before === consumer) return;
    if (before !== 0 && stream.seek(before, key)) stream.tree.remove();
    stream.write(stream.seek(consumer, key), nothing);
  }

  /** Removes the pending entry that `find` has just found. */
  remove(stream: Stream): void {
    stream.tree.remove();
    if (stream.seek(this.consumer, key)) stream.tree.remove();
  }
}

const shortBytes = 16;
const key: IdKey = new IdKey();
const row: Span = new Span();
const nothing: Span = new Span();
const bytes: Buffer = Buffer.alloc(20);
const view: DataView = viewOf(bytes);
const written: Span = new Span();
