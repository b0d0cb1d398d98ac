import type { Execution } from "../../executor/execution.ts";
import { isCollection } from "../../storage/memory/record.ts";
import { stringLength, typeOf } from "../../storage/trees/head.ts";
import type { Stream } from "../../structures/streams/stream.ts";
import { wrongType } from "./errors.ts";
import { refusesReply } from "./reply.ts";

/** Returns the record handle of the key in argument `index`, or 0 if the key does not exist. */
export function findKey(x: Execution, index: number): number {
  const { args } = x;
  return x.keyspace.find(args.bytes, args.start[index]!, args.end[index]!);
}

/** Finds a key as `findKey` does, and counts a hit or a miss for INFO. For commands that read. */
export function readKey(x: Execution, index: number): number {
  const handle = findKey(x, index);
  if (handle === 0) x.out.misses++;
  else x.out.hits++;
  return handle;
}

/**
 * Like `findKey`, for a string command. Replies with an error and returns undefined if the key holds another
 * type.
 */
export function findString(x: Execution, index: number): number | undefined {
  return asString(x, findKey(x, index));
}

/** Finds a string as `findString` does, and counts a hit or a miss for INFO. For commands that read. */
export function readStringInParts(x: Execution, index: number): number | undefined {
  return asString(x, readKey(x, index));
}

/** Like `readStringInParts`, but also rejects a string that is too long for a reply. */
export function readString(x: Execution, index: number): number | undefined {
  const handle = readKey(x, index);
  const { arena } = x.keyspace;
  if (handle === 0 || !isCollection(arena, handle)) return handle;
  return refusesReply(x, stringLength(arena, handle)) ? undefined : asString(x, handle);
}

function asString(x: Execution, handle: number): number | undefined {
  if (handle === 0 || typeOf(x.keyspace.arena, handle) === 0) return handle;
  wrongType(x);
  return undefined;
}

/** A cursor on a collection of any type. A missing key opens as an empty collection. */
interface Collection {
  readonly elements: { readonly count: number };
  open(x: Execution, key: number): boolean;
}

/**
 * Opens the collection of the first key for a command that reads, and counts a hit or a miss for INFO. If the
 * key holds another type, replies with an error and returns false.
 */
export function openToRead(x: Execution, collection: Collection): boolean {
  const isOpen = collection.open(x, 1);
  if (isOpen && collection.elements.count === 0) x.out.misses++;
  else x.out.hits++;
  if (!isOpen) wrongType(x);
  return isOpen;
}

/** Like `openToRead`, for a stream. An empty stream exists, so it counts as a hit. */
export function openToReadStream(x: Execution, stream: Stream, key: number = 1): boolean {
  const isOpen = stream.open(x, key);
  if (isOpen && !stream.exists) x.out.misses++;
  else x.out.hits++;
  if (!isOpen) wrongType(x);
  return isOpen;
}

/**
 * Opens the collection named by the argument at index `key`. If the key holds another type, replies with an
 * error and returns false.
 */
export function openToWrite(x: Execution, collection: Pick<Collection, "open">, key: number = 1): boolean {
  const isOpen = collection.open(x, key);
  if (!isOpen) wrongType(x);
  return isOpen;
}
