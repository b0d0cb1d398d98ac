import { joinInt64 } from "../../../base/int64.ts";
import { type Scratch, trackIfShared } from "../../../base/memory/scratch.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { compareRanges, viewOf } from "../../../base/words.ts";
import { writeNumber } from "../../../protocol/text-bytes.ts";
import { backBytes, listpackHeadBytes } from "../../../rdb/packed/listpack.ts";
import { entryFlags } from "../../../rdb/packed/stream-node.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";

/**
 * A cursor over the entries of a block, which is a listpack in the format of Redis' stream nodes
 * (src/rdb/packed/stream-node.ts). This engine wrote the bytes, so nothing is validated. Call order:
 *
 *     open ──► first, last ──► id, isDeleted, fields ──► readField, readValue … ──► next, back
 */
export class Block implements Scratch {
  /** The number of live entries, and of deleted ones that still take space. */
  count = 0;
  deleted = 0;
  /** The ID of the current entry. */
  readonly id: StreamId = new StreamId();
  isDeleted = false;
  /** Number of fields in the current entry. */
  fields = 0;
  /** The byte offsets of the block (`from`) and of the current entry (`at`) in the leaf's buffer. */
  from = 0;
  at = 0;

  readonly #first: StreamId = new StreamId();
  #bytes: Buffer = noBytes;
  #view: DataView = viewOf(noBytes);
  /** The offset of the end marker. */
  #end = 0;
  /**
   * The field names that entries can share (Redis' master entry): their count, their offset, and the offset
   * of the first entry after them.
   */
  #sharedFields = 0;
  #sharedAt = 0;
  #entriesAt = 0;
  #hasSharedFields = false;
  /**
   * Read position in the current entry: the offsets of the next shared field name and of the entry's next
   * string, and the number of its unread strings.
   */
  #fieldAt = 0;
  #textAt = 0;
  #textsLeft = 0;

  constructor() {
    trackIfShared(this);
  }

