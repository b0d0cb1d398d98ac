import { type StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";

/**
 * A stream is one tree of rows, in the order of a number and of the bytes of a key. Each group and each consumer has a number of its own
 * in the stream, from 1 on, so that rows are short.
 *
 *     number       key                 value
 *     −group       name of a consumer  number of the consumer | times: consumer.ts
 *     0            name of a group     number of the group | how far it has read: group.ts
 *     group        (none)              name of the group
 *     group        id                  a pending entry: who has it, since when, how often it was delivered: pending.ts
 *     consumer     (none)              name of the consumer
 *     consumer     id                  (none): a pending entry that this consumer has
 *     2^31 − 1     first id            a block of entries: block.ts
 *
 * The tree knows the rank of every row, so the number of consumers or of pending entries is a difference of two ranks.
 */
export const blocksPart: number = 2 ** 31 - 1;
export const groupsPart = 0;
/** The greatest number of a group or consumer. After it, freed numbers are reused. */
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
