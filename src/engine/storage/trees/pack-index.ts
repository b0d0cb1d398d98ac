import { Span } from "./item.ts";
import type { Pack } from "./pack.ts";

/**
 * A temporary hash table over the keys of a small collection, for a command that would otherwise search it linearly
 * many times. It holds offsets relative to the pack's start, so the record may move, but its elements must not change.
 */
export class PackIndex {
  /** An open-addressing table that is at most half full. An entry is the slot of an item, or -1. */
  #table: number[] = [];
  readonly #offsets: number[] = [];
  /** The right shift that turns a hash into a position in `#table`. */
  #shift = 0;

  /** Like `Pack.search`. The first call builds the table, so every call must be for the same collection. */
  search(pack: Pack, key: Span): boolean {
    if (this.#table.length === 0) this.#build(pack);
    const table = this.#table;
    for (let i = hashOf(key) >>> this.#shift; table[i]! >= 0; i = (i + 1) & (table.length - 1)) {
      const at = pack.first + this.#offsets[table[i]!]!;
      if (pack.compareKey(at, key) !== 0) continue;
      pack.at = at;
      pack.slot = table[i]!;
      return true;
    }
    pack.toSlot(pack.count);
    return false;
  }

  #build(pack: Pack): void {
    const shift = Math.clz32(pack.count) - 1;
    const table = new Array<number>(1 << (32 - shift)).fill(-1);
    for (let at = pack.first, slot = 0; slot < pack.count; at = pack.after(at), slot++) {
      pack.readKey(at, stored);
      let i = hashOf(stored) >>> shift;
      while (table[i]! >= 0) i = (i + 1) & (table.length - 1);
      table[i] = slot;
      this.#offsets.push(at - pack.first);
    }
    this.#table = table;
    this.#shift = shift;
  }
}

/**
 * Returns the indexes for a command that searches each of several collections about `searches` times. Collections
 * beyond the end of the array are searched linearly.
 */
export function indexesFor(collections: number, searches: number): PackIndex[] {
  const indexes: PackIndex[] = [];
  if (searches >= searchesMin)
    while (indexes.length < Math.min(collections, indexesMax)) indexes.push(new PackIndex());
  return indexes;
}

/** The hash needs no secret key: if all keys collide, a lookup is the linear search that commands are charged for. */
function hashOf({ view, from, to }: Span): number {
  let hash = to - from;
  let at = from;
  for (; at + 4 <= to; at += 4) hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at, true), 0x9e3779b1);
  for (; at < to; at++) hash = Math.imul(hash ^ (hash >>> 15) ^ view.getUint8(at), 0x9e3779b1);
  return hash;
}

/** Building a table takes about as long as this many linear searches. */
const searchesMin = 16;
/** A table takes up to 100 KB, and a command may name thousands of collections. */
const indexesMax = 16;
const stored: Span = new Span();
