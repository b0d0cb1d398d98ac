import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  encodingShift,
  type Kind,
  secondShapes,
  treeBit,
  treeHeadBytes,
  treeShapes,
  writeTrees,
} from "../../storage/trees/head.ts";
import { TreeBuilder } from "../../storage/trees/tree-builder.ts";
import type { CommandContext } from "../command-context.ts";

/**
 * Builds a large collection outside the keyspace, possibly over several time slices. `put` then overwrites
 * the key with it; readers see the old value until then.
 */
export class NewCollection {
  /** Builds the primary tree, which holds the elements in order. */
  readonly elements: TreeBuilder;
  /** For a sorted set, builds the secondary tree: its members by hash, with their scores as values. */
  readonly members: TreeBuilder;
  readonly #kind: Kind;

  constructor({ nodes }: Keyspace, kind: Kind) {
    this.#kind = kind;
    this.elements = new TreeBuilder(nodes, treeShapes[kind]!);
    this.members = new TreeBuilder(nodes, secondShapes[kind] ?? treeShapes[kind]!);
  }

  /** Finishes the trees. The collection must have at least one element. */
  end(): void {
    this.elements.end();
    if (this.members.count > 0) this.members.end();
  }

  /** Stores the collection at the key in argument `key`. It must have at least one element. */
  put(x: CommandContext, key: number, encoding: number, deadline: number = 0): void {
    const { args, keyspace } = x;
    const { arena } = keyspace;
    const bytes = treeHeadBytes(this.#kind);
    this.end();
    keyspace.observer.overwriting(args.bytes, args.start[key]!, args.end[key]!);
    const handle = keyspace.putCollection(
      args.bytes,
      args.start[key]!,
      args.end[key]!,
      bytes,
      bytes,
      deadline,
    );
    viewOfPage(arena, handle).setUint8(
      valueStart(arena, handle),
      this.#kind | treeBit | (encoding << encodingShift),
    );
    writeTrees(arena, handle, this.#kind, this.elements, this.members, this.elements.bytes);
    x.changed = true;
  }
}
