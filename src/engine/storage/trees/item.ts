import { type Scratch, trackIfShared } from "../../../base/memory/scratch.ts";
import { compareRanges, copyBytes, viewOf } from "../../../base/words.ts";

/** A range of bytes in a borrowed buffer: an argument of a request, or an element in the engine's memory. */
export class Span implements Scratch {
  bytes: Buffer = noBytes;
  view: DataView = noView;
  from = 0;
  to = 0;

  constructor() {
    trackIfShared(this);
  }

  releaseAbove(bytesMax: number): void {
    if (this.bytes.length <= bytesMax) return;
    this.bytes = noBytes;
    this.view = noView;
  }

  get length(): number {
    return this.to - this.from;
  }

  set(bytes: Buffer, from: number, to: number, view: DataView = viewOf(bytes)): this {
    this.bytes = bytes;
    this.view = view;
    this.from = from;
    this.to = to;
    return this;
  }

  /** Points this span at the same bytes as another one. */
  assign({ bytes, from, to, view }: Span): this {
    return this.set(bytes, from, to, view);
  }

  /** Returns a copy of the bytes, which stays valid after the underlying memory changes. */
  copy(): Buffer {
    const copy = Buffer.allocUnsafe(this.length);
    copyBytes(this.bytes, this.from, this.to, copy, 0);
    return copy;
  }

  /** Whether this span begins with the first `length` bytes of another one. */
  beginsWith({ view, from }: Span, length: number): boolean {
    if (this.length < length) return false;
    return compareRanges(this.view, this.from, this.from + length, view, from, from + length) === 0;
  }
}

/** The layout and sort order of the items in a `Pack`, a contiguous sequence of elements. */
export interface Shape {
  /**
   * The size of the numeric prefix before the key, by which items are ordered: 0 (none), 4 (a hash) or 8 (a
   * score).
   */
  readonly prefixBytes: 0 | 4 | 8;
  /** Whether a value follows the key. */
  readonly isValued: boolean;
  /**
   * Set if new items are mostly appended after all others with the same prefix. A full leaf then gets a new
   * sibling instead of being split in half.
   */
  readonly growsAtEnds?: true;
}

/** An element to insert or to search for. The object is mutable so that it can be reused. */
export class Item {
  /** The sort prefix: a hash in `high`, or the two halves of a score (scores.ts). */
  high = 0;
  low = 0;
  readonly key: Span = new Span();
  readonly value: Span = new Span();
  /** The expiry time of a hash field, encoded as described in ../keys/deadline.ts; 0 for none. */
  deadline = 0;
}

const noBytes: Buffer = Buffer.alloc(0);
const noView: DataView = new DataView(noBytes.buffer, 0, 0);
