import { limits } from "../../../base/limits.ts";
import { stepsOfSearch, stepsPerSearchedElement } from "../../costs.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, isCollection, valueLength, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  dropNodes,
  encodingShift,
  itemBytesAt,
  type Kind,
  kinds,
  openTree,
  secondShapes,
  smallHeadBytes,
  smallShapes,
  treeBit,
  treeHeadBytes,
  treeShapes,
  writeTrees,
} from "../../storage/trees/head.ts";
import { Item, type Span } from "../../storage/trees/item.ts";
import { Pack } from "../../storage/trees/pack.ts";
import type { PackIndex } from "../../storage/trees/pack-index.ts";
import { Tree } from "../../storage/trees/tree.ts";
import type { TreeBuilder } from "../../storage/trees/tree-builder.ts";
import { addWork } from "../added-work.ts";
import type { CommandContext } from "../command-context.ts";
import type { NewCollection } from "./new-collection.ts";
import { SecondTree } from "./second-tree.ts";

/**
 * Number of elements that a linear search may visit without being charged extra CPU cost. It equals Redis'
 * largest default listpack size.
 */
const shortPackElements = 512;
/** The most nodes per element in a large collection: a leaf and an inner node in each of two trees. */
const nodesPerElementMax = 4;
/** The cost of a write to a large collection, as a number of searches. A sorted set has two trees to update. */
const searchesPerWrite: Readonly<Record<number, number>> = {
  [kinds.list]: 0,
  [kinds.hash]: 2,
  [kinds.set]: 1,
  [kinds.zset]: 3,
};

/**
 * A reusable cursor over the elements of one collection. A small collection is one contiguous `Pack`; a large
 * one is a B+ tree of packs. Call order:
 *
 *     open ──► find, seekRank ──► read `pack` at `pack.at`, forward, back
 *                             └─► insert, replace, remove        removing the last element deletes the key
 *
 * The first change in a command gives the key its next version and revision, and notifies listeners.
 */
export class Elements {
  readonly kind: Kind;
  /** Number of elements; 0 if the key does not exist. */
  count = 0;
  /** Whether the elements are in a tree. */
  isTree = false;
  /** The pack with the current element: the small collection, or a leaf. */
  pack: Pack;
  /** The element to search for or to write. Methods without an argument use it. */
  readonly item: Item = new Item();
  /**
   * The secondary tree of a large collection: a sorted set's members by hash, or a hash's expiring fields by
   * deadline.
   */
  readonly members: Tree = new Tree();
  keyspace!: Keyspace;

  readonly #second = new SecondTree(this.members);
  readonly #small: Pack = new Pack();
  readonly #tree: Tree = new Tree();
  #x!: Writer;
  /** The handle of the key's record; 0 if the key does not exist. */
  #handle = 0;
  /** Index of the argument that names the key. */
  #key = 0;
  #encoding = 0;
  /** Total bytes of the items in the primary tree. */
  #treeBytes = 0;
  #isTouched = false;
  /**
   * Set while changes go to a private copy of the trees instead of the key's record. See `openPrivateCopy`.
   */
  #privateCopy: "unchanged" | "changed" | undefined = undefined;
  /** The value capacity in bytes that `expect` has reserved for the running command. */
  #expected = 0;
  /** The deadline that the key gets if the first element creates it. */
  #deadline = 0;

  constructor(kind: Kind) {
    this.kind = kind;
    this.pack = this.#small;
  }

  /** Opens the collection named by the argument at index `key`. Returns false if the key has another type. */
  open(x: CommandContext, key: number): boolean {
    const { args, keyspace } = x;
    const isOpen = this.openAt(x, keyspace, keyspace.find(args.bytes, args.start[key]!, args.end[key]!), key);
    if (this.count > shortPackElements && !this.isTree) this.#countSearches(x);
    this.countWrite(x);
    return isOpen;
  }

