import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { countOf, isTree, itemBytesOf, kindOf, kinds } from "../../storage/trees/head.ts";
import { rowBytesOf } from "../streams/size.ts";

/**
 * Bytes that the nodes of a large collection or a stream take on the average; 0 for other values. All members get the same number,
 * although the places of their nodes differ.
 */
export function treeBytesOf(keyspace: Keyspace, handle: number): number {
  const { arena } = keyspace;
  if (!isTree(arena, handle)) return 0;
  const kind = kindOf(arena, handle);
  if (kind === kinds.stream) return rowBytesOf(keyspace, handle);
  const items = itemBytesOf(arena, handle);
  const second = kind === kinds.zset ? items + countOf(arena, handle) * moreBytesByHash : 0;
  return Math.ceil((items + second) * nodeBytesPerItemByte);
}

/** A member of a sorted set takes so many bytes more in the tree by hash than in the tree by score. */
const moreBytesByHash = 5;
/** Nodes have headers, room to grow, and upper nodes that lead to them. */
const nodeBytesPerItemByte = 1.15;
