import type { Span } from "../../storage/trees/item.ts";
import { GatheredMembers } from "./gathered-members.ts";

/** A temporary list of members with a hash table that detects duplicates. */
export class MemberTable extends GatheredMembers {
  /** An open-addressing hash table. Each slot holds a member's index plus 1, or 0 if it is free. */
  #slots = new Int32Array(0);

  override clear(): void {
    super.clear();
    if (this.#slots.length > retainedSlotsMax) this.#slots = new Int32Array(0);
    else this.#slots.fill(0);
  }

  /**
   * Adds a member unless it is present, and returns its index. It only finds members that were added by this
   * method.
   */
  addNew(member: Span, hash: number): number {
    if (this.count * 2 >= this.#slots.length) this.#growTable();
    const slot = this.#slotOf(member, hash);
    if (this.#slots[slot] === 0) {
      this.add(member, hash);
      this.#slots[slot] = this.count;
    }
    return this.#slots[slot]! - 1;
  }

  /** Returns the slot that holds a member, or the free slot where it would be inserted. */
  #slotOf(member: Span, hash: number): number {
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (;;) {
      const number = this.#slots[slot]!;
      if (number === 0 || (this.hashes[number - 1] === hash && this.is(number - 1, member))) return slot;
      slot = (slot + 1) & mask;
    }
  }

  #growTable(): void {
    this.#slots = new Int32Array(Math.max(64, this.#slots.length * 2));
    const mask = this.#slots.length - 1;
    for (let index = 0; index < this.count; index++) {
      let slot = this.hashes[index]! & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = index + 1;
    }
  }
}

/** Maximum number of slots in a hash table that `clear` retains for reuse by the next command. */
const retainedSlotsMax = 16_384;
