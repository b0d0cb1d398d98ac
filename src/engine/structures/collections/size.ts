import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { countOf, isTree, itemBytesOf, kindOf, kinds } from "../../storage/trees/head.ts";
import { rowBytesOf } from "../streams/size.ts";

/**
 * An estimate of the bytes that the nodes of a large collection or stream take; 0 for other values. All
 * members get the same number, although their actual allocations differ.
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

/**
 * The additional bytes that a sorted set member takes in the tree by hash, compared with the tree by score.
 */
const moreBytesByHash = 5;
/** Accounts for node headers, spare capacity and inner nodes. */
const nodeBytesPerItemByte = 1.15;
