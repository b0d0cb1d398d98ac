import assert from "node:assert/strict";
import { test } from "node:test";
import { newPagePool } from "../../../../test/support/engine/page-pool.ts";
import { pagesAmple } from "../memory/demand.ts";
import { pageBytes } from "../memory/pages.ts";
import { kinds, treeShapes } from "./head.ts";
import { Item } from "./item.ts";
import { Node, nodeHeaderBytes } from "./node.ts";
import { Nodes } from "./nodes.ts";
import { TreeBuilder } from "./tree-builder.ts";

const shape = treeShapes[kinds.set]!;
/** A page has 64 slots of this size. */
const slot = 16_384;

/** The nodes of some trees under memory pressure. The defragmenter visits `treesPerCursor` trees at a time. */
class Forest {
  isTight = true;
  treesPerCursor = 1;
  saver: { revision: number } | undefined;
  readonly context = { revision: 1, isUndoable: false };
  trees: { root: number; height: number }[] = [];
  /** The cursor of each step that has visited trees. */
  readonly cursors: number[] = [];
  readonly #pool = newPagePool();
  readonly nodes: Nodes = new Nodes(this.#pool, this, this, (cursor, move) => {
    this.cursors.push(cursor);
    const next = cursor + this.treesPerCursor;
    for (const tree of this.trees.slice(cursor, next)) tree.root = move(tree.root, tree.height, shape);
    return next < this.trees.length ? next : -1;
  });

  /** Adds `count` trees that consist of one full leaf, and deletes those that `keeps` rejects. */
  addLeaves(count: number, keeps: (index: number) => boolean = () => true, bytes: number = slot): this {
    const roots = Array.from({ length: count }, () => this.resize(this.nodes.allocate(bytes), bytes).handle);
    for (const [i, root] of roots.entries())
      if (keeps(i)) this.trees.push({ root, height: 0 });
      else this.nodes.release(root);
    return this;
  }

  /** Adds sets with one member in each leaf, whose slot has `bytes`. Three free slots follow each leaf. */
  addSets(lengths: readonly number[], bytes: number): this {
    const [item, gaps] = [new Item(), [] as number[]];
    const member = Buffer.alloc(bytes - 48);
    item.key.set(member, 0, member.length);
    for (const length of lengths) {
      const builder = new TreeBuilder(this.nodes, shape);
      for (item.high = 0; item.high < length; item.high++) {
        builder.add(item);
        gaps.push(...[1, 2, 3].map(() => this.nodes.allocate(bytes)));
      }
      builder.end();
      this.trees.push({ root: builder.root, height: builder.height });
    }
    for (const handle of gaps) this.nodes.release(handle);
    return this;
  }

  resize(handle: number, size: number): Node {
    const node = new Node();
    this.nodes.open(node, handle, shape);
    node.end = node.first + size - nodeHeaderBytes;
    node.writeHeader();
    return node;
  }

  /** Shortens the leaf of a tree, and returns whether it should move to a smaller slot at once. */
  shorten(tree: number, size: number): boolean {
    return this.nodes.isOversized(this.resize(this.trees[tree]!.root, size));
  }

  /** Lets another database take all pages but `spare` more than commands may need. */
  leavePages(spare: number): () => void {
    const user = { pagesLeft: pagesAmple(this.#pool) + spare };
    this.#pool.join(user);
    this.#pool.recount();
    return () => this.#pool.leave(user);
  }

  /** Compacts until there is no work, and returns the number of nodes that each step has moved. */
  compactAll(): number[] {
    const moves: number[] = [];
    for (let before = this.nodes.moves; this.nodes.compact(1); before = this.nodes.moves)
      assert.ok(moves.push(this.nodes.moves - before) < 2_000);
    return moves;
  }

  get freeBytes(): number {
    return this.nodes.residentBytes - this.nodes.usedBytes;
  }
}

const everyFourth = (index: number): boolean => index % 4 === 0;

test("one pass empties the sparse pages, and a step ends after 64 KiB, also within a tree", () => {
  for (const [treesPerCursor, cursors, moves] of [
    [1, [0, 1, 2], [0, 4, 4, 1, 2, 4, 4, 4, 4, 4, 4, 4, 4, 4, 1]],
    [3, [0], [0, ...Array(12).fill(4), 0]],
  ] as const) {
    const forest = Object.assign(new Forest(), { treesPerCursor }).addSets([9, 2, 53], slot);
    const { usedBytes } = forest.nodes;
    assert.deepEqual(forest.compactAll(), moves);
    assert.deepEqual([...new Set(forest.cursors)], cursors);
    assert.equal(forest.nodes.usedBytes, usedBytes);
    assert.ok(forest.freeBytes < slot);
  }
});

test("a step visits about 1,000 nodes that need not move, and the next one continues after them", () => {
  const forest = new Forest().addSets([2_100], 1_016);
  forest.compactAll();
  forest.cursors.length = 0;
  forest.addLeaves(128, (i) => i % 64 === 0).compactAll();
  assert.deepEqual(forest.cursors, [0, 0, 0, 1, 2]);
});

/** The conditions under which no node may move. Each function starts one, and returns a function that ends it. */
const pauses: Readonly<Record<string, (forest: Forest) => () => void>> = {
  "a transaction": ({ context }) => {
    context.isUndoable = true;
    return () => Object.assign(context, { isUndoable: false });
  },
  "a snapshot": (forest) => {
    forest.saver = { revision: 1 };
    return () => Object.assign(forest, { saver: undefined });
  },
  "a long read": ({ nodes }) => {
    const hold = nodes.beginRead(1);
    return () => nodes.endRead(hold);
  },
};

for (const [name, pause] of Object.entries(pauses))
  test(`a pass waits for ${name}, and is abandoned after 100 steps without progress`, () => {
    const forest = new Forest().addLeaves(256, everyFourth);
    const { nodes } = forest;
    const skip = (steps: number): void => {
      const resume = pause(forest);
      for (let i = 0; i < steps; i++) assert.ok(!nodes.compact(1));
      resume();
    };
    for (const steps of [0, 0, 99, 99]) {
      skip(steps);
      assert.ok(nodes.compact(1));
    }
    skip(100);
    forest.addLeaves(64);
    assert.equal(nodes.residentBytes, 4 * pageBytes, "new nodes fill the pages of the pass");
    for (const _ of [1, 2]) assert.ok(nodes.compact(1));
    assert.deepEqual(forest.cursors, [0, 1, 2, 0]);
  });

test("nodes move only while more pages are left than commands may need", () => {
  const forest = new Forest().addLeaves(256, everyFourth);
  const { nodes } = forest;
  forest.leavePages(1);
  assert.ok(nodes.compact(1) && nodes.compact(1) && forest.shorten(9, 9_216));
  const restore = forest.leavePages(0);
  assert.ok(!nodes.compact(1) && !forest.shorten(9, 8_192));
  assert.ok(forest.shorten(9, 8_191), "a leaf that is less than half full moves regardless");
  restore();
  assert.ok(nodes.compact(1) && nodes.compact(1));
  assert.deepEqual(forest.cursors, [0, 0]);
});

test("free slots that cannot be released are tried once", () => {
  const missed = new Forest().addLeaves(256, everyFourth);
  // The walk misses nodes that writes shift past it.
  missed.trees = [{ root: 0, height: 0 }];
  assert.deepEqual(missed.compactAll(), [0, 0]);
  missed.addLeaves(192);
  assert.equal(missed.freeBytes, 0);

  // The only page of a size class is not emptied for an eighth of it.
  const dense = Object.assign(new Forest(), { treesPerCursor: 10_000 });
  for (let bytes = 512; bytes <= pageBytes / 8; bytes *= 2)
    dense.addLeaves(pageBytes / bytes, (i) => i % 8 > 0, bytes);
  const compactsWithout = (trees: number): boolean => {
    for (let i = 0; i < trees; i++) dense.nodes.release(dense.trees.pop()!.root);
    return dense.nodes.compact(1);
  };
  assert.ok(dense.freeBytes > pageBytes);
  assert.deepEqual([0, 6].map(compactsWithout), [false, false]);
  assert.ok(dense.addLeaves(128, everyFourth).nodes.compact(1));
});

test("shortened leaves move to smaller slots once memory is tight, unless all nodes fit into one page", () => {
  for (const [count, shortened] of [
    [64, 0],
    [128, 96],
  ] as const) {
    const forest = new Forest().addLeaves(count);
    forest.isTight = false;
    for (let i = 0; i < count; i++) assert.ok(!forest.shorten(i, everyFourth(i) ? 15_360 : 9_216));
    assert.deepEqual([forest.compactAll(), forest.nodes.looseBytes], [[], 0]);
    forest.isTight = true;
    // An abandoned pass is repeated.
    for (const _ of [1, 2, 3]) forest.nodes.compact(1);
    const restore = forest.leavePages(0);
    forest.nodes.compact(1);
    restore();
    forest.compactAll();
    assert.equal(forest.nodes.usedBytes, count * slot - shortened * (slot - 9_216));
    assert.ok(forest.freeBytes < pageBytes);
  }
});

/** Returns 8 MiB of slots, of which `free` are free. The first page is full. */
function withFreeSlots(free: number): Forest {
  let left = free;
  return new Forest().addLeaves(512, (i) => i < 64 || everyFourth(i) || left-- <= 0);
}

test("a move is postponed while 4 MiB and 1/32 of the memory are free, and its gain does not count as data", () => {
  assert.ok(withFreeSlots(271).shorten(0, 14_336) && !withFreeSlots(272).shorten(0, 14_336));
  const endings: Readonly<Record<string, (forest: Forest, handle: number) => unknown>> = {
    released: ({ nodes }, handle) => nodes.release(handle),
    undone: ({ nodes }) => nodes.undo(),
    cleared: ({ nodes }) => nodes.clear(),
    "missed by the walk": (forest) => forest.compactAll(),
  };
  for (const [name, end] of Object.entries(endings)) {
    const forest = withFreeSlots(273);
    forest.context.isUndoable = name === "undone";
    const handle = forest.nodes.allocate(1_024);
    assert.ok(!forest.nodes.isOversized(forest.resize(handle, 960)));
    assert.equal(forest.nodes.looseBytes, 0);
    assert.ok(!forest.nodes.isOversized(forest.resize(handle, 800)));
    assert.equal(forest.nodes.looseBytes, 224);
    end(forest, handle);
    assert.equal(forest.nodes.looseBytes, 0, name);
  }
});

test("postponed moves follow the release of the free slots, or are given up if that fails", () => {
  for (const canRelease of [true, false]) {
    const forest = withFreeSlots(300);
    const { nodes } = forest;
    const { usedBytes } = nodes;
    if (!canRelease) forest.trees.length = 64;
    const shortened = canRelease ? [0, 64] : [0];
    for (const tree of shortened) assert.ok(!forest.shorten(tree, 14_336));
    for (let i = 0; i < 66 && canRelease; i++) nodes.compact(1);
    assert.equal(nodes.looseBytes, 2_040);
    forest.compactAll();
    assert.deepEqual([usedBytes - nodes.usedBytes, nodes.looseBytes], [canRelease ? 4_096 : 0, 0]);
  }
});

test("clearing the nodes ends the pass", () => {
  const { nodes } = new Forest().addLeaves(256, everyFourth);
  assert.ok(nodes.compact(1));
  nodes.clear();
  assert.ok(!nodes.compact(1));
});

test("a released node is kept, and does not count as data, while a snapshot or a read of its revision runs", () => {
  const forest = new Forest();
  const { nodes, context } = forest;
  const slots = (): number[] =>
    [nodes.usedBytes, nodes.looseBytes, nodes.heldBytes].map((bytes) => bytes / slot);
  const releaseThree = (): void => {
    for (context.revision of [1, 2, 3]) nodes.release(nodes.allocate(slot));
  };
  assert.deepEqual(slots(), [0, 0, 0]);
  forest.saver = { revision: 1 };
  const hold = nodes.beginRead(2);
  releaseThree();
  assert.deepEqual(slots(), [2, 2, 1]);
  forest.saver = undefined;
  nodes.imageEnded();
  assert.deepEqual(slots(), [2, 1, 1]);
  assert.ok(nodes.compact(1));
  assert.deepEqual(slots(), [2, 2, 2], "the read still needs the node of the snapshot");
  nodes.endRead(hold);
  nodes.beginRead(3);
  assert.ok(nodes.compact(1));
  assert.deepEqual(slots(), [1, 0, 0], "a later read does not need them");
  forest.saver = { revision: 1 };
  releaseThree();
  nodes.clear();
  assert.deepEqual(slots(), [0, 0, 0]);
});
