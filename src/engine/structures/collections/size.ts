import type { Arguments } from "../../../protocol/arguments.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { valueLength } from "../../storage/memory/record.ts";
import { countOf, isTree, itemBytesOf, kindOf, kinds } from "../../storage/trees/head.ts";
import { rowBytesOf } from "../streams/size.ts";
import { chunkNodeBytes } from "../strings/string-reader.ts";

/**
 * An estimate of the bytes that the nodes of a large collection, stream or chunked string take; 0 for other values. All
 * members get the same number, although their actual allocations differ.
 */
export function treeBytesOf(keyspace: Keyspace, handle: number, streamSamples?: number): number {
  const { arena } = keyspace;
  if (!isTree(arena, handle)) return 0;
  const kind = kindOf(arena, handle);
  if (kind === kinds.stream) return rowBytesOf(keyspace, handle, streamSamples);
  if (kind === kinds.chunked) return countOf(arena, handle) * chunkNodeBytes;
  const items = itemBytesOf(arena, handle);
  const second = kind === kinds.zset ? items + countOf(arena, handle) * moreBytesByHash : 0;
  return Math.ceil((items + second) * nodeBytesPerItemByte);
}

/** Returns the size of the value whose key is argument `index`, including its trees; 0 if there is none. */
export function storedBytesAt(keyspace: Keyspace, { bytes, start, end }: Arguments, index: number): number {
  const handle = keyspace.peek(bytes, start[index]!, end[index]!);
  return handle === 0 ? 0 : valueLength(keyspace.arena, handle) + treeBytesOf(keyspace, handle);
}

/** Extra bytes per sorted set member in the hash-ordered tree, compared with the score-ordered tree. */
const moreBytesByHash = 5;
/** The ratio of node memory to item bytes. It covers node headers, spare capacity and inner nodes. */
const nodeBytesPerItemByte = 1.15;