  releaseAbove(bytesMax: number): void {
    if (this.#bytes.length <= bytesMax) return;
    this.#bytes = noBytes;
    this.#view = viewOf(noBytes);
  }

  /** Opens the block in the current row of a leaf. */
  open(leaf: Pack): void {
    leaf.readKey(leaf.at, span);
    this.#first.read(span.view, span.from);
    leaf.readValue(leaf.at, span);
    const { view } = span;
    this.#bytes = span.bytes;
    this.#view = view;
    this.from = span.from;
    this.#end = span.to - 1;
    // The live and deleted entry counts are below 128, so each takes two bytes.
    let at = span.from + listpackHeadBytes;
    this.count = view.getUint8(at);
    this.deleted = view.getUint8(at + 2);
    at += 4;
    this.#sharedFields = numberAt(view, at);
    at = partAfter(view, at);
    this.#sharedAt = at;
    for (let i = 0; i < this.#sharedFields; i++) at = partAfter(view, at);
    this.#entriesAt = at + 2;
  }

  /** The block's base ID: that of the first entry added to it. */
  get firstId(): StreamId {
    return this.#first;
  }

  /** The size of the block in bytes, as Redis counts it. */
  get size(): number {
    return this.#end + 1 - this.from;
  }

  first(): void {
    this.#read(this.#entriesAt);
  }

  /** Moves to the entry that starts `offset` bytes after the start of the block. */
  moveTo(offset: number): void {
    this.#read(this.from + offset);
  }

  /** The offset after the current entry. */
  get after(): number {
    let at = this.#textAt;
    for (let left = this.#textsLeft; left > 0; left--) at = partAfter(this.#view, at);
    // Skip the entry's trailing count of listpack elements (Redis' lp-count).
    return partAfter(this.#view, at);
  }

  /** The number of listpack elements of the current entry. */
  get parts(): number {
    return this.#hasSharedFields ? this.fields + 4 : 2 * this.fields + 5;
  }

  /** Moves to the next entry, which may be deleted. Returns false after the last one. */
  next(): boolean {
    const at = this.after;
    if (at === this.#end) return false;
    this.#read(at);
    return true;
  }

  last(): void {
    this.at = this.#end;
    this.back();
  }

  /** Moves to the entry before the current one, which may be deleted. Returns false before the first one. */
  back(): boolean {
    let at = partBefore(this.#view, this.at);
    const parts = numberAt(this.#view, at);
    if (parts === 0) return false;
    for (let i = 0; i < parts; i++) at = partBefore(this.#view, at);
    this.#read(at);
    return true;
  }

  #read(at: number): void {
    const view = this.#view;
    const flags = view.getUint8(at);
    this.at = at;
    this.isDeleted = (flags & entryFlags.deleted) !== 0;
    this.#hasSharedFields = (flags & entryFlags.sameFields) !== 0;
    this.id.assign(this.#first);
    const time = at + 2;
    if (view.getUint8(time) === longNumber)
      this.id.addTime(view.getInt32(time + 5, true), view.getInt32(time + 1, true));
    else this.#addTime(numberAt(view, time));
    const sequence = partAfter(view, time);
    if (view.getUint8(sequence) === longNumber)
      this.id.addSequence(view.getInt32(sequence + 5, true), view.getInt32(sequence + 1, true));
    else this.#addSequence(numberAt(view, sequence));
    this.#textAt = partAfter(view, sequence);
    this.#fieldAt = this.#sharedAt;
    this.fields = this.#sharedFields;
    this.#textsLeft = this.fields;
    if (this.#hasSharedFields) return;
    this.fields = numberAt(view, this.#textAt);
    this.#textAt = partAfter(view, this.#textAt);
    this.#textsLeft = 2 * this.fields;
  }

  #addTime(ms: number): void {
    if (ms !== 0) this.id.addTime(ms < 0 ? -1 : 0, ms);
  }

  #addSequence(more: number): void {
    if (more !== 0) this.id.addSequence(more < 0 ? -1 : 0, more);
  }

  /** Reads the next field name of the current entry. Calls must alternate with `readValue`. */
  readField(into: EntryText): void {
    if (this.#hasSharedFields) {
      into.read(this.#bytes, this.#view, this.#fieldAt);
      this.#fieldAt = partAfter(this.#view, this.#fieldAt);
    } else this.readValue(into);
  }

  readValue(into: EntryText): void {
    into.read(this.#bytes, this.#view, this.#textAt);
    this.#textAt = partAfter(this.#view, this.#textAt);
    this.#textsLeft--;
  }

  /** Whether a new entry's field names (every second argument from `first`) equal the block's shared ones. */
  hasFields(bytes: Buffer, start: Int32Array, end: Int32Array, first: number, fields: number): boolean {
    if (fields !== this.#sharedFields) return false;
    let at = this.#sharedAt;
    for (let i = 0; i < fields; i++) {
      const [from, to] = [start[first + 2 * i]!, end[first + 2 * i]!];
      shared.read(this.#bytes, this.#view, at);
      if (compareRanges(shared.view, shared.from, shared.to, viewOf(bytes), from, to) !== 0) return false;
      at = partAfter(this.#view, at);
    }
    return true;
  }
}

/**
 * A field name or value of a stream entry. One that is stored as an integer is converted to decimal text.
 * Valid until the next change of any key.
 */
export class EntryText extends Span {
  readonly #digits: Buffer = Buffer.alloc(digitsMax);
  readonly #digitsView: DataView = viewOf(this.#digits);

  read(bytes: Buffer, view: DataView, at: number): void {
    const first = view.getUint8(at);
    if (first >= 0x80 && first < 0xc0) this.set(bytes, at + 1, at + 1 + (first & 63), view);
    else if (first >= 0xe0 && first < 0xf0)
      this.set(bytes, at + 2, at + 2 + (((first & 15) << 8) | view.getUint8(at + 1)), view);
    else if (first === 0xf0) this.set(bytes, at + 5, at + 5 + view.getUint32(at + 1, true), view);
    else
      this.#write(
        first === longNumber
          ? joinInt64(view.getInt32(at + 5, true), view.getUint32(at + 1, true))
          : numberAt(view, at),
      );
  }

  #write(value: number | bigint): void {
    const digits = this.#digits;
    const length =
      typeof value === "number" ? writeNumber(digits, 0, value) : digits.write(String(value), 0, "latin1");
    this.set(digits, 0, length, this.#digitsView);
  }
}

/** The listpack encoding byte of a 64-bit integer. */
const longNumber = 0xf4;

/** Reads a listpack integer of up to 32 bits. */
function numberAt(view: DataView, at: number): number {
  const first = view.getUint8(at);
  if (first < 0x80) return first;
  if (first < 0xe0) return (((first << 8) | view.getUint8(at + 1)) << 19) >> 19;
  if (first === 0xf1) return view.getInt16(at + 1, true);
  return first === 0xf2 ? view.getInt32(at, true) >> 8 : view.getInt32(at + 1, true);
}

/** The offset after a listpack element: its encoding, its bytes, and its trailing length. */
function partAfter(view: DataView, at: number): number {
  const first = view.getUint8(at);
  if (first < 0x80) return at + 2;
  if (first < 0xc0) return at + 2 + (first & 63);
  if (first < 0xe0) return at + 3;
  if (first > 0xf0) return at + (first === longNumber ? 10 : first - 0xed);
  const size =
    first < 0xf0 ? 2 + (((first & 15) << 8) | view.getUint8(at + 1)) : 5 + view.getUint32(at + 1, true);
  return at + size + backBytes(size);
}

/** The offset of the listpack element that ends at `end`. Its length is read backwards, 7 bits per byte. */
function partBefore(view: DataView, end: number): number {
  let at = end - 1;
  let byte = view.getUint8(at);
  let size = byte & 127;
  for (let unit = 128; byte >= 128; unit *= 128) {
    byte = view.getUint8(--at);
    size += (byte & 127) * unit;
  }
  return at - size;
}

/** Maximum length of a 64-bit integer in decimal, including its sign. */
const digitsMax = 20;
const noBytes: Buffer = Buffer.alloc(0);
const span: Span = new Span();
const shared: EntryText = new EntryText();
