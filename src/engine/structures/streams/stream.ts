import type { StreamId } from "../../../base/stream-id.ts";
import { stepsPerStreamSearch } from "../../costs.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { isCollection, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { kinds, savedTreeBytes, treeBit, treeHeadBytes, treeShapes } from "../../storage/trees/head.ts";
import { Item, Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import { Tree } from "../../storage/trees/tree.ts";
import type { EngineRules } from "../../version.ts";
import type { CommandContext } from "../command-context.ts";
import { StreamMetadata } from "./metadata.ts";
import { blocksPart, IdKey, noKey } from "./rows.ts";

/**
 * A reusable cursor over one stream: its metadata and its B+ tree. The tree's rows hold groups, consumers,
 * pending entries and blocks of entries, sorted by a number (`part`) and then by key; see rows.ts. Call
 * order:
 *
 *     open ──► seek, seekBlock ──► read `tree.leaf`
 *                              └─► touch ──► change metadata and rows ──► save
 *
 * A stream without entries exists until its key is deleted.
 */
export class Stream {
  readonly metadata: StreamMetadata = new StreamMetadata();
  readonly tree: Tree = new Tree();
  /** The row to search for or to write. */
  readonly row: Item = new Item();
  keyspace!: Keyspace;
  #x!: Pick<CommandContext, "args" | "changed" | "state">;
  /** The handle of the key's record; 0 if the key does not exist. */
  #handle = 0;
  /** Index of the argument that names the key. */
  #key = 0;
  #isTouched = false;
  /** The deadline to set if the key is created; 0 for none. */
  #deadline = 0;

  /** The rules of the command that has opened the stream. */
  get rules(): EngineRules {
    return this.#x.state.rules;
  }

  /** Opens the stream named by the argument at index `key`. Returns false if the key has another type. */
  open(x: CommandContext, key: number): boolean {
    const { args, keyspace } = x;
    this.openNew(x, key);
    // XLEN, the only command without further arguments, does not search.
    if (args.count > 2) x.extraWork += stepsPerStreamSearch;
    return this.openRecord(keyspace, keyspace.find(args.bytes, args.start[key]!, args.end[key]!));
  }

  /**
   * Opens a new empty stream. The next `touch` stores it at the key in argument `key`, replacing any existing
   * value.
   */
  openNew(x: CommandContext, key: number, deadline: number = 0): void {
    this.#x = x;
    this.#key = key;
    this.#isTouched = false;
    this.#deadline = deadline;
    this.openRecord(x.keyspace, 0);
  }

  /** Opens the stream in a record, or an empty one if `handle` is 0. Returns false for another type. */
  openRecord(keyspace: Keyspace, handle: number): boolean {
    this.keyspace = keyspace;
    this.#handle = handle;
    if (handle === 0) {
      this.metadata.clear();
      this.tree.open(keyspace.nodes, shape, 0, 0, 0);
      return true;
    }
    const { arena } = keyspace;
    if (!isCollection(arena, handle)) return false;
    const view = viewOfPage(arena, handle);
    const start = valueStart(arena, handle);
    if ((view.getUint8(start) & 7) !== kinds.stream) return false;
    const height = start + savedTreeBytes(kinds.stream);
    this.metadata.read(view, start + metadataAt);
    this.tree.open(
      keyspace.nodes,
      shape,
      view.getUint32(height + 1, true),
      view.getUint8(height),
      view.getUint32(start + 1, true),
    );
    return true;
  }

  get exists(): boolean {
    return this.#handle !== 0;
  }

  /**
   * Creates the key or gives it its next version, and notifies listeners. Must be called before a command's
   * first change.
   */
  touch(): void {
    if (this.#isTouched) return;
    const { keyspace } = this;
    this.#isTouched = true;
    this.#x.changed = true;
    if (this.exists) {
      this.#handle = keyspace.touchCollection(this.#handle, headBytes, headBytes);
      return;
    }
    const { bytes, start, end } = this.#x.args;
    const [from, to] = [start[this.#key]!, end[this.#key]!];
    this.#handle = keyspace.putCollection(bytes, from, to, headBytes, headBytes, this.#deadline);
    const { arena } = keyspace;
    viewOfPage(arena, this.#handle).setUint8(valueStart(arena, this.#handle), kinds.stream | treeBit);
    this.save();
  }

  /**
   * Wakes the commands that are blocked on the stream, after it has gained an entry or lost a group. Call
   * `touch` first.
   */
  wakeWaiters(): void {
    this.keyspace.observer.ready(this.#handle);
  }

  /**
   * Writes the metadata and the root into the key's record. Must be called after changes. Any change to the
   * pending entries may affect when a blocked XREADGROUP CLAIM can be served, so such commands are woken
   * unless `wakesClaimers` is false.
   */
  save(wakesClaimers: boolean = true): void {
    const { arena } = this.keyspace;
    const { tree } = this;
    const view = viewOfPage(arena, this.#handle);
    const start = valueStart(arena, this.#handle);
    const height = start + savedTreeBytes(kinds.stream);
    view.setUint32(start + 1, tree.count, true);
    this.metadata.write(view, start + metadataAt);
    view.setUint8(height, tree.height);
    view.setUint32(height + 1, tree.root, true);
    if (wakesClaimers && this.metadata.hasDeliveryOrder && this.#isTouched) this.wakeWaiters();
  }

  /** Finds a row. If there is none, moves to where it belongs. */
  seek(part: number, key: Span = noKey): boolean {
    this.row.high = part;
    this.row.key.assign(key);
    return this.tree.seek(this.row);
  }

  /**
   * Whether the cursor is on a row with the number `part`. Call this after `seek` or after moving forward.
   */
  isAt(part: number): boolean {
    if (!this.tree.settle()) return false;
    const { view, at } = this.tree.leaf;
    return view.getInt32(at, true) === part;
  }

  /** Reads the key of the current row, which must be an entry ID, into `id`. Returns `id`. */
  readRowId(id: StreamId): StreamId {
    const { leaf } = this.tree;
    leaf.readKey(leaf.at, rowKey);
    return id.read(rowKey.view, rowKey.from);
  }

  /** Counts the rows whose number is less than `part`. */
  rowsBefore(part: number): number {
    this.seek(part);
    return this.tree.root === 0 ? 0 : this.tree.rank;
  }

  /** Removes all rows with the number `part`. The cost hardly depends on how many there are. */
  removePart(part: number): void {
    const first = this.rowsBefore(part);
    this.tree.removeRange(first, this.rowsBefore(part + 1) - first);
  }

  /** Writes the row that `seek` was just called for. `exists` is the result of that call. */
  write(exists: boolean, value: Span): void {
    this.row.value.assign(value);
    if (exists) this.tree.replace(this.row);
    else this.tree.insert(this.row);
  }

  /** Moves to the last block whose first ID is at most `id`. Returns false if there is none. */
  seekBlock(id: StreamId): boolean {
    return this.seek(blocksPart, idKey.of(id)) || this.backToBlock();
  }

  /** Moves to the block before the current row. Returns false if there is none. */
  backToBlock(): boolean {
    return this.tree.root !== 0 && this.tree.back() && this.isAt(blocksPart);
  }

  /** Moves to the first block. Returns false if there is none. */
  firstBlock(): boolean {
    this.seek(blocksPart);
    return this.isAt(blocksPart);
  }

  /** Moves to the last block. Returns false if there is none. */
  lastBlock(): boolean {
    const { tree } = this;
    if (tree.count === 0) return false;
    tree.seekRank(tree.count - 1);
    return this.isAt(blocksPart);
  }

  /** Appends rows from a snapshot, which must sort after all existing rows. The key keeps its version. */
  append(from: Pack): void {
    const { tree, row } = this;
    tree.seekRank(tree.count);
    for (; from.slot < from.count; from.forward()) {
      from.readItem(from.at, row);
      tree.insert(row);
      tree.leaf.forward();
    }
    this.save();
  }
}

const shape = treeShapes[kinds.stream]!;
const headBytes: number = treeHeadBytes(kinds.stream);
const metadataAt = 5;
const idKey: IdKey = new IdKey();
const rowKey: Span = new Span();
