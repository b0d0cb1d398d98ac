import { type StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";

/**
 * A stream is one tree of rows, in the order of a number and of the bytes of a key. Each group and each consumer has a number of its own
 * in the stream, from 1 on, so that rows are short.
 *
 *     number       key                 value
 *     −group       name of a consumer  number of the consumer | times: consumers.ts
 *     0            name of a group     number of the group | how far it has read: groups.ts
 *     group        (none)              name of the group
 *     group        id                  a pending entry: who has it, since when, how often it was delivered: pending.ts
 *     consumer     (none)              name of the consumer
 *     consumer     id                  (none): a pending entry that this consumer has
 *     2^31 − 1     first id            a block of entries: block.ts
 *
 * The tree counts the rows before any place. So the number of consumers, and of pending entries, is a difference of two places.
 */
export const blocksPart: number = 2 ** 31 - 1;
export const groupsPart = 0;
/** The greatest number of a group or a consumer. Behind it, numbers that are free again are taken. */
export const numberMax: number = blocksPart - 1;

/** An id as the key of a row. One object takes one id after the other. */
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

/** The key of rows without one. They stand before all others with their number. */
export const noKey: Span = new Span();
