import { bytesOf, keyLength, keyStart, valueLength, valueStart, viewOfPage } from "../memory/record.ts";
import {
  countPassed,
  deadlineShape,
  rankOfFirstPassed,
  seekAbsolute,
  seekRelative,
  setDeadline,
} from "../trees/deadline-order.ts";
import { countOf, isTree, kinds, openTree, smallHeadBytes, smallShapes } from "../trees/head.ts";
import { Item, Span } from "../trees/item.ts";
import type { MoveNodes } from "../trees/node-defragmenter.ts";
import { Pack } from "../trees/pack.ts";
import { Tree } from "../trees/tree.ts";
import { endsAt } from "./apply-context.ts";
import { clusterTimeOf } from "./deadline.ts";
import type { Keyspace } from "./keyspace.ts";

/**
 * An index of the hashes that have fields with a TTL, ordered by deadline. Each hash has one entry for its
 * earliest relative deadline and one for its earliest absolute deadline. The fields are ordered within the
 * hash itself, so renaming, copying or deleting it changes at most two entries.
 *
 * Call `leave` before a deadline in a hash changes, and `enter` afterwards.
 */
export class ExpiringHashes {
  /** Number of hashes. */
  size = 0;
  readonly #keyspace: Keyspace;
  readonly #tree = new Tree();
  /**
   * The earliest relative deadline in cluster time, and the earliest absolute one in wall time; Infinity if
   * there is none.
   */
  #relative = Number.POSITIVE_INFINITY;
  #absolute = Number.POSITIVE_INFINITY;
  /**
   * The tree's root and counts at the start of the running transaction, for `undo`; undefined until the
   * transaction changes the tree.
   */
  #before: (Pick<Tree, "root" | "height" | "count"> & { readonly size: number }) | undefined;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
    this.clear();
  }

  moveNodes(move: MoveNodes): void {
    this.#tree.root = move(this.#tree.root, this.#tree.height, deadlineShape);
  }

  /** The earliest deadline, in cluster time; Infinity if there is none. */
  get earliest(): number {
    return Math.min(this.#relative, this.earliestAbsolute);
  }

  /** The earliest absolute deadline, in cluster time; Infinity if there is none. */
  get earliestAbsolute(): number {
    return this.#absolute - this.#keyspace.context.wallAheadMs;
  }

  /** The record of the hash with the earliest deadline. There must be one. */
  first(): number {
    const tree = this.#tree;
    if (this.earliestAbsolute < this.#relative) seekAbsolute(tree);
    else seekRelative(tree);
    tree.leaf.readKey(tree.leaf.at, key);
    return this.#keyspace.locate(key.bytes, key.from, key.to);
  }

  /**
   * Visits the keys of up to `limit` entries whose deadline has passed at `timeMs`, and returns their number. A hash may
   * be visited twice.
   */
  forEachDue(timeMs: number, limit: number, visit: (key: Span) => void): number {
    if (this.earliest > timeMs) return 0;
    const tree = this.#tree;
    const { wallAheadMs } = this.#keyspace.context;
    const count = Math.min(limit, countPassed(tree, timeMs, wallAheadMs));
    const first = rankOfFirstPassed(tree, timeMs, wallAheadMs);
    for (let i = 0; i < count; i++) {
      tree.seekRank(first + i);
      tree.leaf.readKey(tree.leaf.at, key);
      visit(key);
    }
    return count;
  }

  /** Adds a hash with its current deadlines. */
  enter(handle: number): void {
    const changed = this.#forEach(handle, (exists) => {
      if (!exists) this.#tree.insert(entry);
      return !exists;
    });
    if (changed) this.size++;
  }

  /** Removes a hash. Its deadlines must be the same as at `enter`. */
  leave(handle: number): void {
    const changed = this.#forEach(handle, (exists) => {
      if (exists) this.#tree.remove();
      return exists;
    });
    if (changed) this.size--;
  }

  /**
   * Seeks each index entry of a hash (one per deadline kind) and calls `change` there, whether or not the
   * entry exists. Returns whether any call returned true.
   */
  #forEach(handle: number, change: (exists: boolean) => boolean): boolean {
    const { arena, context } = this.#keyspace;
    const tree = this.#tree;
    const { root, height, count } = tree;
    if (context.isUndoable) {
      this.#before ??= { root, height, count, size: this.size };
      this.#keyspace.hasUncommitted = true;
    }
    const start = keyStart(arena, handle);
    key.set(bytesOf(arena, handle), start, start + keyLength(arena, handle), viewOfPage(arena, handle));
    let changed = false;
    for (const deadline of earliestOf(this.#keyspace, handle)) {
      if (deadline === 0) continue;
      setDeadline(entry, deadline, key);
      if (change(tree.seek(entry))) changed = true;
    }
    this.#readEarliest();
    return changed;
  }

  #readEarliest(): void {
    this.#relative = seekRelative(this.#tree) || Number.POSITIVE_INFINITY;
    this.#absolute = -seekAbsolute(this.#tree) || Number.POSITIVE_INFINITY;
    endsAt(this.#keyspace.context, this.earliest);
  }

  /** Commits the running transaction. */
  commit(): void {
    this.#before = undefined;
  }

  /** Undoes the running transaction. Call this after `Nodes.undo`. */
  undo(): void {
    if (this.#before === undefined) return;
    const { root, height, count, size } = this.#before;
    this.size = size;
    this.#tree.open(this.#keyspace.nodes, deadlineShape, root, height, count);
    this.#before = undefined;
    this.#readEarliest();
  }

  /** Empties the index. Call this after `Nodes.clear`, which frees its nodes. */
  clear(): void {
    this.size = 0;
    this.#tree.open(this.#keyspace.nodes, deadlineShape, 0, 0, 0);
    this.#before = undefined;
    this.#readEarliest();
  }
}

