import { copyBytes } from "../base/words.ts";
import { IntList } from "./int-list.ts";

/** A row of `Patches` replaces the bytes [from, to) with the bytes [addedFrom, addedTo) of `Patches.added`. */
const field = { from: 0, to: 1, addedFrom: 2, addedTo: 3, width: 4 } as const;

/** The byte ranges to replace in a value, in ascending order. The object is reusable. */
export class Patches {
  /** The buffer with the new bytes. */
  added: Buffer = none;
  /** The bounds of the unchanged value. All offsets of patches lie between them. */
  #start = 0;
  #end = 0;
  readonly #rows = new IntList();

  /** Removes all patches, and begins those of the value in [start, end). */
  reset(start: number = 0, end: number = 0): this {
    this.added = none;
    this.#start = start;
    this.#end = end;
    this.#rows.clear();
    return this;
  }

  /** Appends a patch, and returns its row for `set`. */
  add(from: number, to: number, addedFrom: number, addedTo: number): number {
    const rows = this.#rows;
    rows.push(from);
    rows.push(to);
    rows.push(addedFrom);
    rows.push(addedTo);
    return rows.length - field.width;
  }

  /** Completes a patch of which only the start was known when it was added. */
  set(row: number, to: number, addedFrom: number, addedTo: number): void {
    this.#rows.set(row + field.to, to);
    this.#rows.set(row + field.addedFrom, addedFrom);
    this.#rows.set(row + field.addedTo, addedTo);
  }

  /** The size of the changed value. */
  get size(): number {
    return this.#end - this.#start + this.addedBytes - this.removedBytes;
  }

  get addedBytes(): number {
    return this.#sumOfRanges(field.addedFrom);
  }

  get removedBytes(): number {
    return this.#sumOfRanges(field.from);
  }

  /** The number of unchanged bytes that `apply` moves. */
  get movedBytes(): number {
    let moved = 0;
    for (let row = 0, shift = 0; row < this.#rows.length; row += field.width) {
      shift += this.#growthOf(row);
      if (shift !== 0) moved += this.#keptEnd(row) - this.#rows.at(row + field.to);
    }
    return moved;
  }

  /** Visits each patch. `from` and `to` are relative to the start of the value. */
  forEach(visit: (from: number, to: number, addedFrom: number, addedTo: number) => void): void {
    const rows = this.#rows;
    for (let row = 0; row < rows.length; row += field.width)
      visit(
        rows.at(row + field.from) - this.#start,
        rows.at(row + field.to) - this.#start,
        rows.at(row + field.addedFrom),
        rows.at(row + field.addedTo),
      );
  }

  /**
   * Changes the value, or a copy of it, at offset `at` of `target`, which must have space for both versions. It moves each
   * byte at most once, however many patches there are.
   */
  apply(target: Buffer, at: number): void {
    const rows = this.#rows;
    const offset = at - this.#start;
    // Bytes that move towards the start go first and in ascending order, so that none is overwritten before it has moved.
    let shift = 0;
    for (let row = 0; row < rows.length; row += field.width) {
      shift += this.#growthOf(row);
      if (shift < 0) this.#moveKept(row, target, offset, shift);
    }
    for (let row = rows.length - field.width; row >= 0; row -= field.width) {
      if (shift > 0) this.#moveKept(row, target, offset, shift);
      shift -= this.#growthOf(row);
    }
    for (let row = 0; row < rows.length; row += field.width) {
      const to = rows.at(row + field.from) + offset + shift;
      copyBytes(this.added, rows.at(row + field.addedFrom), rows.at(row + field.addedTo), target, to);
      shift += this.#growthOf(row);
    }
  }

  /** Moves the unchanged bytes after a patch. */
  #moveKept(row: number, target: Buffer, offset: number, shift: number): void {
    const from = this.#rows.at(row + field.to) + offset;
    const to = this.#keptEnd(row) + offset;
    if (from < to) target.copyWithin(from + shift, from, to);
  }

  /** The end of the unchanged bytes after a patch. */
  #keptEnd(row: number): number {
    const next = row + field.width;
    return next < this.#rows.length ? this.#rows.at(next + field.from) : this.#end;
  }

  #growthOf(row: number): number {
    return this.#lengthAt(row + field.addedFrom) - this.#lengthAt(row + field.from);
  }

  #sumOfRanges(first: number): number {
    let sum = 0;
    for (let at = first; at < this.#rows.length; at += field.width) sum += this.#lengthAt(at);
    return sum;
  }

  /** The length of the range whose start is the item `at` of `#rows`. */
  #lengthAt(at: number): number {
    return this.#rows.at(at + 1) - this.#rows.at(at);
  }
}

const none: Buffer = Buffer.alloc(0);
