import { addInt64, type Int64, joinInt64 } from "../../../base/int64.ts";
import { StreamId } from "../../../base/stream-id.ts";

/**
 * The metadata of a stream, stored in the value of its record (storage/trees/head.ts). Its layout:
 *
 *     0  f64  number of entries; the sign bit is `mayHaveUndelivered`
 *     8  …    last generated ID, 16 bytes
 *    24  …    greatest ID that XDEL has deleted, 16 bytes
 *    40  i64  number of entries ever added
 *    48  u32  last internal number assigned to a group or consumer (rows.ts); the top bit is `hasDeliveryOrder`
 */
export class StreamMetadata {
  length = 0;
  readonly lastId: StreamId = new StreamId();
  readonly deletedId: StreamId = new StreamId();
  added: Int64 = 0;
  lastNumber = 0;
  /** Whether pending entries are indexed by delivery time when they are written (delivery-order.ts). */
  hasDeliveryOrder = false;
  /** Whether a group has ever had undelivered entries (commands/stream/undelivered.ts). It saves other streams a lookup. */
  mayHaveUndelivered = false;

  clear(): void {
    this.length = 0;
    this.lastId.fill(0);
    this.deletedId.fill(0);
    this.added = 0;
    this.lastNumber = 0;
    this.hasDeliveryOrder = false;
    this.mayHaveUndelivered = false;
  }

  /** Counts an added entry. As in Redis, the count wraps around after 2^63 − 1. */
  countAdded(): void {
    this.added = addInt64(this.added, 1) ?? -(2n ** 63n);
  }

  read(view: DataView, at: number): void {
    this.length = Math.abs(view.getFloat64(at, true));
    this.mayHaveUndelivered = view.getInt8(at + 7) < 0;
    this.lastId.read(view, at + 8);
    this.deletedId.read(view, at + 24);
    this.added = joinInt64(view.getInt32(at + 44, true), view.getUint32(at + 40, true));
    const numberAndFlag = view.getInt32(at + 48, true);
    this.lastNumber = numberAndFlag & ~topBit;
    this.hasDeliveryOrder = numberAndFlag < 0;
  }

  write(view: DataView, at: number): void {
    const { added } = this;
    view.setFloat64(at, this.mayHaveUndelivered ? -this.length : this.length, true);
    this.lastId.write(view, at + 8);
    this.deletedId.write(view, at + 24);
    if (typeof added === "number") {
      view.setUint32(at + 40, added, true);
      view.setInt32(at + 44, Math.floor(added / 2 ** 32), true);
    } else view.setBigInt64(at + 40, added, true);
    view.setInt32(at + 48, this.hasDeliveryOrder ? this.lastNumber | topBit : this.lastNumber, true);
  }
}

const topBit: number = 1 << 31;
