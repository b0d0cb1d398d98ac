import { writeU32 } from "../../../base/numbers.ts";
import type { State } from "../../state/state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, deadlineOf, keyStart, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  isTree,
  kinds,
  layoutOf,
  mayHaveFieldTtls,
  openTree,
  smallHeadBytes,
  smallShapes,
  treeShapes,
} from "../../storage/trees/head.ts";
import type { Hold } from "../../storage/trees/held-nodes.ts";
import type { Shape } from "../../storage/trees/item.ts";
import { Tree } from "../../storage/trees/tree.ts";
import { headBytesMax, savedLength, writeHead } from "../chunk.ts";
import { accessBytes, type BatchWriter, idleUnitMs, operations, spliceHeaderBytes } from "./batch.ts";
import { rebaseDeadline, rebaseItems } from "./rebase.ts";
import { diffLeaves, type Leaves, leavesOf, type Run } from "./tree-diff.ts";

/** A collection with fewer leaves is sent whole after each change, which saves remembering them. */
const diffedLeavesMin = 8;
/** The cost of inserting or removing an item at the target, as an equivalent number of bytes. */
const itemCost = 16;
const removalsPerSplice = 1_024;

/**
 * Encodes keys of database 0 for a merge. Of a large collection that it has written before, it writes only the
 * changed leaves, so that a long and busy queue does not prolong the freeze.
 */
export class KeyExporter {
  readonly #state: State;
  readonly #keyspace: Keyspace;
  readonly #batch: BatchWriter;
  readonly #offsetMs: number;
  /** The written version of each large collection, by key. */
  readonly #written = new Map<string, Leaves>();
  /** Keeps all written nodes copy-on-write, and preserves those of the collection that is being written. */
  #hold: Hold;

  constructor(state: State, batch: BatchWriter, offsetMs: number) {
    this.#state = state;
    this.#keyspace = state.keyspaces[0]!;
    this.#batch = batch;
    this.#offsetMs = offsetMs;
    this.#hold = this.#keyspace.nodes.beginRead(state.revision);
  }

  /** Writes the current version of a key, or its deletion. Yields when the batch is full. */
  *write(key: Buffer): Generator<void, void> {
    const handle = this.#keyspace.locate(key, 0, key.length);
    if (handle === 0) {
      this.#batch.begin(operations.delete);
      this.#batch.append(key);
    } else if (isTree(this.#keyspace.arena, handle)) return yield* this.#writeTree(key, handle);
    else this.#writeRecord(operations.put, handle);
    if (this.#written.size > 0) this.#written.delete(key.toString("latin1"));
  }

  close(): void {
    this.#keyspace.nodes.endRead(this.#hold);
    this.#state.databases.retireUnused(this.#keyspace);
  }

  #writeRecord(operation: number, handle: number): void {
    const { arena } = this.#keyspace;
    const batch = this.#batch;
    const deadline = rebaseDeadline(deadlineOf(arena, handle), this.#offsetMs);
    const length = savedLength(arena, handle);
    batch.begin(operation);
    const at = batch.extend(headBytesMax);
    batch.end = at + writeHead(batch.bytes, at, 0, arena, handle, deadline);
    batch.append(bytesOf(arena, handle), keyStart(arena, handle), valueStart(arena, handle) + length);
    if (mayHaveFieldTtls(arena, handle) && !isTree(arena, handle))
      this.#rebaseFrom(batch.end - length + smallHeadBytes, smallShapes[kinds.hash]!);
    if (operation === operations.put) this.#writeAccess(handle);
  }

  #writeAccess(handle: number): void {
    const { accesses, now } = this.#state;
    const kind = accesses.kinds[this.#keyspace.db];
    if (kind === undefined) return;
    const hash = this.#keyspace.hashOf(handle);
    const isLfu = kind === "lfu";
    const value = isLfu
      ? accesses.frequency(this.#keyspace, hash, now)
      : Math.max(0, accesses.idleMs(this.#keyspace, hash, now)) / idleUnitMs;
    const at = this.#batch.extend(accessBytes);
    this.#batch.bytes[at] = Number(isLfu);
    writeU32(this.#batch.bytes, at + 1, value);
  }

  *#writeTree(key: Buffer, handle: number): Generator<void, void> {
    const { arena, nodes } = this.#keyspace;
    const { revision } = this.#state;
    nodes.endRead(this.#hold);
    this.#hold = nodes.beginRead(revision);
    const tree = new Tree();
    openTree(tree, nodes, viewOfPage(arena, handle), valueStart(arena, handle));
    const shape = treeShapes[layoutOf(arena, handle)]!;
    const name = key.toString("latin1");
    const [before, leaves] = [this.#written.get(name), leavesOf(tree, revision)];
    const diff = before && diffLeaves(nodes, before, leaves);
    if (leaves.handles.length >= diffedLeavesMin) this.#written.set(name, leaves);
    else this.#written.delete(name);
    this.#writeRecord(diff === undefined ? operations.put : operations.update, handle);
    const { kept, removals, insertions } = diff ?? {
      kept: 0,
      removals: [],
      insertions: [{ rank: 0, count: tree.count }],
    };
    yield* this.#remove(key, kept, removals);
    let size = kept;
    for (const run of insertions) {
      yield* this.#insert(key, size, run, tree, shape);
      size += run.count;
    }
  }

  *#remove(key: Buffer, kept: number, runs: readonly Run[]): Generator<void, void> {
    let size = runs.reduce((sum, { count }) => sum + count, kept);
    for (const { rank, count } of runs)
      for (let left = count; left > 0; left -= removalsPerSplice) {
        const removed = Math.min(left, removalsPerSplice);
        this.#beginSplice(key, size, rank, removed);
        size -= removed;
        if (this.#batch.isFull) yield;
      }
  }

  /** Writes at least one leaf before it yields, because the target cannot store an empty collection. */
  *#insert(key: Buffer, size: number, { rank, count }: Run, tree: Tree, shape: Shape): Generator<void, void> {
    const batch = this.#batch;
    const { leaf } = tree;
    for (let done = 0; done < count;) {
      this.#beginSplice(key, size + done, rank + done, 0);
      const from = batch.end;
      do {
        tree.seekRank(rank + done);
        batch.append(leaf.bytes, leaf.first, leaf.end);
        batch.extraCost += leaf.count * itemCost;
        done += leaf.count;
      } while (done < count && !batch.isFull);
      this.#rebaseFrom(from, shape);
      if (batch.isFull) yield;
    }
  }

  #beginSplice(key: Buffer, size: number, rank: number, removed: number): void {
    const batch = this.#batch;
    batch.begin(operations.splice);
    const at = batch.extend(spliceHeaderBytes);
    for (const [i, value] of [size, rank, removed, key.length].entries())
      writeU32(batch.bytes, at + 4 * i, value);
    batch.append(key);
    batch.extraCost += removed * itemCost;
  }

  #rebaseFrom(from: number, shape: Shape): void {
    rebaseItems(this.#batch.bytes.subarray(from, this.#batch.end), shape, this.#offsetMs);
  }
}
