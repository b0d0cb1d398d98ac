import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  itemBytesOf,
  kinds,
  layoutOf,
  mayHaveFieldTtls,
  openTree,
  secondShapes,
  writeTrees,
} from "../../storage/trees/head.ts";
import { Item } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import { Tree } from "../../storage/trees/tree.ts";
import { Stream } from "../streams/stream.ts";
import { SecondTree } from "./second-tree.ts";

/** Inserts and removes the stored items of a large collection or stream by rank. The key keeps its revision. */
export class TreeEditor {
  readonly #keyspace: Keyspace;
  readonly #handle: number;
  readonly #kind: number;
  readonly #stream: Stream | undefined;
  readonly #tree: Tree;
  readonly #members = new Tree();
  readonly #second = new SecondTree(this.#members);
  readonly #item = new Item();
  #addedBytes = 0;

  /** Opens a record. `save` must be called before anything else uses the keyspace. */
  constructor(keyspace: Keyspace, handle: number) {
    const { arena, nodes } = keyspace;
    this.#keyspace = keyspace;
    this.#handle = handle;
    this.#kind = layoutOf(arena, handle);
    this.#stream = this.#kind === kinds.stream ? new Stream() : undefined;
    this.#stream?.openRecord(keyspace, handle);
    this.#tree = this.#stream?.tree ?? new Tree();
    const [view, start] = [viewOfPage(arena, handle), valueStart(arena, handle)];
    openTree(this.#tree, nodes, view, start);
    if (secondShapes[this.#kind] !== undefined) openTree(this.#members, nodes, view, start, true);
    if (mayHaveFieldTtls(arena, handle)) keyspace.expiring.leave(handle);
  }

  insert(rank: number, items: Pack): void {
    const [tree, item] = [this.#tree, this.#item];
    // Between two leaves, only the keys of the inner nodes show where a sorted item belongs.
    const seeksEach = this.#kind !== kinds.list;
    tree.seekRank(rank);
    this.#addedBytes += items.end - items.at;
    for (; items.slot < items.count; items.forward()) {
      items.readItem(items.at, item);
      if (seeksEach) tree.seek(item);
      tree.insert(item);
      tree.leaf.forward();
      if (this.#kind === kinds.zset) this.#second.scoreMember(item, this.#seekMember());
      else if (item.deadline !== 0) this.#second.enterDeadline(item);
    }
  }

  remove(rank: number, count: number): void {
    const tree = this.#tree;
    const { leaf } = tree;
    for (let left = count; left > 0; left--) {
      tree.seekRank(rank);
      this.#addedBytes -= leaf.after(leaf.at) - leaf.at;
      if (this.#kind === kinds.hash) this.#second.leaveDeadline(leaf);
      else if (this.#kind === kinds.zset) {
        leaf.readKey(leaf.at, this.#item.key);
        this.#seekMember();
        this.#members.remove();
      }
      tree.remove();
    }
  }

  save(): void {
    const { arena, expiring } = this.#keyspace;
    const handle = this.#handle;
    if (this.#stream !== undefined) {
      this.#stream.save();
      return;
    }
    const bytes = itemBytesOf(arena, handle) + this.#addedBytes;
    writeTrees(arena, handle, this.#kind, this.#tree, this.#members, bytes);
    if (mayHaveFieldTtls(arena, handle)) expiring.enter(handle);
  }

  /** Seeks the current item in the index of a sorted set's members, and returns its hash. */
  #seekMember(): number {
    const { key } = this.#item;
    const hash = this.#keyspace.hashElement(key.bytes, key.from, key.to);
    this.#second.findMember(key, hash);
    return hash;
  }
}