  /** Adds the CPU cost of changing a large collection, if the command that has opened it is a write. */
  countWrite(x: CommandContext): void {
    if (this.isTree && x.command.isWrite) x.extraWork += searchesPerWrite[this.kind]! * this.searchSteps;
  }

  /** The CPU cost of finding one element, in steps of about 1 ns (costs.ts). */
  get searchSteps(): number {
    if (this.isTree) return stepsOfSearch(this.count);
    return (Math.min(this.count, shortPackElements) * stepsPerSearchedElement) / 2;
  }

  /**
   * Adds to the CPU cost of a single-key command: one linear search of the pack per argument beyond the
   * fourth.
   */
  #countSearches(x: CommandContext): void {
    if (this.kind === kinds.list || x.command.lastKey !== 1 || x.command.keyCount !== undefined) return;
    addWork(x, Math.max(0, x.args.count - 4) * (this.count - shortPackElements) * stepsPerSearchedElement);
  }

  /** Like `open`, for a record that was already looked up. `handle` is 0 if the key does not exist. */
  openAt(x: Writer, keyspace: Keyspace, handle: number, key: number): boolean {
    this.#x = x;
    this.#key = key;
    this.#isTouched = false;
    this.#expected = 0;
    this.#deadline = 0;
    return this.openRecord(keyspace, handle);
  }

  /**
   * Opens an empty collection, for a command that stores a result. Inserting the first element overwrites the
   * key in argument `key` and sets its `deadline` (0 for none). If nothing is inserted, the key is unchanged.
   */
  openNew(x: CommandContext, key: number, deadline: number = 0): void {
    const { args, keyspace } = x;
    keyspace.observer.overwriting(args.bytes, args.start[key]!, args.end[key]!);
    this.openAt(x, keyspace, 0, key);
    this.#deadline = deadline;
  }

  /**
   * Opens the large collection that `other` has open, for a write that spans several time slices. Such a
   * write runs as a transaction, so it changes copies of the nodes. Readers see the old nodes until
   * `publish`. Not for hashes.
   */
  openPrivateCopy(x: Writer, other: Elements): void {
    this.openAt(x, other.keyspace, other.#handle, other.#key);
    this.#privateCopy = "unchanged";
  }

  /** Stores the changes made since `openPrivateCopy` in the key. */
  publish(): void {
    const privateCopy = this.#privateCopy;
    if (privateCopy === undefined) return;
    this.#privateCopy = undefined;
    // Look up the key again, since its record may have moved before the write's first time slice.
    const { args } = this.#x;
    this.#handle = this.keyspace.locate(args.bytes, args.start[this.#key]!, args.end[this.#key]!);
    if (privateCopy === "unchanged") return;
    this.touch();
    this.#saveTree();
  }

  /** Opens the collection of a record to read it. */
  openRecord(keyspace: Keyspace, handle: number): boolean {
    this.keyspace = keyspace;
    this.#handle = handle;
    this.#encoding = 0;
    this.isTree = false;
    this.count = 0;
    if (handle === 0) return true;
    const { arena } = keyspace;
    if (!isCollection(arena, handle)) return false;
    const view = viewOfPage(arena, handle);
    const start = valueStart(arena, handle);
    const form = view.getUint8(start);
    if ((form & 7) !== this.kind) return false;
    this.#encoding = form >>> encodingShift;
    if ((form & treeBit) === 0) {
      this.#openSmall();
      return true;
    }
    this.isTree = true;
    openTree(this.#tree, keyspace.nodes, view, start);
    this.count = this.#tree.count;
    this.#treeBytes = view.getFloat64(start + itemBytesAt(this.kind), true);
    this.pack = this.#tree.leaf;
    if (secondShapes[this.kind] !== undefined) openTree(this.members, keyspace.nodes, view, start, true);
    return true;
  }

  /** The handle of the key's record; 0 if the key does not exist. Valid until the next change. */
  get handle(): number {
    return this.#handle;
  }

  /**
   * The encoding that Redis' default thresholds would give the collection, as an index into the encoding
   * names of its type (for a set: 0 intset, 1 listpack, 2 hashtable).
   */
  get encoding(): number {
    return this.#encoding;
  }

  /** The total stored size of the elements in bytes. */
  get bytes(): number {
    if (this.isTree) return this.#treeBytes;
    return this.count === 0 ? 0 : this.#small.end - this.#small.first;
  }

  /** How many of `count` elements from `rank` on fit in `bytes`. The cursor is invalid afterwards. */
  countWithin(rank: number, count: number, bytes: number): number {
    if (this.bytes <= bytes) return count;
    this.seekRank(rank);
    for (let passed = 0, spaceBytes = bytes; passed < count && this.isAtElement;) {
      const { pack } = this;
      const { at, slot } = pack;
      if (pack.end - at <= spaceBytes) pack.toSlot(pack.count);
      else pack.forward();
      spaceBytes -= pack.at - at;
      if (spaceBytes < 0) return passed;
      passed += pack.slot - slot;
    }
    return count;
  }

  /** Reserves capacity for `bytes` that the command is about to add. */
  expect(bytes: number): void {
    if (this.isTree) return;
    const before = this.#handle === 0 ? smallHeadBytes : valueLength(this.keyspace.arena, this.#handle);
    this.#expected = Math.min(before + bytes, limits.smallCollectionBytesMax);
  }

  /** The number of elements before the current one. */
  get rank(): number {
    return this.isTree ? this.#tree.rank : this.#small.slot;
  }

  /** Moves to the element with this rank. Rank `count` is the position after the last one. */
  seekRank(rank: number): void {
    if (this.isTree) this.#tree.seekRank(rank);
    else if (this.count > 0) this.#small.toSlot(rank);
  }

  /**
   * Finds the element with the key, and for a sorted set also the score, of `item`. If there is none, moves to where the item
   * belongs. Not for lists.
   */
  find(): boolean {
    if (this.count === 0) return false;
    if (this.isTree) {
      this.#setHash(this.item);
      return this.#tree.seek(this.item);
    }
    return this.kind === kinds.zset ? this.#small.seek(this.item) : this.#small.search(this.item.key);
  }

  /** Moves to the first element of a large set or hash whose hash value is at least `hash`. */
  seekHash(hash: number): void {
    const { item } = this;
    item.high = hash;
    item.key.to = item.key.from;
    this.#tree.seek(item);
  }

  /** The hash of the current element of a large set or hash. */
  get hash(): number {
    return this.pack.view.getInt32(this.pack.at, true);
  }

  /**
   * Whether the cursor is on an element. Call this after `forward`, `seekRank` or `find`, which can stop at
   * the end of a leaf; it then advances to the next leaf.
   */
  get isAtElement(): boolean {
    if (this.isTree) return this.#tree.settle();
    return this.count > 0 && this.#small.slot < this.#small.count;
  }

  forward(): void {
    this.pack.forward();
  }

  /** Moves to the element before the current one. Returns false before the first one. */
  back(): boolean {
    if (this.isTree) return this.#tree.back();
    if (this.#small.slot === 0) return false;
    this.#small.back();
    return true;
  }

  /** Inserts `item` before the current element, and leaves the cursor on it. */
  insert(): void {
    const { item } = this;
    if (this.#handle === 0) this.#create();
    const wasTree = this.isTree;
    if (!wasTree) {
      const bytes = this.#small.bytesFor(item);
      const size = smallHeadBytes + this.#small.end - this.#small.first + bytes;
      if (size <= limits.smallCollectionBytesMax) {
        this.#resize(size);
        this.#small.insert(item);
        this.#saveSmall();
        return;
      }
      this.#convertToTree();
    }
    this.touch();
    this.#tree.insert(item);
    this.#treeBytes += this.pack.bytesFor(item);
    if (wasTree) this.#enter(item);
    else this.#enterNew(item);
    this.#saveTree();
  }

  /** Replaces the current element with `item`, which has the same position in the order. */
  replace(): void {
    this.touch();
    if (this.isTree) {
      if (this.kind === kinds.hash) this.#second.leaveDeadline(this.pack);
      this.#treeBytes += this.pack.bytesFor(this.item) - this.#bytesOfNext(1);
      this.#tree.replace(this.item);
      this.#enter(this.item);
      this.#saveTree();
      return;
    }
    if (this.#small.overwrite(this.item)) return;
    this.#small.remove();
    this.count--;
    this.insert();
  }

  /**
   * Gives the current element of a sorted set the score of `item`, which is the same member, and moves it to
   * its new position.
   */
  move(): void {
    const { item } = this;
    this.touch();
    if (!this.isTree) {
      this.#small.remove();
      this.#small.seek(item);
      this.#small.insert(item);
      return;
    }
    const tree = this.#tree;
    if (this.#keepsOrder()) tree.replace(item);
    else {
      tree.remove();
      tree.seek(item);
      tree.insert(item);
    }
    this.#enter(item);
    this.#saveTree();
  }

  /**
   * Whether `item` has a higher score but still sorts before the next element, as is common with counters.
   */
  #keepsOrder(): boolean {
    const { leaf } = this.#tree;
    if (this.count === 1) return true;
    if (leaf.slot + 1 === leaf.count || leaf.compare(leaf.at, this.item) > 0) return false;
    return leaf.compare(leaf.after(leaf.at), this.item) > 0;
  }

  /**
   * Removes up to `limit` elements from the current one on, within the same pack, and returns their number.
   * The cursor is invalid afterwards. Removing the last element deletes the key. Hash fields must be removed
   * one at a time.
   */
  remove(limit: number = 1): number {
    this.touch();
    if (this.isTree) {
      if (this.kind === kinds.hash) this.#second.leaveDeadline(this.pack);
      this.#treeBytes -= this.#bytesOfNext(limit);
      const removed = this.#tree.remove(limit);
      this.#saveTree();
      return removed;
    }
    const removed = Math.min(limit, this.#small.count - this.#small.slot);
    this.#small.remove(removed - 1);
    if (this.#small.count > 0) this.#resize(smallHeadBytes + this.#small.end - this.#small.first);
    this.#saveSmall();
    return removed;
  }

  /** The size of up to `limit` elements from the current one on, within its pack. */
  #bytesOfNext(limit: number): number {
    const { pack } = this;
    if (limit >= pack.count - pack.slot) return pack.end - pack.at;
    let end = pack.at;
    for (let left = limit; left > 0; left--) end = pack.after(end);
    return end - pack.at;
  }

  /**
   * Raises the encoding that OBJECT ENCODING reports. Lower values are ignored, since Redis never converts
   * back to a more compact encoding.
   */
  raiseEncoding(encoding: number): void {
    if (encoding <= this.#encoding) return;
    this.#encoding = encoding;
    if (this.#handle === 0 || this.count === 0) return;
    // SADD calls this before `touch`, even if it adds nothing, so the record may still have its old revision. A rollback
    // then keeps the new encoding. Log entries must replay that way, but a dry run must change only a copy.
    if (this.keyspace.context.isDryRun) this.touch();
    else this.keyspace.saver?.finishKey(this.#handle);
    this.#writeForm();
  }

  /**
   * Removes all elements and the key. Unlike `clear`, it notifies listeners of a change before the deletion.
   */
  empty(): void {
    this.publish();
    this.touch();
    this.clear();
  }

  /** Removes the key with all its elements. */
  clear(): void {
    this.#x.changed = true;
    this.keyspace.removeEmptied(this.#handle);
    this.#handle = 0;
    this.count = 0;
    this.isTree = false;
  }

  /** Appends elements from a snapshot, which must sort after all existing ones. The key keeps its version. */
  append(from: Pack): void {
    const tree = this.#tree;
    tree.seekRank(tree.count);
    this.#treeBytes += from.end - from.at;
    for (; from.slot < from.count; from.forward()) {
      from.readItem(from.at, moving);
      tree.insert(moving);
      tree.leaf.forward();
      this.#enterNew(moving);
    }
    this.#saveTree();
  }

  /**
   * Replaces all elements of a large collection with those of `made`, as one more change of the running
   * command. Not for hashes with field TTLs.
   */
  replaceAll(made: NewCollection): void {
    this.touch();
    made.end();
    const { keyspace, count } = this;
    dropNodes(keyspace, this.#handle);
    // Free the old nodes now, so that repeated commands do not pile up dropped trees.
    keyspace.nodes.collectGarbage(nodesPerElementMax * count);
    writeTrees(keyspace.arena, this.#handle, this.kind, made.elements, made.members, made.elements.bytes);
    this.openRecord(keyspace, this.#handle);
  }

  /**
   * Replaces the member index of a large sorted set. The caller must then remove the elements that the new
   * index lacks, without calling `removeMember`.
   */
  replaceMembers(index: TreeBuilder): void {
    this.touch();
    index.end();
    const { nodes } = this.keyspace;
    const shape = secondShapes[this.kind]!;
    nodes.drop(this.members.root, this.members.height, shape);
    this.members.open(nodes, shape, index.root, index.height, index.count);
  }

  /** Finds an element of a small collection by its key alone. The search is linear unless there is an `index`. */
  searchSmall(key: Span, index?: PackIndex): boolean {
    return index === undefined ? this.#small.search(key) : index.search(this.#small, key);
  }

  /**
   * Gives the key its next version and notifies listeners. Must be called before a command's first change.
   */
  touch(): void {
    if (this.#isTouched) return;
    if (this.#privateCopy !== undefined) this.#privateCopy = "changed";
    else this.#resize(valueLength(this.keyspace.arena, this.#handle));
  }

  /** Resizes the record's value, and reopens a small collection if the record has moved. */
  #resize(size: number): void {
    const { keyspace } = this;
    const before = this.#handle;
    const grows = size > valueLength(keyspace.arena, before);
    const spaceBytes = grows ? Math.max(this.#expected, size + (size >> 3)) : this.#expected;
    if (this.#isTouched) this.#handle = keyspace.resizeCollection(before, size, spaceBytes);
    else this.#handle = keyspace.touchCollection(before, size, spaceBytes);
    this.#isTouched = true;
    this.#x.changed = true;
    if (!this.isTree && this.#handle !== before) this.#reopenSmall();
  }

  #create(): void {
    const { args } = this.#x;
    const [from, to] = [args.start[this.#key]!, args.end[this.#key]!];
    this.#handle = this.keyspace.putCollection(
      args.bytes,
      from,
      to,
      smallHeadBytes,
      Math.max(this.#expected, smallHeadBytes + this.#itemBytes()),
      this.#deadline,
    );
    this.#isTouched = true;
    this.#x.changed = true;
    this.#writeForm();
    viewOfPage(this.keyspace.arena, this.#handle).setUint16(
      valueStart(this.keyspace.arena, this.#handle) + 1,
      0,
      true,
    );
    this.#openSmall();
  }

  #itemBytes(): number {
    const bytes = this.item.key.length + this.item.value.length + 20;
    return bytes <= limits.smallCollectionBytesMax ? bytes : 0;
  }

  #openSmall(): void {
    const { arena } = this.keyspace;
    const handle = this.#handle;
    const view = viewOfPage(arena, handle);
    const start = valueStart(arena, handle);
    this.count = view.getUint16(start + 1, true);
    const end = start + valueLength(arena, handle);
    this.#small.open(
      bytesOf(arena, handle),
      view,
      start + smallHeadBytes,
      end,
      this.count,
      smallShapes[this.kind]!,
    );
    this.pack = this.#small;
  }

  /** Points the pack at the moved record, keeping the cursor. */
  #reopenSmall(): void {
    const { arena } = this.keyspace;
    this.#small.moveTo(
      bytesOf(arena, this.#handle),
      viewOfPage(arena, this.#handle),
      valueStart(arena, this.#handle) + smallHeadBytes,
    );
  }

  #saveSmall(): void {
    const { count } = this.#small;
    this.count = count;
    const { arena } = this.keyspace;
    viewOfPage(arena, this.#handle).setUint16(valueStart(arena, this.#handle) + 1, count, true);
    if (count === 0) this.clear();
  }

  #saveTree(): void {
    const tree = this.#tree;
    this.count = tree.count;
    if (this.#privateCopy !== undefined) return;
    writeTrees(this.keyspace.arena, this.#handle, this.kind, tree, this.members, this.#treeBytes);
    if (tree.count === 0) this.clear();
  }

  #writeForm(): void {
    const { arena } = this.keyspace;
    const form = this.kind | (this.isTree ? treeBit : 0) | (this.#encoding << encodingShift);
    viewOfPage(arena, this.#handle).setUint8(valueStart(arena, this.#handle), form);
  }

  /** Converts a small collection that has grown too large to a tree, and seeks the position of `item`. */
  #convertToTree(): void {
    const small = this.#small;
    const tree = this.#tree;
    const { slot, count } = small;
    const { nodes } = this.keyspace;
    tree.open(nodes, treeShapes[this.kind]!, 0, 0, 0);
    const second = secondShapes[this.kind];
    if (second !== undefined) this.members.open(nodes, second, 0, 0, 0);
    small.toSlot(0);
    this.#treeBytes = 0;
    for (; small.slot < count; small.forward()) {
      small.readItem(small.at, moving);
      if (this.kind === kinds.list) tree.seekRank(tree.count);
      else {
        this.#setHash(moving);
        tree.seek(moving);
      }
      tree.insert(moving);
      this.#treeBytes += tree.leaf.bytesFor(moving);
      this.#enterNew(moving);
    }
    this.isTree = true;
    this.pack = tree.leaf;
    this.#expected = 0;
    this.#resize(treeHeadBytes(this.kind));
    this.#writeForm();
    if (this.kind === kinds.list) tree.seekRank(slot);
    else {
      this.#setHash(this.item);
      tree.seek(this.item);
    }
  }

  /** Sets the sort prefix of an item to its hash, by which large sets and hashes are ordered. */
  #setHash(item: Item): void {
    if (this.kind !== kinds.zset) item.high = this.hashOf(item.key);
  }

  /** The hash of an element, by which sets, hashes and the members of sorted sets are ordered. */
  hashOf({ bytes, from, to }: Span): number {
    return this.keyspace.hashElement(bytes, from, to);
  }

  /**
   * Seeks a member of a large sorted set in the tree of members. Call this before `insert`, `replace` and
   * `removeMember`, which change that tree at the position found.
   */
  findMember(key: Span): boolean {
    return this.#second.findMember(key, this.hashOf(key));
  }

  /** Removes the member that was found from the tree of members. */
  removeMember(): void {
    this.touch();
    this.members.remove();
  }

  /** Seeks the position of an element in the second tree, and adds it there. */
  #enterNew(item: Item): void {
    if (this.kind === kinds.zset) this.findMember(item.key);
    this.#enter(item);
  }

  /**
   * Adds an element to the second tree if it belongs there. For a sorted set, `findMember` must have been
   * called.
   */
  #enter(item: Item): void {
    if (this.kind === kinds.zset) this.#second.scoreMember(item, this.hashOf(item.key));
    else if (item.deadline !== 0) this.#second.enterDeadline(item);
  }
}

/** The parts of the running command that a collection needs in order to write. */
export type Writer = Pick<CommandContext, "args" | "changed">;

const moving: Item = new Item();
