import { assert } from "../../../base/assert.ts";
import { emptied, emptyList } from "../../../base/emptied.ts";
import { Arena } from "../memory/arena.ts";
import type { MemoryCounters } from "../memory/counters.ts";
import { pagesAmple } from "../memory/demand.ts";
import { type PagePool, pageBytes } from "../memory/pages.ts";
import { firstByte } from "../memory/record.ts";
import type { Pressure } from "../memory/waste.ts";
import { HeldNodes, type Hold } from "./held-nodes.ts";
import type { Shape } from "./item.ts";
import { Node, nodeHeaderBytes } from "./node.ts";
import { NodeDefragmenter, type VisitTrees } from "./node-defragmenter.ts";

/**
 * The transaction and the snapshot in progress, which determine whether an old node is still needed. A
 * `Keyspace` satisfies this interface.
 */
export interface Readers {
  readonly context: {
    readonly revision: number;
    readonly isUndoable: boolean;
    readonly counters?: MemoryCounters;
  };
  readonly saver: { readonly revision: number } | undefined;
  /** `Nodes` sets this when it has something to commit. */
  hasUncommitted?: boolean;
}

/**
 * Allocates and frees the tree nodes of all large collections of a keyspace. Nodes are copy-on-write: one
 * that is still needed is copied before a change and freed later. The revision in its header decides that, so
 * no marks need to be set or cleared:
 *
 *     in a transaction             nodes of earlier revisions are immutable until the commit, except by `setWord`
 *     during a snapshot            nodes up to its revision are retained until it ends
 *     during a long-running read   as during a snapshot (held-nodes.ts)
 *
 * A dropped tree is freed a few nodes at a time, so that deleting a million elements does not block the
 * server.
 */
export class Nodes {
  /** The memory of the replaced nodes that only long-running reads still need. */
  heldBytes = 0;
  /** The memory of the replaced nodes that only the snapshot in progress still needs. */
  savedBytes = 0;
  readonly #arena: Arena;
  readonly #pages: PagePool;
  readonly #readers: Readers;
  readonly #defragmenter: NodeDefragmenter;
  /** Nodes that the running transaction has written. */
  #made: Set<number> = new Set();
  /** Nodes that the running transaction does not need any more. */
  readonly #replaced: number[] = [];
  /** Trees that the running transaction has dropped, as triples: root handle, height and item prefix size. */
  readonly #dropped: number[] = [];
  /** The words of older nodes that the running transaction has set, as triples: handle, offset in the page and old word. */
  readonly #oldWords: number[] = [];
  /** Replaced nodes that only the snapshot in progress still needs. */
  #heldBySnapshot: number[] = [];
  readonly #held = new HeldNodes();
  /** Nodes waiting to be freed, as triples: handle, number of levels below it, and item prefix size. */
  #garbage: number[] = [];
  #expedited = 0;

  constructor(pages: PagePool, readers: Readers, pressure: Pressure, visit: VisitTrees) {
    this.#pages = pages;
    this.#arena = new Arena(pages);
    this.#readers = readers;
    this.#defragmenter = new NodeDefragmenter(this, this.#arena, pressure, visit);
  }

