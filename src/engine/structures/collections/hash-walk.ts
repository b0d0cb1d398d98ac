import { viewOf } from "../../../base/words.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  isTree,
  type Kind,
  kindOf,
  kinds,
  openTree,
  secondShapes,
  treeShapes,
} from "../../storage/trees/head.ts";
import { Item, Span } from "../../storage/trees/item.ts";
import { Pack } from "../../storage/trees/pack.ts";
import { scoreOf } from "../../storage/trees/scores.ts";
import { Tree } from "../../storage/trees/tree.ts";
import { Elements } from "./elements.ts";

/**
 * Iterates over the members of one set or sorted set in the order of their hashes. The set must not change meanwhile, and its tree
 * nodes must not move. Its record may.
 */
export class HashWalk {
  /** The index of the set among those being merged. */
  readonly index: number;
  /** The pack with the current member, which is at `pack.at`. */
  readonly pack: Pack;
  /** The hash of the current member. */
  hash = 0;
  /** The tree of a large set. Undefined for a small set, whose members are all in `pack`. */
  readonly #tree: Tree | undefined;

  /** Opens the set of a record. Call `settle` before the first member is read. */
  constructor(keyspace: Keyspace, handle: number, index: number) {
    const { arena, nodes } = keyspace;
    const kind = kindOf(arena, handle) as Kind;
    this.index = index;
    if (!isTree(arena, handle)) {
      this.pack = inOrder(keyspace, handle, kind);
      return;
    }
    this.#tree = new Tree();
    openTree(this.#tree, nodes, viewOfPage(arena, handle), valueStart(arena, handle), kind === kinds.zset);
    this.#tree.seekRank(0);
    this.pack = this.#tree.leaf;
  }

  /** The score of the current member. As in Redis, members of an unsorted set have the score 1. */
  get score(): number {
    const { pack } = this;
    if (!pack.isValued) return 1;
    const at = pack.after(pack.at) - 8;
    return scoreOf(pack.view.getInt32(at, true), pack.view.getInt32(at + 4, true));
  }

  /** Moves to the next member. Returns false after the last one. */
  next(): boolean {
    this.pack.forward();
    return this.settle();
  }

  /** Returns whether there is a current member, and reads its hash. */
  settle(): boolean {
    const { pack } = this;
    if (pack.slot === pack.count && this.#tree?.settle() !== true) return false;
    this.hash = pack.view.getInt32(pack.at, true);
    return true;
  }

  /** Compares the current members of two sets, and the indexes of the sets if the members are equal. */
  compare(other: HashWalk): number {
    if (this.hash !== other.hash) return this.hash < other.hash ? -1 : 1;
    return this.compareMembers(other) || this.index - other.index;
  }

  /** Compares the current members of two sets bytewise. Used when their hashes are equal. */
  compareMembers(other: HashWalk): number {
    other.pack.readKey(other.pack.at, compared);
    return this.pack.compareKey(this.pack.at, compared);
  }
}

/**
 * Copies the members of a small collection into a new pack, in hash order and in the layout of a tree leaf.
 */
function inOrder(keyspace: Keyspace, handle: number, kind: Kind): Pack {
  const elements = new Elements(kind);
  elements.openRecord(keyspace, handle);
  const { pack: small, count } = elements;
  const order = new Float64Array(count);
  for (let slot = 0; slot < count; slot++, small.forward()) {
    small.readKey(small.at, item.key);
    // Pack the hash and the index into one sort key. Together they fit in a double's 53 bits.
    order[slot] = elements.hashOf(item.key) * slotsMax + slot;
  }
  order.sort();
  const isSorted = kind === kinds.zset;
  const bytes = Buffer.allocUnsafeSlow(small.end - small.first + count * hashAndScoreBytes);
  const pack = new Pack();
  pack.open(bytes, viewOf(bytes), 0, 0, 0, isSorted ? secondShapes[kind]! : treeShapes[kind]!);
  for (const sortKey of order) {
    const hash = Math.floor(sortKey / slotsMax);
    small.toSlot(sortKey - hash * slotsMax);
    small.readItem(small.at, item);
    scoreView.setInt32(0, item.high, true);
    scoreView.setInt32(4, item.low, true);
    item.value.set(score, 0, 8, scoreView);
    item.high = hash;
    // Members with the same hash are in the order of their bytes.
    pack.toSlot(pack.count);
    while (pack.slot > 0) {
      pack.back();
      if (pack.compare(pack.at, item) > 0) continue;
      pack.forward();
      break;
    }
    pack.insert(item);
  }
  pack.toSlot(0);
  return pack;
}

const compared: Span = new Span();
const item: Item = new Item();
const score: Buffer = Buffer.alloc(8);
const scoreView: DataView = viewOf(score);
/** An exclusive upper bound for the number of elements in a small collection. */
const slotsMax = 65_536;
/** Bytes for a hash (4) and a length-prefixed score (9): a bound on how much the copy adds per member. */
const hashAndScoreBytes = 13;
