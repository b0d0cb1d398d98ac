import type { Arguments } from "../../protocol/arguments.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { valueLength } from "../storage/memory/record.ts";
import { isTree } from "../storage/trees/head.ts";
import { valueTypeOf } from "./index.ts";

/**
 * An estimate of the bytes that the nodes of a large collection, stream or chunked string take; 0 for other values. All
 * members get the same number, although their actual allocations differ.
 */
export function treeBytesOf(keyspace: Keyspace, handle: number, streamSamples?: number): number {
  const { arena } = keyspace;
  return isTree(arena, handle)
    ? valueTypeOf(arena, handle).tree!.nodeBytes(keyspace, handle, streamSamples)
    : 0;
}

/** Returns the size of the value whose key is argument `index`, including its trees; 0 if there is none. */
export function storedBytesAt(keyspace: Keyspace, { bytes, start, end }: Arguments, index: number): number {
  const handle = keyspace.peek(bytes, start[index]!, end[index]!);
  return handle === 0 ? 0 : valueLength(keyspace.arena, handle) + treeBytesOf(keyspace, handle);
}
