import { firstByte } from "../memory/record.ts";
import type { TreeRoot } from "./head.ts";
import { nodeHeaderBytes } from "./node.ts";
import type { Nodes } from "./nodes.ts";
import { shortTextEnd } from "./pack.ts";

/**
 * Returns the leaf of an item in a tree whose items have no keys, and their rank as a 4-byte prefix. The items of its
 * inner nodes have one size, so the search can interpolate, and is several times faster than `Tree.seek`.
 */
export function leafOfNumber(nodes: Nodes, { root, height }: TreeRoot, number: number): number {
  let handle = root;
  let first = 0;
  for (let level = height; level > 0; level--) {
    const view = nodes.viewOf(handle);
    const start = firstByte(handle) + nodeHeaderBytes;
    const last = start + (view.getUint16(start - 6, true) - 1) * itemBytes;
    // Appending leaves all children but the last equally full, and most leaves have one item.
    const perChild = level === 1 ? 1 : view.getInt32(start + itemBytes - 4, true);
    let at = Math.min(last, start + (((number - first) / perChild) | 0) * itemBytes);
    while (at > start && view.getInt32(at, true) > number) at -= itemBytes;
    while (at < last && view.getInt32(at + itemBytes, true) <= number) at += itemBytes;
    // The prefix of a node's first child is not maintained.
    if (at > start) first = view.getInt32(at, true);
    handle = view.getUint32(at + itemBytes - 8, true);
  }
  return handle;
}

/** Returns the offset of an item's value in the page of its leaf. All values must be shorter than 64 KiB. */
export function valueOfNumber(view: DataView, leaf: number, number: number): number {
  for (let at = firstByte(leaf) + nodeHeaderBytes; ;) {
    const length = view.getUint8(at + 5);
    const isShort = length < shortTextEnd;
    const start = at + (isShort ? 6 : 8);
    if (view.getInt32(at, true) === number) return start;
    at = start + (isShort ? length : view.getUint16(at + 6, true));
  }
}

/** A prefix, the lengths of the key and of the value, the child's handle, and its number of items. */
const itemBytes = 14;
