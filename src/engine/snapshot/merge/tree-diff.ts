import type { Nodes } from "../../storage/trees/nodes.ts";
import type { Tree } from "../../storage/trees/tree.ts";

/** The leaves of a tree at a revision, in order. */
export interface Leaves {
  readonly revision: number;
  readonly handles: number[];
  readonly counts: number[];
}

/** Consecutive items. */
export interface Run {
  readonly rank: number;
  count: number;
}

/** The edits that turn an earlier version of a tree into the current one: all removals, then all insertions. */
export interface TreeDiff {
  /** The number of items that both versions share. */
  readonly kept: number;
  readonly removals: readonly Run[];
  readonly insertions: readonly Run[];
}

export function leavesOf(tree: Tree, revision: number): Leaves {
  const leaves: Leaves = { revision, handles: [], counts: [] };
  const { leaf } = tree;
  for (tree.seekRank(0); tree.settle(); leaf.toSlot(leaf.count)) {
    leaves.handles.push(leaf.handle);
    leaves.counts.push(leaf.count);
  }
  return leaves;
}

/**
 * Compares two versions of a key's tree without reading its items. The nodes must have been copy-on-write since
 * `before`, so that a leaf from that time is unchanged. Returns undefined if the versions share no leaf.
 */
export function diffLeaves(nodes: Nodes, before: Leaves, after: Leaves): TreeDiff | undefined {
  const removals: Run[] = [];
  const insertions: Run[] = [];
  let [kept, rank, next] = [0, 0, 0];
  const removeUpTo = (end: number): void => {
    const run = { rank: kept, count: 0 };
    for (; next < end; next++) run.count += before.counts[next]!;
    if (run.count > 0) removals.push(run);
  };
  for (const [at, handle] of after.handles.entries()) {
    const count = after.counts[at]!;
    const last = insertions.at(-1);
    if (nodes.revisionOf(handle) <= before.revision) {
      const found = before.handles.indexOf(handle, next);
      // RENAME has given the key another tree.
      if (found < 0) return undefined;
      removeUpTo(found);
      next++;
      kept += count;
    } else if (last !== undefined && last.rank + last.count === rank) last.count += count;
    else insertions.push({ rank, count });
    rank += count;
  }
  removeUpTo(before.handles.length);
  return kept === 0 ? undefined : { kept, removals, insertions };
}
