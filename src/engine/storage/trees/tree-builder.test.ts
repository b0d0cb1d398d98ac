import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { Engine } from "../../engine.ts";
import { kinds, treeShapes } from "./head.ts";
import { Item, Span } from "./item.ts";
import { setScore } from "./scores.ts";
import { Tree } from "./tree.ts";
import { TreeBuilder } from "./tree-builder.ts";

interface Element {
  readonly score: number;
  readonly key: Buffer;
}

/** Elements in order. With `shared`, all begin with the same bytes, so that the keys in upper nodes are long. */
function elementsOf(chance: Chance, count: number, shared: number): Element[] {
  const prefix = Buffer.alloc(shared, "p");
  const scores = chance.pick([1, 5, 1e6]);
  const elements = Array.from({ length: count }, (_, i) => {
    const length = chance.percent(1) ? chance.below(5_000) : chance.below(20);
    return {
      score: chance.below(scores),
      key: Buffer.concat([prefix, Buffer.from(`${i} ${"x".repeat(length)}`)]),
    };
  });
  return elements.sort((a, b) => a.score - b.score || a.key.compare(b.key));
}

const item = new Item();

function itemOf({ score, key }: Element): Item {
  item.key.set(key, 0, key.length);
  setScore(item, score);
  return item;
}

test("a bulk-loaded tree can be searched and modified like any other", () => {
  const chance = new Chance(5);
  const found = new Span();
  for (let round = 0; round < testSize(20, 60); round++) {
    const { nodes } = new Engine([1, 2]).keyspaces[0]!;
    const elements = elementsOf(chance, 1 + chance.below(2_500), chance.pick([0, 0, 0, 300, 1_500]));
    const shape = treeShapes[kinds.zset]!;
    const builder = new TreeBuilder(nodes, shape);
    for (const element of elements) builder.add(itemOf(element));
    builder.end();
    assert.equal(builder.count, elements.length);
    const tree = new Tree();
    tree.open(nodes, shape, builder.root, builder.height, builder.count);
    // Modify it at scattered positions: all nodes must satisfy the tree's invariants.
    for (let i = 0; i < 300; i++) {
      const at = chance.below(elements.length + 1);
      const [element] = elementsOf(chance, 1, 0);
      if (at < elements.length && elements.length > 1 && chance.percent(50)) {
        assert.ok(tree.seek(itemOf(elements[at]!)), `element ${at} of ${elements.length}`);
        assert.equal(tree.rank, at);
        tree.remove();
        elements.splice(at, 1);
      } else if (!tree.seek(itemOf(element!))) {
        elements.splice(tree.rank, 0, element!);
        tree.insert(itemOf(element!));
      }
    }
    assert.equal(tree.count, elements.length);
    tree.seekRank(0);
    for (const { key } of elements) {
      assert.ok(tree.settle());
      tree.leaf.readKey(tree.leaf.at, found);
      assert.ok(found.copy().equals(key));
      tree.leaf.forward();
    }
    assert.equal(tree.settle(), false);
    for (let i = 0; i < 20; i++) {
      const rank = chance.below(elements.length);
      tree.seekRank(rank);
      tree.leaf.readKey(tree.leaf.at, found);
      assert.ok(found.copy().equals(elements[rank]!.key));
    }
  }
});
