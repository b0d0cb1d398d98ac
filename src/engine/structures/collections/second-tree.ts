import { setDeadline } from "../../storage/trees/deadline-order.ts";
import { Item, type Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import type { Tree } from "../../storage/trees/tree.ts";

/**
 * Maintains the secondary index of a large collection. Its contents depend on the type:
 *
 *     sorted set   all members by hash, with their scores (the primary tree is ordered by score)
 *     hash         the fields with a TTL, by deadline (storage/trees/deadline-order.ts)
 */
export class SecondTree {
  readonly #tree: Tree;
  /** Whether the last `findMember` call found its member. */
  #isMember = false;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /** Seeks a member of a sorted set. `scoreMember` then writes at the position found. */
  findMember(key: Span, hash: number): boolean {
    entry.high = hash;
    entry.key.assign(key);
    this.#isMember = this.#tree.seek(entry);
    return this.#isMember;
  }

  /** Stores an item's score for the member that `findMember` was just called for. */
  scoreMember({ high, low, key }: Item, hash: number): void {
    entry.high = hash;
    entry.key.assign(key);
    scoreView.setInt32(0, high, true);
    scoreView.setInt32(4, low, true);
    if (this.#isMember) this.#tree.replace(entry);
    else this.#tree.insert(entry);
  }

  /** Adds a hash field to the deadline order. */
  enterDeadline({ key, deadline }: Item): void {
    setDeadline(entry, deadline, key);
    this.#tree.seek(entry);
    this.#tree.insert(entry);
  }

  /** Removes the hash field at the pack's cursor from the deadline order, if it has a deadline. */
  leaveDeadline(pack: Pack): void {
    const deadline = pack.deadlineAt(pack.at);
    if (deadline === 0) return;
    pack.readKey(pack.at, entry.key);
    setDeadline(entry, deadline, entry.key);
    if (this.#tree.seek(entry)) this.#tree.remove();
  }
}

/** Scratch item for searching and writing the tree. */
const entry: Item = new Item();
const score: Buffer = Buffer.alloc(8);
const scoreView: DataView = new DataView(score.buffer, score.byteOffset, 8);
entry.value.set(score, 0, 8, scoreView);
