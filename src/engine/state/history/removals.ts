import { u48Max } from "../../../base/numbers.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { PagePool } from "../../storage/memory/pages.ts";
import { Item, type Shape, Span } from "../../storage/trees/item.ts";
import { SideTree } from "../../storage/trees/side-tree.ts";
import { RowKey, readNumber, readText } from "../tables/row-key.ts";

/**
 * An index of the journal entries that removed a key, ordered by key and revision. A read of the past starts at
 * a key's record, which a removed key no longer has. Snapshots omit the index, since it follows from the journal.
 */
export class Removals {
  readonly #side: SideTree;
  readonly #context: ApplyContext;

  constructor(pages: PagePool, context: ApplyContext) {
    this.#side = new SideTree(pages, removalShape, context);
    this.#context = context;
  }

  get residentBytes(): number {
    return this.#side.residentBytes;
  }

  get usedBytes(): number {
    return this.#side.usedBytes;
  }

  add(key: Span, revision: number, position: number): void {
    this.#beforeChange();
    if (this.#seek(key, revision)) return;
    item.value.assign(value.clear().number(position));
    this.#side.tree.insert(item);
  }

  delete(key: Span, revision: number): void {
    this.#beforeChange();
    if (this.#seek(key, revision)) this.#side.tree.remove();
  }

  /** The journal position of a key's first removal after a revision; -1 if there is none. */
  firstAfter(key: Span, revision: number): number {
    const { tree } = this.#side;
    if (tree.count === 0) return -1;
    this.#seek(key, revision + 1);
    if (!tree.settle()) return -1;
    tree.leaf.readKey(tree.leaf.at, found);
    if (!found.beginsWith(sought, sought.length - revisionBytes)) return -1;
    tree.leaf.readValue(tree.leaf.at, found);
    return readNumber(found, 0);
  }

  /** The first key with a removal that is at least `key`, or greater if `isExclusive`; undefined if there is none. */
  nextKey(key: Span, isExclusive: boolean): Buffer | undefined {
    const { tree } = this.#side;
    if (tree.count === 0) return undefined;
    this.#seek(key, isExclusive ? u48Max : 0);
    if (!tree.settle()) return undefined;
    tree.leaf.readKey(tree.leaf.at, found);
    return readText(found, 0);
  }

  /** Does one step of defragmentation. Returns whether there was work. */
  compact(): boolean {
    return this.#side.compact();
  }

  commit(): void {
    this.#side.commit();
  }

  undo(): void {
    this.#side.undo();
  }

  clear(): void {
    this.#side.clear();
  }

  #beforeChange(): void {
    if (this.#context.isUndoable) this.#side.beforeChange();
  }

  #seek({ bytes, from, to }: Span, revision: number): boolean {
    item.key.assign(sought.clear().text(bytes, from, to).number(revision));
    return this.#side.tree.seek(item);
  }
}

/** Every item has a prefix of 0, because a tree without prefixes is treated as an unordered list. */
const removalShape: Shape = { prefixBytes: 4, isValued: true };
const revisionBytes = 6;
const item: Item = new Item();
const sought: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
