import { allocatePooled } from "../base/memory/allocations.ts";
import { copyBytes } from "../base/words.ts";
import { ByteOutput } from "./byte-output.ts";
import { Patches } from "./patches.ts";

/**
 * A delta turns one version of a value into another. It is a sequence of operations, which read the first version from
 * its start; the bytes that remain after the last one are kept. Each operation is the varint `4 × length + kind`, and an
 * insertion is followed by its bytes. Snapshots contain deltas, so the format must not change.
 */
const kinds = { keep: 0, drop: 1, insert: 2 } as const;

/** The delta between two equal values. */
export const emptyDelta: Buffer = Buffer.alloc(0);

/** Writes deltas, and joins adjacent operations. The object is reusable. */
export class DeltaWriter extends ByteOutput {
  /** The lengths of the last operation, which is written when one of another kind follows. */
  #kept = 0;
  #dropped = 0;

  protected check(): void {}

  keep(length: number): this {
    if (length === 0) return this;
    this.#operation(kinds.drop, this.#dropped);
    this.#dropped = 0;
    this.#kept += length;
    return this;
  }

  drop(length: number): this {
    if (length === 0) return this;
    this.#endKept();
    this.#dropped += length;
    return this;
  }

  insert(source: Buffer, from: number, to: number): this {
    if (from === to) return this;
    this.#endKept();
    this.#operation(kinds.insert, to - from);
    this.copy(source, from, to);
    return this;
  }

  /** Adds the operations that have the effect of `patches`. */
  redo(patches: Patches): this {
    let end = 0;
    patches.forEach((from, to, addedFrom, addedTo) => {
      this.keep(from - end).drop(to - from);
      this.insert(patches.added, addedFrom, addedTo);
      end = to;
    });
    return this;
  }

  /** Adds the operations that revert `patches`. The unchanged value is at offset `at` of `source`. */
  undo(patches: Patches, source: Buffer, at: number): this {
    let end = 0;
    patches.forEach((from, to, addedFrom, addedTo) => {
      this.keep(from - end).drop(addedTo - addedFrom);
      this.insert(source, at + from, at + to);
      end = to;
    });
    return this;
  }

  /** Returns the delta, and begins the next one. */
  finish(): Buffer {
    this.#operation(kinds.drop, this.#dropped);
    const delta = allocatePooled(this.length);
    copyBytes(this.bytes, 0, this.length, delta, 0);
    this.#kept = 0;
    this.#dropped = 0;
    this.reset(this.meter);
    return delta;
  }

  #endKept(): void {
    this.#operation(kinds.keep, this.#kept);
    this.#kept = 0;
  }

  #operation(kind: number, length: number): void {
    if (length === 0) return;
    let rest = 4 * length + kind;
    for (; rest >= 128; rest >>>= 7) this.byte(rest | 128);
    this.byte(rest);
  }
}

/** A cursor in a delta. After the last operation, it keeps any number of bytes. */
class DeltaReader {
  readonly delta: Buffer;
  kind: number = kinds.keep;
  /** The part of the operation's length that has not been consumed. */
  left = 0;
  /** The offset of the bytes that are left of an insertion, or else of the next operation. */
  at = 0;

  constructor(delta: Buffer) {
    this.delta = delta;
    this.consume(0);
  }

  get isDone(): boolean {
    return this.left === unlimited;
  }

  consume(length: number): void {
    if (this.isDone) return;
    if (this.kind === kinds.insert) this.at += length;
    this.left -= length;
    if (this.left > 0) return;
    let code = this.at < this.delta.length ? 0 : 4 * unlimited + kinds.keep;
    for (let factor = 1, byte = 128; byte >= 128 && this.at < this.delta.length; factor *= 128) {
      byte = this.delta[this.at++]!;
      code += (byte & 127) * factor;
    }
    this.kind = code % 4;
    this.left = Math.floor(code / 4);
  }
}

/** Returns the patches that apply a delta to a value of `size` bytes. */
export function patchesOf(delta: Buffer, size: number): Patches {
  const patches = new Patches().reset(0, size);
  patches.added = delta;
  let from = 0;
  for (const reader = new DeltaReader(delta); !reader.isDone; reader.consume(reader.left)) {
    const { kind, left, at } = reader;
    if (kind === kinds.drop) patches.add(from, from + left, 0, 0);
    if (kind === kinds.insert) patches.add(from, from, at, at + left);
    else from += left;
  }
  return patches;
}

/** Returns a copy of a value with a delta applied. */
export function applyDelta(delta: Buffer, value: Buffer): Buffer {
  const patches = patchesOf(delta, value.length);
  const { size } = patches;
  const copy = allocatePooled(Math.max(size, value.length));
  copy.set(value);
  patches.apply(copy, 0);
  return copy.subarray(0, size);
}

/** Whether bytes from a snapshot have the form of a delta. */
export function isDelta(bytes: Buffer): boolean {
  const reader = new DeltaReader(bytes);
  for (; !reader.isDone; reader.consume(reader.left))
    if (!(reader.kind <= kinds.insert && reader.left > 0 && reader.left < unlimited)) return false;
  return reader.at === bytes.length;
}

/** The deltas of consecutive changes to one value. */
export class DeltaChain {
  /** The approximate memory of the deltas, which is the same on all members. */
  bytes = 0;
  readonly #deltas: Buffer[] = [];

  push(delta: Buffer): void {
    if (delta.length === 0) return;
    this.#deltas.push(delta);
    this.bytes += delta.length + bufferBytes;
  }

  /** Returns one delta with the effect of all, applied from the first to the last. */
  forward(): Buffer {
    return combine(this.#deltas, 0, this.#deltas.length);
  }

  /** Returns one delta with the effect of all, applied from the last to the first. */
  backward(): Buffer {
    return combine(this.#deltas.toReversed(), 0, this.#deltas.length);
  }
}

/** Combines halves, so that n deltas take O(n log n) time, whatever the size of the value. */
function combine(deltas: readonly Buffer[], from: number, to: number): Buffer {
  if (to - from <= 1) return deltas[from] ?? emptyDelta;
  const middle = (from + to) >>> 1;
  const first = new DeltaReader(combine(deltas, from, middle));
  const second = new DeltaReader(combine(deltas, middle, to));
  while (!first.isDone || !second.isDone) {
    if (second.kind === kinds.insert) {
      writer.insert(second.delta, second.at, second.at + second.left);
      second.consume(second.left);
    } else if (first.kind === kinds.drop) {
      writer.drop(first.left);
      first.consume(first.left);
    } else {
      // The second delta keeps or drops bytes that the first has kept or inserted.
      const length = Math.min(first.left, second.left);
      if (first.kind === kinds.insert) {
        if (second.kind === kinds.keep) writer.insert(first.delta, first.at, first.at + length);
      } else if (second.kind === kinds.keep) writer.keep(length);
      else writer.drop(length);
      first.consume(length);
      second.consume(length);
    }
  }
  return writer.finish();
}

/** Longer than any value. */
const unlimited = 2 ** 28 - 1;
/** The heap memory of a Buffer object. */
const bufferBytes = 112;
const writer: DeltaWriter = new DeltaWriter();
