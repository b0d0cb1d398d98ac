import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { allocatePooled } from "../base/memory/allocations.ts";
import { copyBytes } from "../base/words.ts";
import type { Builder } from "./builder.ts";
import { movedBytesPerStep, stepsPerAllocation, stepsPerChange, stepsPerSkip } from "./costs.ts";
import { IntList } from "./int-list.ts";
import { countOf, depthOf, endOf, formAt, forms, payloadOf } from "./node.ts";
import { Patches } from "./patches.ts";
import { textBytesOf } from "./print.ts";

/**
 * A row of `Edit.#changes` replaces the bytes [from, to) with the bytes [addedFrom, addedTo) of `Edit.added`. They are the
 * whole `node`, or children of it, whose number then grows by `count`. A count of -1 for a whole node removes it.
 */
const change = { node: 0, from: 1, to: 2, addedFrom: 3, addedTo: 4, count: 5, width: 6 } as const;

/**
 * A set of changes to one document, in three phases:
 *
 * 1. `replace`, `remove` and `splice` collect changes, in terms of the unchanged document. A change within a value that
 *    is replaced or removed is dropped.
 * 2. `prepare` turns them into `patches`, with the new headers of the enclosing arrays and objects, and checks the limits.
 * 3. `patches.apply` cannot fail.
 */
export class Edit {
  /** Holds the nodes that the changes insert. Its meter counts the work. */
  readonly added: Builder;
  /** The buffer of the unchanged document. */
  bytes: Buffer = none;
  root = 0;
  /** The change in the size of the compact text. `prepare` sets it. */
  textGrowth = 0;
  /** The byte ranges that change. `prepare` sets them. */
  readonly patches: Patches = new Patches();
  #size = 0;
  readonly #changes = new IntList();
  /** The order of the changes by node, if it differs from that of the list, and the rank of the next one. */
  #order: Float64Array | undefined;
  #next = 0;
  /** The last nodes of `added` that were measured. A write often inserts the same ones for each match. */
  readonly #measured = { from: 0, to: 0, depth: 0, textBytes: 0 };

  constructor(added: Builder) {
    this.added = added;
  }

  /** Begins an edit of the node at `root`. Without arguments, it only releases the memory of the last one. */
  open(bytes: Buffer = none, root: number = 0): this {
    this.bytes = bytes;
    this.root = root;
    this.#changes.clear();
    this.patches.reset();
    this.#order = undefined;
    return this;
  }

  get isEmpty(): boolean {
    return this.#changes.length === 0;
  }

  /** Replaces the value at `at` with the node of `added` at `value`. */
  replace(at: number, value: number): void {
    this.#add(at, at, endOf(this.bytes, at), value, endOf(this.added.bytes, value), 0);
  }

  /** Removes the value at `at`, which must not be the root, from its array or object. */
  remove(at: number): void {
    this.#add(at, at, endOf(this.bytes, at), 0, 0, -1);
  }

  /**
   * Replaces the children [from, to) of the array or object at `at` with the nodes [addedFrom, addedTo) of `added`, so
   * that it has `count` more elements or members. The calls for one container must be in ascending order.
   */
  splice(
    at: number,
    from: number,
    to: number,
    count: number,
    addedFrom: number = 0,
    addedTo: number = 0,
  ): void {
    this.#add(at, from, to, addedFrom, addedTo, count);
  }