/** Counts the fields of a hash whose deadline has passed at the cluster time `timeMs`. */
export function countDueFields(keyspace: Keyspace, handle: number, timeMs: number): number {
  const { wallAheadMs } = keyspace.context;
  if (openFields(keyspace, handle)) return countPassed(byDeadline, timeMs, wallAheadMs);
  let due = 0;
  let at = pack.first;
  for (let left = countOf(keyspace.arena, handle); left > 0; left--, at = pack.after(at)) {
    const deadline = pack.deadlineAt(at);
    if (deadline !== 0 && clusterTimeOf(deadline, wallAheadMs) <= timeMs) due++;
  }
  return due;
}

/** Whether all fields of a hash have a deadline that has passed at `timeMs`. Usually it stops at the first field. */
export function areAllFieldsDue(keyspace: Keyspace, handle: number, timeMs: number): boolean {
  const { wallAheadMs } = keyspace.context;
  const count = countOf(keyspace.arena, handle);
  if (openFields(keyspace, handle)) return countPassed(byDeadline, timeMs, wallAheadMs) === count;
  for (let at = pack.first, left = count; left > 0; left--, at = pack.after(at)) {
    const deadline = pack.deadlineAt(at);
    if (deadline === 0 || clusterTimeOf(deadline, wallAheadMs) > timeMs) return false;
  }
  return true;
}

/** Opens `byDeadline` and returns true if a hash is large. Otherwise opens `pack`. */
function openFields({ arena, nodes }: Keyspace, handle: number): boolean {
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle);
  if (isTree(arena, handle)) {
    openTree(byDeadline, nodes, view, start, true);
    return true;
  }
  const count = countOf(arena, handle);
  const end = start + valueLength(arena, handle);
  pack.open(bytesOf(arena, handle), view, start + smallHeadBytes, end, count, smallShapes[kinds.hash]!);
  return false;
}

/** Returns the earliest relative and the earliest absolute field deadline of a hash; 0 for none. */
export function earliestOf(keyspace: Keyspace, handle: number): readonly [span: number, point: number] {
  if (openFields(keyspace, handle)) return [seekRelative(byDeadline), seekAbsolute(byDeadline)];
  const count = countOf(keyspace.arena, handle);
  let relative = 0;
  let absolute = 0;
  let at = pack.first;
  for (let slot = 0; slot < count; slot++, at = pack.after(at)) {
    const deadline = pack.deadlineAt(at);
    if (deadline > 0 && (relative === 0 || deadline < relative)) relative = deadline;
    else if (deadline < 0 && (absolute === 0 || deadline > absolute)) absolute = deadline;
  }
  return [relative, absolute];
}

const byDeadline: Tree = new Tree();
const pack: Pack = new Pack();
const key: Span = new Span();
const entry: Item = new Item();
