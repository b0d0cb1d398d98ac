import { limits } from "../../base/limits.ts";
import { Index } from "../storage/keys/index.ts";
import type { Shared } from "../storage/keys/shared.ts";
import { Arena } from "../storage/memory/arena.ts";
import { Defragmenter } from "../storage/memory/defragmenter.ts";
import { firstWord, wordsOf } from "../storage/memory/record.ts";
import { classes } from "../storage/memory/size-classes.ts";
import type { MoveNodes } from "../storage/trees/node-defragmenter.ts";
import { Nodes } from "../storage/trees/nodes.ts";
import { IndexPages } from "./index-pages.ts";

/** The resources that an index takes from the state. */
export interface Memory extends Pick<Shared, "hashKey"> {
  readonly shared: IndexMemory;
}

/** A set of records in `IndexMemory.records`. The second word of each is the owner's number, or its bitwise complement. */
export interface RecordOwner {
  readonly usedBytes: number;
  /** Moves a record to another slot, and returns its size. */
  relocate(handle: number): number;
  /** Frees the records of up to `count` IDs, and returns the number of those IDs. */
  dispose(count: number): number;
}

export interface TreeOwner {
  moveNodes(move: MoveNodes): void;
}

/** The share of one name in the hash table, at its usual load factor. */
export const bytesPerName = 10;

/**
 * The memory that all indexes share, so that one with few documents takes only a few slots. The content of a dropped index
 * is garbage, which is freed in small steps and counts as free until then.
 */
export class IndexMemory {
  readonly records: Arena;
  /** The ID of each record by the hash of its name. IDs are unique only within an owner. */
  readonly names: Index;
  readonly nodes: Nodes;
  readonly recordOwners: Registry<RecordOwner> = new Registry();
  readonly treeOwners: Registry<TreeOwner> = new Registry();
  /** The estimated heap of all open views. */
  viewBytes = 0;
  readonly #pages: IndexPages;
  readonly #defragmenter: Defragmenter;
  /** The numbers of the record owners that were dropped. */
  #dropped: number[] = [];
  #garbageBytes = 0;

  constructor({ pages, segments, context }: Pick<Shared, "pages" | "segments" | "context">) {
    this.#pages = new IndexPages(pages);
    this.records = new Arena(this.#pages);
    this.names = new Index(segments, limits.migratedPerWrite, (a, b) => a < b);
    this.#defragmenter = new Defragmenter(this.records, context, (handle) => {
      const number = wordsOf(this.records, handle)[firstWord(handle) + 1]!;
      return this.recordOwners.items[number < 0 ? ~number : number]!.relocate(handle);
    });
    const noReaders = { context: { revision: 1, isUndoable: false }, saver: undefined };
    this.nodes = new Nodes(this.#pages, noReaders, context, (cursor, move) => {
      const { items } = this.treeOwners;
      const end = cursor + treesPerStep;
      for (const owner of items.slice(cursor, end)) owner?.moveNodes(move);
      return end < items.length ? end : -1;
    });
  }

  /** The memory of free slots and garbage. */
  get gapBytes(): number {
    const { records, nodes } = this;
    const freeBytes = records.residentBytes - records.usedBytes + nodes.residentBytes - nodes.usedBytes;
    return freeBytes + this.#pages.gapBytes + this.#garbageBytes;
  }

  /** The memory that no index counts as its own. */
  get unownedBytes(): number {
    return (
      this.gapBytes + this.#pages.overheadBytes + this.names.residentBytes - this.names.size * bytesPerName
    );
  }

  /** Whether both arenas can still open a page for each size class that one document may need. */
  get hasPages(): boolean {
    return this.#pages.leastLeft > 2 * classes;
  }

  /** Allocates a record. It first frees more garbage than it takes, so that a new index reuses the memory of a dropped one. */
  allocate(bytes: number): number {
    if (this.#garbageBytes > 0) this.#collect(Math.min(1 + (bytes >> 4), freedPerStep));
    return this.records.allocate(bytes);
  }

  dropRecords(number: number): void {
    this.#garbageBytes += this.recordOwners.items[number]!.usedBytes;
    this.#dropped.push(number);
  }

  /** The caller has passed the nodes of the tree to `Nodes.drop`. */
  dropTree(number: number, bytes: number): void {
    this.#garbageBytes += bytes;
    this.treeOwners.remove(number);
  }

  /** Frees some garbage, or moves a few records or nodes out of sparse pages. Returns whether there was work. */
  compact(): boolean {
    if (this.#dropped.length === 0 && !this.nodes.hasGarbage)
      return this.hasPages && (this.#defragmenter.tick() || this.nodes.compact(0));
    this.#collect(freedPerStep);
    return true;
  }

  /** Frees everything at once. All indexes must have been dropped. */
  clear(): void {
    this.#defragmenter.reset();
    for (const part of [this.records, this.names, this.nodes, this.recordOwners, this.treeOwners])
      part.clear();
    this.#dropped = [];
    this.#garbageBytes = 0;
  }

  /** Frees up to `count` records and as many nodes. */
  #collect(count: number): void {
    const { nodes, recordOwners } = this;
    this.#garbageBytes -= nodes.usedBytes;
    nodes.collectGarbage(count);
    this.#garbageBytes += nodes.usedBytes;
    for (let left = count; left > 0 && this.#dropped.length > 0;) {
      const owner = recordOwners.items[this.#dropped.at(-1)!]!;
      this.#garbageBytes -= owner.usedBytes;
      left -= 1 + owner.dispose(left);
      this.#garbageBytes += owner.usedBytes;
      if (owner.usedBytes === 0) recordOwners.remove(this.#dropped.pop()!);
    }
  }
}

/** Gives objects small numbers, which are reused. */
class Registry<T> {
  items: (T | undefined)[] = [];
  #vacant: number[] = [];

  add(item: T): number {
    const number = this.#vacant.pop() ?? this.items.length;
    this.items[number] = item;
    return number;
  }

  remove(number: number): void {
    this.items[number] = undefined;
    this.#vacant.push(number);
  }

  clear(): void {
    this.items = [];
    this.#vacant = [];
  }
}

/** Freeing this many records takes about 0.1 ms. */
const freedPerStep = 512;
const treesPerStep = 32;
