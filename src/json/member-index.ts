import type { Meter } from "../base/meter.ts";
import { stepsPerAllocation, stepsPerNameByte, stepsPerValue } from "./costs.ts";
import { countOf, endOf, payloadOf } from "./node.ts";

/**
 * A temporary hash table of an object's members, which keeps operations on two objects linear. Its hash function is
 * fixed, so that all members of a cluster count the same probes. Names that were chosen to collide reach the work limit.
 */
export class MemberIndex {
  readonly #meter: Meter;
  #bytes!: Buffer;
  /** The offsets of names, or 0 for an empty slot. */
  #slots: Int32Array = noSlots;
  #shift = 0;

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  /** Indexes the object at `at`. Returns false if it repeats a name; `find` then returns the last value. */
  open(bytes: Buffer, at: number): boolean {
    this.#bytes = bytes;
    this.#shift = Math.clz32(2 * countOf(bytes, at, this.#meter) + 1);
    const size = 1 << (32 - this.#shift);
    if (size <= this.#slots.length) for (let i = 0; i < size; i++) this.#slots[i] = 0;
    else {
      this.#meter.spend(stepsPerAllocation + size);
      this.#slots = new Int32Array(Math.max(size, 16));
    }
    let isUnique = true;
    for (let name = payloadOf(bytes, at), end = endOf(bytes, at); name < end;) {
      const slot = this.#slotOf(bytes, name);
      if (this.#slots[slot] !== 0) isUnique = false;
      this.#slots[slot] = name;
      name = endOf(bytes, endOf(bytes, name));
    }
    return isUnique;
  }

  /** Returns the value of the member whose name equals the string node at `name`, or -1. */
  find(bytes: Buffer, name: number): number {
    const found = this.#slots[this.#slotOf(bytes, name)]!;
    return found === 0 ? -1 : endOf(this.#bytes, found);
  }

  /** Returns the slot that holds a name, or the empty one that would. */
  #slotOf(bytes: Buffer, name: number): number {
    const size = endOf(bytes, name) - name;
    let hash = 0;
    for (let i = 0; i < size; i++)
      hash = Math.imul(((hash << 5) | (hash >>> 27)) ^ bytes[name + i]!, 0x9e3779b1);
    let steps = size * stepsPerNameByte;
    for (let slot = hash >>> this.#shift; ; slot = (slot + 1) & (-1 >>> this.#shift)) {
      const other = this.#slots[slot]!;
      let same = 0;
      if (other !== 0) while (same < size && this.#bytes[other + same] === bytes[name + same]) same++;
      steps += stepsPerValue + same * stepsPerNameByte;
      if (other !== 0 && same < size) continue;
      this.#meter.spend(steps);
      return slot;
    }
  }
}

const noSlots = new Int32Array(0);
