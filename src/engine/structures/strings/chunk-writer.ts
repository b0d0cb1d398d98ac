import { copyBytes } from "../../../base/words.ts";
import { stepsPerLookup, stepsPerNewChunk } from "../../costs.ts";
import { valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  kinds,
  openTree,
  treeHeadBytes,
  treeShapes,
  writeChunkedHead,
  writeTrees,
} from "../../storage/trees/head.ts";
import { Item } from "../../storage/trees/item.ts";
import { nodeHeaderBytes } from "../../storage/trees/node.ts";
import { Tree } from "../../storage/trees/tree.ts";
import type { CommandContext } from "../command-context.ts";
import { chunkBytes, chunkNodeBytes } from "./string-reader.ts";

/** Writes the chunks of a string. Call `open`, then `write`, and finally one of `put`, `update` and `save`. */
export class ChunkWriter {
  readonly #tree = new Tree();
  #x!: CommandContext;

  /** Opens the chunked string of a record, or with handle 0, a new one that belongs to no key yet. */
  open(x: CommandContext, handle: number = 0): this {
    const { arena, nodes } = x.keyspace;
    this.#x = x;
    if (handle === 0) this.#tree.open(nodes, treeShapes[kinds.chunked]!, 0, 0, 0);
    else openTree(this.#tree, nodes, viewOfPage(arena, handle), valueStart(arena, handle));
    return this;
  }

  /** Writes bytes[from, to) at `offset`. Zero bytes in a gap allocate nothing. */
  write(offset: number, bytes: Buffer, from: number, to: number): this {
    const tree = this.#tree;
    const { leaf } = tree;
    for (let start = from, end = from; start < to; start = end) {
      const position = offset + start - from;
      const within = position % chunkBytes;
      end = Math.min(to, start + chunkBytes - within);
      this.#x.extraWork += stepsPerLookup;
      blank.high = Math.floor(position / chunkBytes);
      if (tree.seek(blank)) this.#makeWritable();
      else if (bytes.compare(zeros, 0, end - start, start, end) === 0) continue;
      else this.#insertBlank();
      copyBytes(bytes, start, end, leaf.bytes, leaf.end - chunkBytes + within);
    }
    return this;
  }

  /** Replaces the key in argument `key` with the new string, and returns its record. */
  put(key: number, length: number, deadline: number = 0): number {
    const { args, keyspace } = this.#x;
    const [from, to] = [args.start[key]!, args.end[key]!];
    return this.save(keyspace.putCollection(args.bytes, from, to, headBytes, headBytes, deadline), length);
  }

  /** Stores the string as the next version of a record, which keeps its TTL and lease. Returns the new handle. */
  update(handle: number, length: number): number {
    return this.save(this.#x.keyspace.touchCollection(handle, headBytes, headBytes), length);
  }

  /** Stores the string in a record that `put` or `update` has returned during this command. */
  save(handle: number, length: number): number {
    const tree = this.#tree;
    const { arena } = this.#x.keyspace;
    // Snapshots and merges cannot represent an empty tree.
    if (tree.count === 0) {
      blank.high = Math.floor((length - 1) / chunkBytes);
      this.#insertBlank();
    }
    writeChunkedHead(arena, handle, length);
    writeTrees(arena, handle, kinds.chunked, tree, tree, tree.count * (chunkNodeBytes - nodeHeaderBytes));
    this.#x.changed = true;
    return handle;
  }

  #makeWritable(): void {
    const { context, nodes } = this.#x.keyspace;
    // Only the copy for a rollback is charged, because members take snapshots at different times.
    if (context.isUndoable && nodes.revisionOf(this.#tree.leaf.handle) !== context.revision)
      this.#x.work += chunkNodeBytes;
    this.#tree.edit();
  }

  #insertBlank(): void {
    this.#x.work += stepsPerNewChunk;
    blank.value.set(zeros, 0, chunkBytes);
    this.#tree.insert(blank);
  }
}

const headBytes: number = treeHeadBytes(kinds.chunked);
const zeros: Buffer = Buffer.alloc(chunkBytes);
/** A chunk of zero bytes. Its prefix is set to the index that is searched for or inserted. */
const blank: Item = new Item();
