import { isBuiltInError } from "../../../base/errors.ts";
import { type Scratch, trackIfShared } from "../../../base/memory/scratch.ts";
import { comparedBytesMax, compareRanges, copyRange } from "../../../base/words.ts";
import { type Item, type Shape, Span } from "./item.ts";
import { compareScores } from "./scores.ts";

/**
 * Elements stored contiguously, like a Redis listpack: either a whole small collection, or one node of a
 * large collection's tree. An element has one byte of overhead and no JavaScript object. The encoding, where
 * a "text" is a length-prefixed byte string:
 *
 *     item       prefix | text: key | text: value        the `Shape` says which are present
 *     prefix     hash i32, or the two halves of a score i32 i32
 *     text       length u8 (below 253) | bytes
 *                254 | length u16 | bytes
 *                255 | length u32 | bytes
 *                253 | deadline f64 | text              the value of a hash field with a TTL
 *
 * A pack is scanned from the front. It holds a few kilobytes at most, so a search takes tens of nanoseconds
 * and benefits from CPU prefetching.
 */
export class Pack implements Scratch {
  bytes: Buffer = noBytes;
  view: DataView = noView;
  /** The byte offsets at which the items start and end (exclusive). */
  first = 0;
  end = 0;
  count = 0;
  /**
   * The cursor: the byte offset and the index of the item that was found, or of the position where it
   * belongs.
   */
  at = 0;
  slot = 0;
  prefixBytes = 0;
  isValued = false;

  /** Cached item offsets for backward steps. `offsets[slot]` is known for slots below `#indexed`. */
  #offsets: Int32Array = noOffsets;
  #indexed = 0;

  constructor() {
    trackIfShared(this);
  }

  releaseAbove(bytesMax: number): void {
    if (this.bytes.length <= bytesMax) return;
    this.bytes = noBytes;
    this.view = noView;
  }

  open(bytes: Buffer, view: DataView, first: number, end: number, count: number, shape: Shape): void {
    this.bytes = bytes;
    this.view = view;
    this.first = first;
    this.end = end;
    this.count = count;
    this.at = first;
    this.slot = 0;
    this.prefixBytes = shape.prefixBytes;
    this.isValued = shape.isValued;
    this.#indexed = 0;
  }

  /** Points the pack at an identical copy of its bytes. */
  moveTo(bytes: Buffer, view: DataView, first: number): void {
    const by = first - this.first;
    this.bytes = bytes;
    this.view = view;
    this.first = first;
    this.end += by;
    this.at += by;
    this.#indexed = 0;
  }

  /** The offset after the item at `at`. */
  after(at: number): number {
    const next = this.afterKey(at);
    return this.isValued ? this.#afterText(next) : next;
  }

  /** Counts the items in untrusted bytes. Returns false if the bytes do not end with the last item. */
  countItems(): boolean {
    let { first: at } = this;
    try {
      for (this.count = 0; at < this.end; this.count++) at = this.after(at);
    } catch (error) {
      // A length field is beyond the end of the bytes.
      if (isBuiltInError(error, "RangeError")) return false;
      throw error;
    }
    return at === this.end;
  }

  /** The offset after the key of an item, where its value starts. */
  afterKey(at: number): number {
    return this.#afterText(at + this.prefixBytes);
  }