  /**
   * Frees up to `limit` nodes of dropped trees, or else does one step of `NodeDefragmenter` if nothing else refers to nodes.
   * Returns whether there was work.
   */
  compact(limit: number): boolean {
    if (this.#garbage.length > 0) {
      this.collectGarbage(limit);
      return true;
    }
    // Every log entry gets here, and a single page is not worth defragmenting.
    if (this.#arena.residentBytes <= pageBytes && this.#defragmenter.cursor < 0) return false;
    const { context, saver } = this.#readers;
    if (!context.isUndoable && saver === undefined && !this.isPinned && this.#hasAmplePages)
      return this.#defragmenter.step();
    if (this.#hasAmplePages) this.#defragmenter.skipStep();
    else this.#defragmenter.stop();
    return false;
  }

  /** How many nodes `compact` has moved. */
  get moves(): number {
    return this.#defragmenter.moves;
  }

  /** Whether a node that has become smaller should move to a smaller slot. */
  isOversized(node: Node): boolean {
    return node.size * 2 < node.capacity || (this.#hasAmplePages && this.#defragmenter.trims(node));
  }

  /** The part of `usedBytes` that holds no current data: old nodes that are still being read, and space that `compact` will free. */
  get looseBytes(): number {
    return this.heldBytes + this.savedBytes + this.#defragmenter.postponed.bytes;
  }

  /** Whether pages are left beyond those that the commands in the Raft log may need. */
  get #hasAmplePages(): boolean {
    return this.#pages.leastLeft > pagesAmple(this.#pages);
  }

  get residentBytes(): number {
    return this.#arena.residentBytes;
  }

  get usedBytes(): number {
    return this.#arena.usedBytes;
  }

  /** Opens the node at a handle. */
  open(node: Node, handle: number, shape: Shape): void {
    const page = handle >>> 17;
    const view = this.#arena.views[page]!;
    const start = firstByte(handle);
    const first = start + nodeHeaderBytes;
    const end = first + view.getUint32(start + 8, true);
    node.open(this.#arena.bytes[page]!, view, first, end, view.getUint16(start + 6, true), shape);
    node.handle = handle;
    node.capacity = this.#arena.capacityOf(handle);
  }

  /** Returns the page of a node. */
  viewOf(handle: number): DataView {
    return this.#arena.views[handle >>> 17]!;
  }

  /** Allocates an empty node with a slot of at least `bytes`. */
  allocate(bytes: number): number {
    const handle = this.#arena.allocate(bytes);
    assert(handle !== 0, "a write was proposed without checking Executor.hasRoomFor");
    const view = this.#arena.views[handle >>> 17]!;
    const start = firstByte(handle);
    const { revision, isUndoable } = this.#readers.context;
    view.setUint32(start, revision % 2 ** 32, true);
    view.setUint16(start + 4, Math.floor(revision / 2 ** 32), true);
    view.setUint16(start + 6, 0, true);
    view.setUint32(start + 8, 0, true);
    if (isUndoable) this.#made.add(handle);
    this.#noteChange();
    return handle;
  }

  /** Preserves all nodes as of `revision` for a long-running read, until `endRead` is called. */
  beginRead(revision: number): Hold {
    return this.#held.begin(revision);
  }

  /** Ends a long-running read. The nodes that only it needed are freed incrementally by later writes. */
  endRead(hold: Hold): void {
    for (const handle of this.#held.end(hold)) {
      this.heldBytes -= this.#arena.capacityOf(handle);
      this.#garbage.push(handle, 0, unread);
    }
  }

  /** Whether a long-running read is in progress. */
  get isPinned(): boolean {
    return this.#held.upTo >= 0;
  }

  /** Whether a node is immutable, because an undo, a snapshot or a long-running read may need it. */
  isShared(handle: number): boolean {
    return this.#isNeededForUndo(handle) || this.isRead(handle);
  }

  /** Whether a snapshot or a long-running read may need a node. */
  isRead(handle: number): boolean {
    const { saver } = this.#readers;
    const { upTo } = this.#held;
    if (saver === undefined && upTo < 0) return false;
    const revision = this.revisionOf(handle);
    return revision <= upTo || (saver !== undefined && revision <= saver.revision);
  }

  #isNeededForUndo(handle: number): boolean {
    const { context } = this.#readers;
    return context.isUndoable && this.revisionOf(handle) !== context.revision;
  }

  /**
   * Sets 4 bytes at an offset in the page of a node for which `isRead` is false. A transaction keeps the old word instead
   * of a copy of the node, so a write that runs in slices may call this only in its last one.
   */
  setWord(handle: number, at: number, word: number): void {
    const view = this.viewOf(handle);
    if (this.#isNeededForUndo(handle)) {
      this.#oldWords.push(handle, at, view.getInt32(at, true));
      this.#noteChange();
    }
    view.setInt32(at, word, true);
  }

  /** Frees a node that its tree has replaced, as soon as nothing else needs it. */
  release(handle: number): void {
    this.#noteChange();
    // A node that the running transaction created is not needed for an undo, so free it now.
    if (this.#readers.context.isUndoable && !this.#made.delete(handle)) this.#replaced.push(handle);
    else this.#free(handle);
  }

  /** Frees a whole tree, a few nodes with each write. */
  drop(root: number, height: number, { prefixBytes }: Shape): void {
    const list = this.#readers.context.isUndoable ? this.#dropped : this.#garbage;
    if (root !== 0) list.push(root, height, prefixBytes);
    if (root !== 0 && list === this.#garbage) this.#countDropped(1);
    this.#noteChange();
  }

  #countDropped(trees: number): void {
    const { counters } = this.#readers.context;
    if (counters !== undefined) counters.droppedTrees += trees;
  }

  #noteChange(): void {
    if (this.#readers.context.isUndoable) this.#readers.hasUncommitted = true;
  }

  /** Commits the running transaction, and releases the nodes that it replaced or dropped. */
  commit(): void {
    if (this.#made.size + this.#replaced.length + this.#dropped.length + this.#oldWords.length === 0) return;
    for (const handle of this.#replaced) this.#free(handle);
    for (const number of this.#dropped) this.#garbage.push(number);
    if (this.#dropped.length > 0) this.#countDropped(this.#dropped.length / 3);
    this.#forgetTransaction();
  }

  /** Undoes the running transaction by restoring the words that it set in older nodes, and freeing the nodes that it wrote. */
  undo(): void {
    const words = this.#oldWords;
    for (let i = words.length - 3; i >= 0; i -= 3)
      this.viewOf(words[i]!).setInt32(words[i + 1]!, words[i + 2]!, true);
    for (const handle of this.#made) {
      this.#defragmenter.postponed.delete(handle);
      this.#arena.free(handle);
    }
    this.#forgetTransaction();
  }

  #forgetTransaction(): void {
    this.#made = emptied(this.#made);
    emptyList(this.#replaced);
    emptyList(this.#dropped);
    emptyList(this.#oldWords);
  }

  /** Called when the snapshot ends. Queues the nodes that only it needed for incremental freeing. */
  imageEnded(): void {
    for (const handle of this.#heldBySnapshot) this.#garbage.push(handle, 0, 0);
    this.#heldBySnapshot = [];
    this.savedBytes = 0;
  }

  /** The number of trees and subtrees that wait to be freed. */
  get garbageTrees(): number {
    return this.#garbage.length / 3;
  }

  get hasGarbage(): boolean {
    return this.#garbage.length > 0;
  }

  /** Raises the limit of the next `collectGarbage` by `count` nodes. */
  expedite(count: number): void {
    this.#expedited += count;
  }

  /** Frees up to `limit` nodes of dropped trees. */
  collectGarbage(limit: number): void {
    const count = limit + this.#expedited;
    this.#expedited = 0;
    for (let freed = 0; freed < count && this.#garbage.length > 0; freed++) {
      const prefixBytes = this.#garbage.pop()!;
      const levels = this.#garbage.pop()!;
      const handle = this.#garbage.pop()!;
      if (levels > 0) this.#discardChildren(handle, levels - 1, prefixBytes as Shape["prefixBytes"]);
      this.#free(handle, prefixBytes !== unread);
    }
  }

  #discardChildren(handle: number, levels: number, prefixBytes: Shape["prefixBytes"]): void {
    this.open(parent, handle, { prefixBytes, isValued: true });
    for (; parent.slot < parent.count; parent.forward())
      this.#garbage.push(parent.child, levels, prefixBytes);
  }

  /** Frees all memory. No tree is valid after this. */
  clear(): void {
    this.#defragmenter.stop();
    this.#defragmenter.postponed.clear();
    this.#arena.clear();
    this.#forgetTransaction();
    this.#heldBySnapshot = [];
    this.savedBytes = 0;
    this.#held.clear();
    this.heldBytes = 0;
    this.#garbage = [];
  }

  /** Frees a node, unless a snapshot or (if `mayBeRead`) a long-running read still needs it. */
  #free(handle: number, mayBeRead: boolean = this.isPinned): void {
    const { saver } = this.#readers;
    this.#defragmenter.postponed.delete(handle);
    if (saver !== undefined && this.revisionOf(handle) <= saver.revision) {
      this.savedBytes += this.#arena.capacityOf(handle);
      this.#heldBySnapshot.push(handle);
    } else if (mayBeRead && this.revisionOf(handle) <= this.#held.upTo) {
      this.heldBytes += this.#arena.capacityOf(handle);
      this.#held.add(handle);
    } else this.#arena.free(handle);
  }

  /** Returns the revision of the write that created a node. */
  revisionOf(handle: number): number {
    const view = this.#arena.views[handle >>> 17]!;
    const start = firstByte(handle);
    return view.getUint32(start, true) + view.getUint16(start + 4, true) * 2 ** 32;
  }
}

/** Stored instead of the prefix size in `#garbage`, to mark a node that no running read can reach. */
const unread = -1;
/** Scratch cursor over the inner node whose children are being queued for freeing. */
const parent: Node = new Node();
