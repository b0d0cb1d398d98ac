import { type Int64, parseInt64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import type { Execution } from "../../executor/execution.ts";
import type { LeaseId } from "../../state/leases.ts";
import { fitsRecord } from "../../state/long-arguments/joined-command.ts";
import { clusterTimeOf } from "../../storage/keys/deadline.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, deadlineOf, flagsOf, isCollection, isEtcdKey, markRaw, setFlagsAndLength, valueLength, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { mayExpireInPart } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { TreeCopy } from "../../structures/collections/tree-copy.ts";
import type { Stream } from "../../structures/streams/stream.ts";
import { setEvent } from "../../executor/events.ts";

export const syntaxError = "ERR syntax error";
export const notAnInteger = "ERR value is not an integer or out of range";
export const sameObjects = "ERR source and destination objects are the same";
export const databaseOutOfRange = "ERR DB index is out of range";

/** Answers that a key holds another type than the command works with. */
export function wrongType({ out }: Execution): void {
  out.error("WRONGTYPE Operation against a key holding the wrong kind of value");
}

/** The record of the key that an argument names, or 0 where the key is absent. */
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
 * Finds a key as `findKey` does, for a command of strings. If the key holds a list, a set, a hash or a sorted set, answers the
 * error and returns undefined.
 */
export function findString(x: Execution, index: number): number | undefined {
  return asString(x, findKey(x, index));
}

/** Finds a string as `findString` does, and counts a hit or a miss for INFO. For commands that read. */
export function readString(x: Execution, index: number): number | undefined {
  return asString(x, readKey(x, index));
}

function asString(x: Execution, handle: number): number | undefined {
  if (handle === 0 || !isCollection(x.keyspace.arena, handle)) return handle;
  wrongType(x);
  return undefined;
}

/** A collection of any kind, which has no elements where the key is absent. */
interface Collection {
  readonly elements: { readonly count: number };
  open(x: Execution, key: number): boolean;
}

/**
 * Opens the collection of the first key for a command that reads, and counts a hit or a miss for INFO. If the key holds
 * something else, answers the error and returns false.
 */
export function openToRead(x: Execution, collection: Collection): boolean {
  const isOpen = collection.open(x, 1);
  if (isOpen && collection.elements.count === 0) x.out.misses++;
  else x.out.hits++;
  if (!isOpen) wrongType(x);
  return isOpen;
}

/** Opens a stream as `openToRead` opens a collection. One without entries is there as well. */
export function openToReadStream(x: Execution, stream: Stream, key: number = 1): boolean {
  const isOpen = stream.open(x, key);
  if (isOpen && !stream.exists) x.out.misses++;
  else x.out.hits++;
  if (!isOpen) wrongType(x);
  return isOpen;
}

/** Opens the collection of the first key. If the key holds something else, answers the error and returns false. */
export function openToWrite(x: Execution, collection: Pick<Collection, "open">): boolean {
  const isOpen = collection.open(x, 1);
  if (!isOpen) wrongType(x);
  return isOpen;
}

/** Sets the key that one argument names to the value that another one holds. */
export function putArgument(x: Execution, key: number, value: number, deadline: number): number {
  const { args } = x;
  return putBytes(x, key, args.bytes, args.start[value]!, args.end[value]!, deadline);
}

/** Sets the key that an argument names to bytes [from, to). */
export function putBytes(
  x: Execution,
  key: number,
  value: Buffer,
  from: number,
  to: number,
  deadline: number,
): number {
  const { args } = x;
  x.changed = true;
  const { adoptedBuffer } = x.state;
  if (
    adoptedBuffer !== undefined &&
    adoptedBuffer.bytes === value &&
    adoptedBuffer.from === from &&
    to === value.length &&
    fitsRecord(adoptedBuffer, args.lengthOf(key))
  ) {
    const handle = x.keyspace.putAdopted(args.bytes, args.start[key]!, args.end[key]!, value, from, deadline);
    // A snapshot may still read the parts.
    if (x.state.image?.reads(adoptedBuffer) === true) x.keyspace.arena.lend(handle);
    return handle;
  }
  // requestWork has counted the bytes of the request already.
  if (value !== args.bytes) x.work += to - from;
  return x.keyspace.put(args.bytes, args.start[key]!, args.end[key]!, value, from, to, deadline);
}

/**
 * Makes the value of the first key at least `size` bytes long, filled up with zeros, for a command that then changes its bytes.
 * `handle` is the key's record, 0 where it is absent. Returns the record with the value.
 */
export function growValue(x: Execution, handle: number, size: number): number {
  const { args, keyspace } = x;
  x.changed = true;
  if (handle === 0) {
    x.work += size;
    const created = keyspace.putZeros(args.bytes, args.start[1]!, args.end[1]!, size);
    markRaw(keyspace.arena, created);
    return created;
  }
  const before = valueLength(keyspace.arena, handle);
  const after = Math.max(before, size);
  const moved = keyspace.resize(handle, after);
  x.work += moved === handle ? after - before : after;
  return moved;
}

export function removeRecord(x: Execution, handle: number): void {
  x.keyspace.remove(handle);
  x.changed = true;
}

/** Whether a deadline has passed. It is not 0. */
export function hasPassed(x: Execution, deadline: number): boolean {
  return clusterTimeOf(deadline, x.state.wallAheadMs) <= x.now;
}

/** Gives a record another deadline. Removes the record if the deadline has passed already. */
export function setDeadline(x: Execution, handle: number, deadline: number): void {
  if (hasPassed(x, deadline)) x.keyspace.remove(handle);
  else moveDeadline(x, handle, deadline);
  x.changed = true;
}

/** Changes a deadline and counts the work: a record's first deadline, or the loss of it, moves the record with its value. */
function moveDeadline(x: Execution, handle: number, deadline: number): void {
  const moved = x.keyspace.expire(handle, deadline);
  if (moved !== handle) x.work += valueLength(x.keyspace.arena, moved);
}

/** Takes the deadline from a record. Returns false if it had none. */
export function clearDeadline(x: Execution, handle: number): boolean {
  if (deadlineOf(x.keyspace.arena, handle) === 0) return false;
  // GETEX … PERSIST reports the same event as PERSIST.
  setEvent(x, "persist");
  moveDeadline(x, handle, 0);
  x.changed = true;
  return true;
}

/** Writes a record's value as a bulk. */
export function replyValue(x: Execution, handle: number): void {
  const { arena } = x.keyspace;
  const start = valueStart(arena, handle);
  const length = valueLength(arena, handle);
  x.work += length;
  const bytes = bytesOf(arena, handle);
  if (length <= limits.wholeArgumentBytesMax)
    x.out.bulk(bytes, start, start + length, viewOfPage(arena, handle));
  else if (x.out.lend(bytes, start, start + length)) arena.lend(handle);
}

/** Writes the value of a record as a bulk, or null where there is none. */
export function replyValueOrNull(x: Execution, handle: number): void {
  if (handle === 0) x.out.null();
  else replyValue(x, handle);
}

export function replyInteger(x: Execution, value: Int64): void {
  if (typeof value === "number") x.out.integer(value);
  else x.out.bigInteger(value);
}

/** Reads an argument as a whole number. If it is none, answers the error and returns undefined. */
export function readInteger(x: Execution, index: number): Int64 | undefined {
  const { args } = x;
  const value = parseInt64(args.bytes, args.start[index]!, args.end[index]!);
  if (value === undefined) x.out.error(notAnInteger);
  return value;
}

/**
 * Reads an argument as a whole number that is at least `least`. If it is none, answers `error` and returns undefined. Numbers
 * beyond 2^53 lose digits, since no collection has so many elements.
 */
export function readCount(x: Execution, index: number, least: number, error: string): number | undefined {
  const { args } = x;
  const value = parseInt64(args.bytes, args.start[index]!, args.end[index]!);
  if (value !== undefined && value >= least) return Number(value);
  x.out.error(error);
  return undefined;
}

/** The keyspace of the database that an argument names. If there is none, answers the error and returns undefined. */
export function readDatabase(x: Execution, index: number): Keyspace | undefined {
  const number = readInteger(x, index);
  if (number === undefined) return undefined;
  if (number < -(2 ** 31) || number >= 2 ** 31) {
    x.out.error("ERR value is out of range, value must between -2147483648 and 2147483647");
    return undefined;
  }
  const keyspace = x.state.keyspaces[Number(number)];
  if (keyspace === undefined) x.out.error(databaseOutOfRange);
  return keyspace;
}

/** Copies a key's value and deadline to the key that argument `key` names, in this or another database. `trees` are copied already. */
export function copyRecord(
  x: Execution,
  handle: number,
  target: Keyspace,
  key: number,
  trees: TreeCopy,
): void {
  const copy = copyValue(x, handle, target, key);
  trees.giveTo(copy);
  if (mayExpireInPart(target.arena, copy)) target.expiring.enter(copy);
}

/** Gives the key that argument `key` names the value and the deadline of another key, which goes. */
export function renameRecord(x: Execution, handle: number, key: number): void {
  const { keyspace } = x;
  const copy = copyValue(x, handle, keyspace, key);
  // The copy may have moved the record.
  const source = findKey(x, 1);
  if (mayExpireInPart(keyspace.arena, source)) {
    keyspace.expiring.leave(source);
    keyspace.expiring.enter(copy);
  }
  const owner = leaseOf(x);
  keyspace.removeRecord(source);
  if (owner !== undefined) x.state.leases.attach(x.db, readArgument(x, key, renamed), owner);
}

/** The lease of the first key, which RENAME and MOVE take along as they do with its deadline. */
export function leaseOf({ args, db, keyspace }: Execution): LeaseId | undefined {
  return keyspace.leases.ownerOf(db, args.bytes, args.start[1]!, args.end[1]!);
}

const renamed: Span = new Span();

/** Copies a record. The copy of a large collection then has the same nodes. */
function copyValue(x: Execution, handle: number, target: Keyspace, key: number): number {
  const { args } = x;
  const { arena } = x.keyspace;
  // The etcd mark belongs to the key, not to its value.
  const flags = isEtcdKey(arena, handle) ? 0 : flagsOf(arena, handle);
  const start = valueStart(arena, handle);
  const length = valueLength(arena, handle);
  x.work += length;
  x.changed = true;
  const copy = target.put(
    args.bytes,
    args.start[key]!,
    args.end[key]!,
    bytesOf(arena, handle),
    start,
    start + length,
    deadlineOf(arena, handle),
  );
  setFlagsAndLength(target.arena, copy, flags, length);
  if (isCollection(target.arena, copy)) target.observer.ready(copy);
  return copy;
}

/** Sets a span to the bytes of an argument. */
export function readArgument({ args }: Execution, index: number, into: Span): Span {
  return into.set(args.bytes, args.start[index]!, args.end[index]!);
}

/** Writes an element as a bulk. */
export function replySpan({ out }: Execution, { bytes, from, to, view }: Span): void {
  out.bulk(bytes, from, to, view);
}

/** Whether two arguments are the same bytes. */
export function sameArguments(x: Execution, a: number, b: number): boolean {
  const { bytes, start, end } = x.args;
  return (
    x.args.lengthOf(a) === x.args.lengthOf(b) &&
    bytes.compare(bytes, start[a]!, end[a]!, start[b]!, end[b]!) === 0
  );
}