  #add(node: number, from: number, to: number, addedFrom: number, addedTo: number, count: number): void {
    const changes = this.#changes;
    this.added.meter.spend(stepsPerChange);
    this.added.meter.checkMatches(changes.length / change.width + 1);
    changes.push(node);
    changes.push(from);
    changes.push(to);
    changes.push(addedFrom);
    changes.push(addedTo);
    changes.push(count);
  }

  /**
   * Returns a copy of the value at `at` with the changes within it, or undefined if there are none. The values after it
   * must have been changed first.
   */
  preview(at: number): Buffer | undefined {
    const changes = this.#changes;
    const end = endOf(this.bytes, at);
    let first = changes.length;
    while (first > 0 && changes.at(first - change.width) < end) first -= change.width;
    this.added.meter.spend(changes.length - first);
    let part: Edit | undefined;
    for (let row = first; row < changes.length; row += change.width) {
      if (changes.at(row) < at) continue;
      part ??= new Edit(this.added).open(this.bytes, at);
      for (let i = 0; i < change.width; i++) part.#changes.push(changes.at(row + i));
      this.added.meter.spend(stepsPerChange);
    }
    return part?.result();
  }

  /** Returns a changed copy of the root node. Throws like `prepare`. */
  result(): Buffer {
    const size = this.prepare();
    this.added.meter.spend(stepsPerAllocation + this.#size);
    const copy = allocatePooled(Math.max(size, this.#size));
    copyBytes(this.bytes, this.root, this.root + this.#size, copy, 0);
    this.patches.apply(copy, 0);
    return copy.subarray(0, size);
  }

  /** Returns the size of the changed document. Throws KvorumError if it exceeds a limit. */
  prepare(): number {
    const { meter } = this.added;
    this.#size = endOf(this.bytes, this.root) - this.root;
    this.#order = this.#changes.sortedRows(change.width, meter);
    this.#next = 0;
    const patches = this.patches.reset(this.root, this.root + this.#size);
    this.#measured.to = -1;
    this.textGrowth = 0;
    const size = this.#size + (this.isEmpty ? 0 : this.#visit(this.root, 0));
    // A document can already be above the limit, if a member with less memory has joined.
    if (size > this.#size) meter.checkDocument(size);
    patches.added = this.added.bytes;
    meter.spend(patches.addedBytes + Math.ceil(patches.movedBytes / movedBytesPerStep));
    return size;
  }

  /** Adds the patches for the node at `at`, which is or contains that of the next change. Returns its growth in bytes. */
  #visit(at: number, depth: number): number {
    const { bytes, added } = this;
    const end = endOf(bytes, at);
    let own = this.#next;
    if (this.#field(own, change.from) === at) {
      this.#dropChangesBefore(end);
      return this.#insert(own, depth);
    }
    this.#dropChangesBefore(at + 1);
    const ownEnd = this.#next;
    const form = formAt(bytes, at);
    const payload = payloadOf(bytes, at);
    const header = this.patches.add(at, at, 0, 0);
    let growth = 0;
    let count = 0;
    for (let child = payload; ;) {
      const inner = this.#field(this.#next, change.node);
      if (own < ownEnd && this.#field(own, change.from) <= inner) {
        child = this.#field(own, change.to);
        count += this.#field(own, change.count);
        growth += this.#insert(own++, depth + 1);
        this.#dropChangesBefore(child);
        continue;
      }
      if (inner >= end) break;
      let previous = child;
      let skipped = 0;
      for (let next = endOf(bytes, child); next <= inner; next = endOf(bytes, child), skipped++) {
        previous = child;
        child = next;
      }
      added.meter.spend((skipped + 4) * stepsPerSkip);
      const childEnd = endOf(bytes, child);
      if (
        this.#field(this.#next, change.from) === child &&
        inner === child &&
        this.#field(this.#next, change.count) < 0
      ) {
        growth += this.#exchange(form === forms.object ? previous : child, childEnd, 0, 0, depth);
        count--;
        this.#dropChangesBefore(childEnd);
      } else growth += this.#visit(child, depth + 1);
      child = childEnd;
    }
    if (growth === 0 && count === 0) return 0;
    added.meter.checkDocument(growth);
    // The closing bracket counts as the separator after the last child, so an empty container is one byte longer.
    this.textGrowth += Number(end + growth === payload) - Number(end === payload);
    const written = added.header(form, end - payload + growth, countOf(bytes, at, added.meter) + count);
    this.patches.set(header, payload, written, added.length);
    return growth + (added.length - written) - (payload - at);
  }

  /** Calls `#exchange` for the change with this rank. */
  #insert(rank: number, depth: number): number {
    const from = this.#field(rank, change.from);
    const to = this.#field(rank, change.to);
    return this.#exchange(
      from,
      to,
      this.#field(rank, change.addedFrom),
      this.#field(rank, change.addedTo),
      depth,
    );
  }

  /** Adds the patch that replaces whole nodes within `depth` containers. Returns its growth in bytes. */
  #exchange(from: number, to: number, addedFrom: number, addedTo: number, depth: number): number {
    const { bytes, meter } = this.added;
    const measured = this.#measured;
    if (measured.from !== addedFrom || measured.to !== addedTo) {
      measured.from = addedFrom;
      measured.to = addedTo;
      measured.depth = depthOf(bytes, addedFrom, addedTo, meter);
      measured.textBytes = textBytesOf(bytes, addedFrom, addedTo, meter);
    }
    if (depth + measured.depth > limits.jsonDepthMax)
      throw new KvorumError(
        "ERR",
        `recursion limit exceeded: the document would have more than ${limits.jsonDepthMax} levels`,
      );
    this.textGrowth += measured.textBytes - textBytesOf(this.bytes, from, to, meter);
    this.patches.add(from, to, addedFrom, addedTo);
    return addedTo - addedFrom - (to - from);
  }

  #dropChangesBefore(offset: number): void {
    while (this.#field(this.#next, change.node) < offset) this.#next++;
  }

  /** Returns a field of the change with this rank, or an offset beyond any document if there is no such change. */
  #field(rank: number, field: number): number {
    if (rank * change.width >= this.#changes.length) return beyond;
    return this.#changes.at((this.#order === undefined ? rank : this.#order[rank]!) * change.width + field);
  }
}

const none: Buffer = Buffer.alloc(0);
const beyond = 2 ** 30 - 1;
