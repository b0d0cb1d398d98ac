import { allocateBuffer } from "../../base/memory/allocations.ts";
import { copyRange, viewOf } from "../../base/words.ts";
import type { Span } from "../storage/trees/item.ts";

/** A first-in, first-out queue of keys in one buffer. Each is preceded by its length in two bytes. */
export class KeyQueue {
  count = 0;
  #bytes: Buffer = noBytes;
  #view: DataView = viewOf(noBytes);
  #head = 0;
  #tail = 0;

  get residentBytes(): number {
    return this.#bytes.length;
  }

  get usedBytes(): number {
    return this.#tail - this.#head;
  }

  push({ bytes, view, from, to }: Span): void {
    const size = 2 + to - from;
    if (this.#tail + size > this.#bytes.length) this.#reallocate(2 * (this.#tail - this.#head + size));
    this.#view.setUint16(this.#tail, to - from);
    copyRange(bytes, view, from, to, this.#bytes, this.#view, this.#tail + 2);
    this.#tail += size;
    this.count++;
  }

  /** Removes the first key, and points a span at it. The span is valid until the next `push`. */
  shift(into: Span): Span {
    const from = this.#head + 2;
    this.#head = from + this.#view.getUint16(this.#head);
    into.set(this.#bytes, from, this.#head, this.#view);
    if (--this.count > 0) return into;
    this.#head = this.#tail = 0;
    if (this.#bytes.length > retainedBytesMax) this.#reallocate(0);
    return into;
  }

  #reallocate(capacity: number): void {
    const bytes = allocateBuffer(capacity);
    this.#tail = this.#bytes.copy(bytes, 0, this.#head, this.#tail);
    this.#head = 0;
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
  }
}

const noBytes = Buffer.alloc(0);
/** An empty queue keeps only a small buffer, because there may be thousands of indexes. */
const retainedBytesMax = 1_024;
