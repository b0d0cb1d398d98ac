import { type StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";

/**
 * A stream is one B+ tree of rows, sorted by a number and then by key. Each group and consumer has a unique
 * internal number from 1 up, which rows use instead of its name to stay short. The row types:
 *
 *     number       key             value
 *     −2^31        …               the state of XADD IDMP (idempotent-ids.ts)
 *     1 − 2^31     group           ID of the next pending entry to add to the delivery order (backfill.ts)
 *     1 − 2^31     group, time, ID (empty): a pending entry, in delivery order (delivery-order.ts)
 *     −group       consumer name   consumer number, seen and active times (consumer.ts)
 *     0            group name      group number, read position (group.ts)
 *     group        (empty)         group name
 *     group        entry ID        pending entry: owner, delivery time and count (pending.ts)
 *     consumer     (empty)         consumer name
 *     consumer     entry ID        (empty): marks a pending entry that this consumer owns
 *     2^31 − 1     first entry ID  a block of entries (block.ts)
 *
 * The tree tracks the rank of every row, so consumers and pending entries are counted by subtracting two
 * ranks.
 */
export const blocksPart: number = 2 ** 31 - 1;
export const deliveryOrderPart: number = -blocksPart;
export const idempotencyPart: number = deliveryOrderPart - 1;
export const groupsPart = 0;
/** Maximum internal number of a group or consumer. After it, freed numbers are reused. */
export const numberMax: number = blocksPart - 1;

/** A reusable row key that holds a stream ID. */
export class IdKey extends Span {
  constructor() {
    super();
    const bytes = Buffer.alloc(streamIdBytes);
    this.set(bytes, 0, bytes.length, viewOf(bytes));
  }

  of(id: StreamId): this {
    id.write(this.view, 0);
    return this;
  }
}

/** The empty row key, which sorts before all others with the same number. */
export const noKey: Span = new Span();
