import { createHash } from "node:crypto";
import { prefixEnd } from "../base/prefix-end.ts";
import type { Span } from "../engine/storage/trees/item.ts";
import type { KeyRange } from "./contract.ts";
import { IntervalSet } from "./interval-set.ts";

/**
 * Finds the ranges that contain a key. Nearly all watches are on single keys or prefixes, which take one map
 * lookup per distinct prefix length regardless of their number. Other ranges and very long keys are stored in
 * an interval tree.
 */
export class RangeIndex<T extends { readonly range: KeyRange }> {
  readonly #all = new Map<string, T>();
  readonly #keys = new Map<string, T>();
  readonly #prefixes = new Map<number, Map<string, T>>();
  readonly #others = new IntervalSet<T>();
  /** For each byte, the number of ranges that may contain keys which start with it. */
  readonly #byFirstByte = new Int32Array(256);

  get size(): number {
    return this.#all.size;
  }

  /** Returns the entry for exactly this range, if any. */
  get(range: KeyRange): T | undefined {
    return this.#all.get(nameOf(range));
  }

  add(entry: T): void {
    const { range } = entry;
    this.#all.set(nameOf(range), entry);
    this.#countFirstBytes(range, 1);
    const from = range.from.toString("latin1");
    if (isOneKey(range)) this.#keys.set(from, entry);
    else if (isPrefix(range)) {
      const ofLength = this.#prefixes.get(from.length) ?? new Map<string, T>();
      ofLength.set(from, entry);
      this.#prefixes.set(from.length, ofLength);
    } else this.#others.add(entry);
  }

  delete(entry: T): void {
    const { range } = entry;
    if (this.#all.get(nameOf(range)) !== entry) return;
    this.#all.delete(nameOf(range));
    this.#countFirstBytes(range, -1);
    const from = range.from.toString("latin1");
    if (isOneKey(range)) this.#keys.delete(from);
    else if (isPrefix(range)) {
      const ofLength = this.#prefixes.get(from.length)!;
      ofLength.delete(from);
      if (ofLength.size === 0) this.#prefixes.delete(from.length);
    } else this.#others.delete(entry);
  }

  #countFirstBytes({ from, to }: KeyRange, step: 1 | -1): void {
    const last = to === undefined ? 255 : (to[0] ?? -1);
    for (let byte = from[0] ?? 0; byte <= last; byte++) this.#byFirstByte[byte]! += step;
  }

  /** A fast test that rejects most keys which no range contains, without copying them. */
  mayContain({ bytes, from, to }: Span): boolean {
    return from === to || this.#byFirstByte[bytes[from]!] !== 0;
  }

  all(): IterableIterator<T> {
    return this.#all.values();
  }

  /** Visits the ranges that contain a key until `visit` returns true. Returns whether it did. */
  some(key: Buffer, visit: (entry: T) => boolean): boolean {
    const text = key.toString("latin1");
    const ofKey = this.#keys.get(text);
    if (ofKey !== undefined && visit(ofKey)) return true;
    for (const [length, ofLength] of this.#prefixes) {
      const entry = length <= text.length ? ofLength.get(text.slice(0, length)) : undefined;
      if (entry !== undefined && visit(entry)) return true;
    }
    return this.#others.some(text, visit);
  }
}

export function isWithin(key: Buffer, { from, to }: KeyRange): boolean {
  return key.compare(from) >= 0 && (to === undefined || key.compare(to) < 0);
}

/** Returns a string that uniquely identifies the range, for use as a map key. */
export function nameOf({ from, to }: KeyRange): string {
  const end = to === undefined ? "" : `!${to.toString("latin1")}`;
  const name = `${from.length} ${from.toString("latin1")}${end}`;
  // Use a digest for long names. V8 hashes very long strings by their length only, so they would collide in a
  // Map.
  return name.length > 4 * mappedBytesMax ? `#${createHash("sha256").update(name).digest("base64")}` : name;
}

/**
 * The longest key or prefix that is indexed in a map. It limits the number of distinct prefix lengths, each
 * of which costs a lookup per changed key.
 */
const mappedBytesMax = 256;

function isOneKey({ from, to }: KeyRange): boolean {
  return (
    from.length <= mappedBytesMax &&
    to?.length === from.length + 1 &&
    to[from.length] === 0 &&
    to.compare(from, 0, from.length, 0, from.length) === 0
  );
}

function isPrefix({ from, to }: KeyRange): boolean {
  if (from.length > mappedBytesMax) return false;
  const end = prefixEnd(from);
  return end === undefined ? to === undefined : to?.equals(end) === true;
}
