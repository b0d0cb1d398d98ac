import { copyRange, viewOf } from "../../../base/words.ts";
import { stepsOfChanges } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash, listpackBytesMax } from "../../structures/collections/hash.ts";
import { absent, elsewhere, findInPlace, lengthInPlace } from "../../structures/collections/hash-in-place.ts";
import { readArgument } from "../shared/arguments.ts";
import { isTooLong } from "../shared/element-reply.ts";
import { wrongArity, wrongType } from "../shared/errors.ts";
import { findKey, openToRead, openToWrite, readKey } from "../shared/lookup.ts";
import { mergeFields, shouldMerge } from "../shared/merge-arguments.ts";
import { replySpan } from "../shared/reply.ts";

/** Hash commands that work on individual fields, and HLEN. */
export const hashCommands: EngineCommands = {
  hset: { run: hset, since: 4, allocates: "elements", event: ["hash", "hset"] },
  hsetnx: { run: hsetnx, since: 4, allocates: "elements", event: ["hash", "hset"] },
  hmset: { run: hmset, since: 4, allocates: "elements", event: ["hash", "hset"] },
  hget: { run: hget, since: 4, allocates: "none", event: "none" },
  hmget: { run: hmget, since: 4, allocates: "none", event: "none" },
  hdel: { run: hdel, since: 4, allocates: "elements", event: ["hash", "hdel"] },
  hexists: { run: hexists, since: 4, allocates: "none", event: "none" },
  hlen: { run: hlen, since: 4, allocates: "none", event: "none" },
  hstrlen: { run: hstrlen, since: 4, allocates: "none", event: "none" },
};

const hash = new Hash();
const field = new Span();
const value = new Span();

function hset(x: Execution): void {
  const added = setFields(x);
  if (added >= 0) x.out.integer(added);
}

/**
 * Fast path for HSET of one field in a small hash, where the new value is as long as the old one. Returns
 * false, without a change, if it does not apply.
 */
function overwrite(x: Execution, handle: number): boolean {
  const { args, keyspace } = x;
  const { arena } = keyspace;
  const position = findInPlace(arena, handle, args.bytes, args.start[2]!, args.end[2]!);
  const length = args.lengthOf(3);
  if (position <= 0 || lengthInPlace(arena, handle, position) !== length || length > listpackBytesMax)
    return false;
  const offset = position - valueStart(arena, handle);
  const size = valueLength(arena, handle);
  const moved = keyspace.touchCollection(handle, size, size);
  x.changed = true;
  const [from, to] = [args.start[3]!, args.end[3]!];
  const at = valueStart(arena, moved) + offset;
  copyRange(args.bytes, viewOf(args.bytes), from, to, bytesOf(arena, moved), viewOfPage(arena, moved), at);
  return true;
}

function hmset(x: Execution): void {
  if (setFields(x) >= 0) x.out.ok();
}

/**
 * Sets all fields of a request, and returns how many are new. Replies with an error and returns -1 on invalid
 * input.
 */
function setFields(x: Execution): number {
  const { count } = x.args;
  if (count % 2 === 1) {
    wrongArity(x);
    return -1;
  }
  const handle = findKey(x, 1);
  if (handle !== 0 && count === 4 && overwrite(x, handle)) return 0;
  if (!openFound(x, handle)) return -1;
  hash.expect(x, 2, count);
  let added = 0;
  hash.beginBatch();
  let at = 2;
  for (; at < count && !shouldMerge(x, hash.elements, at, 2); at += 2)
    if (hash.set(readArgument(x, at, field), readArgument(x, at + 1, value))) added++;
  hash.release();
  countChanges(x, (at - 2) / 2);
  return at < count ? added + mergeFields(x, hash.elements, at) : added;
}

/**
 * Opens the hash at the first key, given its record `handle`. Replies with an error and returns false if the
 * key holds another type.
 */
function openFound(x: Execution, handle: number): boolean {
  const isOpen = hash.openAt(x, 1, handle);
  if (!isOpen) wrongType(x);
  return isOpen;
}

function hsetnx(x: Execution): void {
  if (!openToWrite(x, hash)) return;
  const isFree = !hash.find(readArgument(x, 2, field));
  if (isFree) hash.set(field, readArgument(x, 3, value));
  x.out.integer(isFree ? 1 : 0);
}

function hget(x: Execution): void {
  const { args, keyspace, out } = x;
  const { arena } = keyspace;
  const handle = readKey(x, 1);
  const position =
    handle === 0 ? absent : findInPlace(arena, handle, args.bytes, args.start[2]!, args.end[2]!);
  if (position === elsewhere) {
    if (openFound(x, handle)) replyValueOf(x, 2);
    return;
  }
  if (position === absent) {
    out.null();
    return;
  }
  const length = lengthInPlace(arena, handle, position);
  x.work += length;
  out.bulk(bytesOf(arena, handle), position, position + length, viewOfPage(arena, handle));
}

function hmget(x: Execution): void {
  if (!openToRead(x, hash)) return;
  const { count } = x.args;
  const start = x.out.length;
  x.out.array(count - 2);
  x.extraWork += (count - 3) * hash.elements.searchSteps;
  for (let i = 2; i < count; i++) {
    replyValueOf(x, i);
    if (isTooLong(x, start, "ask for fewer fields")) return;
  }
}

/** Replies with the value of the field in argument `index`, or null if it does not exist. */
function replyValueOf(x: Execution, index: number): void {
  if (!hash.find(readArgument(x, index, field))) {
    x.out.null();
    return;
  }
  hash.readValue(value);
  x.work += value.length;
  replySpan(x, value);
}

function hdel(x: Execution): void {
  if (!openToWrite(x, hash)) return;
  countChanges(x, x.args.count - 2);
  // `countChanges` already covers half of the CPU cost of finding each field. Add the other half.
  x.extraWork += ((x.args.count - 3) >>> 1) * hash.elements.searchSteps;
  let removed = 0;
  hash.beginBatch();
  for (let i = 2; i < x.args.count; i++) if (hash.remove(readArgument(x, i, field))) removed++;
  hash.release();
  x.out.integer(removed);
}

/**
 * Adds the CPU cost of changing `fields` fields. Only a large hash costs extra, because its fields are
 * scattered in memory.
 */
function countChanges(x: Execution, fields: number): void {
  if (!hash.elements.isTree) return;
  x.work += stepsOfChanges(fields);
  x.extraWork += Math.max(fields - 1, 0) * hash.elements.searchSteps;
}

function hexists(x: Execution): void {
  if (openToRead(x, hash)) x.out.integer(hash.find(readArgument(x, 2, field)) ? 1 : 0);
}

function hlen(x: Execution): void {
  if (openToRead(x, hash)) x.out.integer(hash.count);
}

function hstrlen(x: Execution): void {
  if (!openToRead(x, hash)) return;
  const exists = hash.find(readArgument(x, 2, field));
  if (exists) hash.readValue(value);
  x.out.integer(exists ? value.length : 0);
}
