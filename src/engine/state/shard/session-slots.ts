import { slotCount } from "../../../protocol/key-slot.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/** A range of slots, which is empty if `last` is below `first`. */
export type SlotRange = readonly [first: number, last: number];

export const noSlots: SlotRange = [1, 0];
/**
 * Marks a session that a merge has copied, and that has not written to this shard's slots. If the merge is canceled,
 * it may expire here and return as a guest. The range restricts nothing, and no other one ends after the last slot.
 */
export const unusedCopy: SlotRange = [0, slotCount];

/**
 * The sessions that are valid for only some slots of this shard. If a session may have ended in one of two merged
 * shards, the replies to its writes there are lost, and a retry would be applied again.
 */
export class SessionSlots {
  readonly #tables: Tables;
  /** A cache of the rows, by session ID. */
  readonly #slots = new Map<number, SlotRange>();

  constructor(store: Tables) {
    this.#tables = store;
  }

  /** Returns the slots for which a session is valid; undefined if it is not restricted. */
  get(id: number): SlotRange | undefined {
    return this.#slots.get(id);
  }

  set(id: number, slots: SlotRange | undefined): void {
    if (slots !== undefined) {
      this.#slots.set(id, slots);
      this.#tables.set(
        tables.sessionSlots,
        key.clear().number(id),
        value.clear().number(slots[0]).number(slots[1]),
      );
    } else if (this.#slots.delete(id)) this.#tables.delete(tables.sessionSlots, key.clear().number(id));
  }

  isUnusedCopy(id: number): boolean {
    return this.#slots.get(id)?.[1] === unusedCopy[1];
  }

  markUsed(id: number): void {
    if (this.isUnusedCopy(id)) this.set(id, undefined);
  }

  reload(): void {
    const rows = new Rows(this.#tables);
    const span = new Span();
    this.#slots.clear();
    for (rows.seek(tables.sessionSlots, span); rows.isAt(tables.sessionSlots); rows.next()) {
      const id = readNumber(rows.readKey(span), 0);
      this.#slots.set(id, [readNumber(rows.readValue(span), 0), readNumber(span, 6)]);
    }
  }
}

const key = new RowKey();
const value = new RowKey();