  #afterText(at: number): number {
    const length = this.bytes[at]!;
    return length < timedMark ? at + 1 + length : this.#afterLongText(at, length);
  }

  #afterLongText(at: number, mark: number): number {
    if (mark === timedMark) return this.#afterText(at + 9);
    if (mark === shortMark) return at + 3 + this.view.getUint16(at + 1, true);
    return at + 5 + this.view.getUint32(at + 1, true);
  }

  /**
   * Returns the offset after `count` strings starting at `at`, or 0 if any of them lacks a one-byte length
   * prefix. Such strings can be copied into a reply unchanged. Only for packs whose items have no hash or
   * score.
   */
  afterShortTexts(at: number, count: number): number {
    const { bytes } = this;
    let next = at;
    for (let left = count; left > 0; left--) {
      const length = bytes[next]!;
      if (length >= shortTextEnd) return 0;
      next += 1 + length;
    }
    return next;
  }

  /** Moves the cursor to the next item. */
  forward(): void {
    this.at = this.after(this.at);
    this.slot++;
  }

  /** Moves the cursor to the previous item, which must exist. */
  back(): void {
    this.toSlot(this.slot - 1);
  }

  /** Moves the cursor to an item by its index. Index `count` is the position after the last item. */
  toSlot(slot: number): void {
    if (slot === this.count) this.at = this.end;
    else if (slot === 0) this.at = this.first;
    else {
      if (slot >= this.#indexed) this.#index(slot);
      this.at = this.#offsets[slot]!;
    }
    this.slot = slot;
  }

  #index(slot: number): void {
    if (this.#offsets.length <= slot) {
      const known = this.#offsets;
      this.#offsets = new Int32Array(Math.max(64, slot * 2));
      this.#offsets.set(known);
    }
    if (this.#indexed === 0) {
      this.#offsets[0] = this.first;
      this.#indexed = 1;
    }
    let at = this.#offsets[this.#indexed - 1]!;
    for (; this.#indexed <= slot; this.#indexed++) {
      at = this.after(at);
      this.#offsets[this.#indexed] = at;
    }
  }

  /**
   * Finds an item in a pack that is ordered by prefix and key. If there is none, moves the cursor to where it
   * belongs.
   */
  seek(item: Item): boolean {
    let { first: at } = this;
    let order = 1;
    let slot = 0;
    for (; slot + stride < this.count; slot += stride) {
      let ahead = at;
      for (let i = 0; i < stride; i++) ahead = this.after(ahead);
      if (this.compare(ahead, item) > 0) break;
      at = ahead;
    }
    for (; slot < this.count; slot++) {
      order = this.compare(at, item);
      if (order >= 0) break;
      at = this.after(at);
    }
    this.at = at;
    this.slot = slot;
    return order === 0 && slot < this.count;
  }

  /**
   * Finds an item by its key alone, in a pack of any order. If there is none, moves the cursor to the end.
   */
  search(key: Span): boolean {
    const { bytes, view, prefixBytes, isValued, count } = this;
    const length = key.to - key.from;
    // Keys tend to begin alike, so their last four bytes are compared first. A header precedes a shorter one.
    const mask = length < 4 ? (1 << (8 * length)) - 1 : -1;
    let tail = 0;
    for (let i = Math.max(key.from, key.to - 4); i < key.to; i++) tail = (tail << 8) | key.bytes[i]!;
    let { first: at } = this;
    let slot = 0;
    for (; slot < count; slot++) {
      const text = at + prefixBytes;
      const stored = bytes[text]!;
      if (stored >= timedMark) {
        if (length >= timedMark && this.compareKey(at, key) === 0) break;
        at = this.#afterLongText(text, stored);
      } else if (stored === length) {
        // With `length` in place of `stored`, the CPU can start on the next item before this one is loaded.
        const end = text + 1 + length;
        if ((view.getInt32(end - 4) & mask) === tail && this.#equals(text + 1, key)) break;
        at = end;
      } else at = text + 1 + stored;
      if (isValued) at = this.#afterText(at);
    }
    this.at = at;
    this.slot = slot;
    return slot < count;
  }

  /**
   * Whether the bytes at `from` equal `key`. The stored key has the same length, which is below `timedMark`.
   */
  #equals(from: number, key: Span): boolean {
    const { view } = this;
    const { view: other, to } = key;
    let at = from;
    let i = key.from;
    for (; i + 4 <= to; i += 4, at += 4)
      if (view.getInt32(at, true) !== other.getInt32(i, true)) return false;
    for (; i < to; i++, at++) if (view.getUint8(at) !== other.getUint8(i)) return false;
    return true;
  }

  /**
   * Compares the stored item at `at` with `item`, by prefix and then by key. The result is negative if the
   * stored one comes first.
   */
  compare(at: number, item: Item): number {
    const { view, prefixBytes } = this;
    if (prefixBytes === 4) {
      const high = view.getInt32(at, true);
      if (high !== item.high) return high < item.high ? -1 : 1;
    } else if (prefixBytes === 8) {
      const order = compareScores(view.getInt32(at, true), view.getInt32(at + 4, true), item.high, item.low);
      if (order !== 0) return order;
    }
    return this.compareKey(at, item.key);
  }

  /** Compares the key of the stored item at `at` with `key`, bytewise. */
  compareKey(at: number, key: Span): number {
    const from = at + this.prefixBytes + 1;
    const length = this.bytes[from - 1]!;
    if (length > comparedBytesMax) return this.#compareLongKey(at, key);
    return compareRanges(this.view, from, from + length, key.view, key.from, key.to);
  }

  #compareLongKey(at: number, key: Span): number {
    this.readKey(at, stored);
    if (key.length > comparedBytesMax)
      return this.bytes.compare(key.bytes, key.from, key.to, stored.from, stored.to);
    return compareRanges(this.view, stored.from, stored.to, key.view, key.from, key.to);
  }

  readKey(at: number, into: Span): void {
    this.#readText(at + this.prefixBytes, into);
  }

  readValue(at: number, into: Span): void {
    this.#readValueAt(this.afterKey(at), into);
  }

  #readValueAt(at: number, into: Span): void {
    this.#readText(this.bytes[at] === timedMark ? at + 9 : at, into);
  }

  /** Reads the key and value of the current item, and moves to the next one. */
  take(key: Span, value: Span): void {
    this.readKey(this.at, key);
    this.#readValueAt(key.to, value);
    this.at = value.to;
    this.slot++;
  }

  /** Returns the deadline of the hash field at offset `at`; 0 for none. */
  deadlineAt(at: number): number {
    const value = this.afterKey(at);
    return this.bytes[value] === timedMark ? this.view.getFloat64(value + 1, true) : 0;
  }

  /** Reads all parts of an item, so that it can be written elsewhere. */
  readItem(at: number, into: Item): void {
    if (this.prefixBytes > 0) into.high = this.view.getInt32(at, true);
    into.low = this.prefixBytes > 4 ? this.view.getInt32(at + 4, true) : 0;
    this.readKey(at, into.key);
    into.deadline = 0;
    if (!this.isValued) return;
    into.deadline = this.deadlineAt(at);
    this.readValue(at, into.value);
  }

  #readText(at: number, into: Span): void {
    const mark = this.bytes[at]!;
    let from = at + 1;
    let length = mark;
    if (mark === shortMark) {
      length = this.view.getUint16(from, true);
      from += 2;
    } else if (mark === longMark) {
      length = this.view.getUint32(from, true);
      from += 4;
    }
    into.bytes = this.bytes;
    into.view = this.view;
    into.from = from;
    into.to = from + length;
  }

  /** The size that an item would have in this pack. */
  bytesFor(item: Item): number {
    return itemBytes(item, this);
  }

  /**
   * Inserts an item before the current one. There must be space for it after `end`. The caller stores the new
   * `end` and `count` in the pack's header.
   */
  insert(item: Item): void {
    const size = this.bytesFor(item);
    const { at } = this;
    this.#shift(at, at + size);
    this.count++;
    this.#forgetFrom(this.slot);
    this.#write(item);
  }

  #write(item: Item): void {
    const { at, view } = this;
    if (this.prefixBytes > 0) view.setInt32(at, item.high, true);
    if (this.prefixBytes > 4) view.setInt32(at + 4, item.low, true);
    const value = this.#writeText(at + this.prefixBytes, item.key);
    if (this.isValued) this.#writeValue(value, item);
  }

  /**
   * Overwrites the current item if the new one has the same length. Otherwise changes nothing and returns
   * false.
   */
  overwrite(item: Item): boolean {
    if (this.after(this.at) - this.at !== this.bytesFor(item)) return false;
    this.#write(item);
    return true;
  }

  /**
   * Extends the value of the current item by `more` bytes, which the caller then writes. There must be space
   * after `end`.
   */
  lengthenValue(more: number): void {
    const at = this.afterKey(this.at);
    this.#readText(at, stored);
    const { from, to } = stored;
    const length = to - from + more;
    const start = at + textBytes(length) - length;
    this.#shift(to, start + length);
    if (start !== from) this.bytes.copyWithin(start, from, to);
    this.#writeLength(at, length);
    this.#forgetFrom(this.slot + 1);
  }

  /** Removes the current item and `more` items after it. */
  remove(more: number = 0): void {
    let to = this.after(this.at);
    for (let i = 0; i < more; i++) to = this.after(to);
    this.#shift(to, this.at);
    this.count -= 1 + more;
    this.#forgetFrom(this.slot);
  }

  #forgetFrom(slot: number): void {
    if (this.#indexed > slot) this.#indexed = slot;
  }

  /** Moves the bytes in [from, end) to the offset `to`, and adjusts `end`. */
  #shift(from: number, to: number): void {
    const { bytes, end } = this;
    if (from < end) bytes.copyWithin(to, from, end);
    this.end = end + to - from;
  }

  #writeValue(at: number, { value, deadline }: Item): void {
    if (deadline === 0) {
      this.#writeText(at, value);
      return;
    }
    this.view.setUint8(at, timedMark);
    this.view.setFloat64(at + 1, deadline, true);
    this.#writeText(at + 9, value);
  }

  /** Writes a length-prefixed string and returns the offset after it. */
  #writeText(at: number, text: Span): number {
    const length = text.to - text.from;
    const start = this.#writeLength(at, length);
    copyRange(text.bytes, text.view, text.from, text.to, this.bytes, this.view, start);
    return start + length;
  }

  /** Writes a length prefix and returns the offset after it. */
  #writeLength(at: number, length: number): number {
    const { view } = this;
    if (length < timedMark) {
      view.setUint8(at, length);
      return at + 1;
    }
    if (length < 65_536) {
      view.setUint8(at, shortMark);
      view.setUint16(at + 1, length, true);
      return at + 3;
    }
    view.setUint8(at, longMark);
    view.setUint32(at + 1, length, true);
    return at + 5;
  }
}

/** Bytes that an item takes in a pack of this shape. */
function itemBytes(
  { key, value, deadline }: Item,
  { prefixBytes, isValued }: Pick<Pack, "prefixBytes" | "isValued">,
): number {
  const bytes = prefixBytes + textBytes(key.to - key.from);
  return isValued ? bytes + textBytes(value.to - value.from) + (deadline === 0 ? 0 : 9) : bytes;
}

function textBytes(length: number): number {
  if (length < timedMark) return length + 1;
  return length + (length < 65_536 ? 3 : 5);
}

/** Strings shorter than this have a one-byte length prefix. */
export const shortTextEnd = 253;
/** Marker bytes that replace a one-byte length: a deadline, a u16 length or a u32 length follows. */
const timedMark: number = shortTextEnd;
const shortMark = 254;
const longMark = 255;
/**
 * A search compares only every `stride`-th item until it is close, since skipping an item is cheaper than
 * comparing its key.
 */
export const stride = 5;

const noOffsets: Int32Array = new Int32Array(0);
const noBytes: Buffer = Buffer.alloc(0);
const noView: DataView = new DataView(noBytes.buffer, 0, 0);
/** Scratch span for a stored key or value. */
const stored: Span = new Span();
