import { addInt64, type Int64, joinInt64 } from "../../../base/int64.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { EntryWalk } from "./entry-walk.ts";
import { groupsPart, numberMax } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * A reusable view of one consumer group of a stream. The layout of its row's value:
 *
 *     0  u32  internal number of the group (rows.ts)
 *     4  …    last delivered ID, 16 bytes
 *    20  i64  number of entries ever added up to that ID; -1 if unknown
 */
export class Group {
  number = 0;
  readonly lastId: StreamId = new StreamId();
  /** Number of entries ever added up to `lastId` (Redis' entries-read); -1 if unknown. */
  entriesRead: Int64 = unknown;
  readonly name: Span = new Span();

  /** Loads the group with this name. Returns false if there is none. */
  find(stream: Stream, name: Span): boolean {
    this.name.assign(name);
    if (!stream.seek(groupsPart, name)) return false;
    this.read(stream);
    return true;
  }

  /** Loads the group from the row at the stream's cursor. */
  read({ tree }: Stream): void {
    const { leaf } = tree;
    leaf.readKey(leaf.at, this.name);
    leaf.readValue(leaf.at, row);
    const { view, from } = row;
    this.number = view.getUint32(from, true);
    this.lastId.read(view, from + 4);
    this.entriesRead = joinInt64(view.getInt32(from + 24, true), view.getUint32(from + 20, true));
  }

  /** Adds a group whose name is not in use. Call `Stream.touch` before and `Stream.save` afterwards. */
  add(stream: Stream, name: Span, lastId: StreamId, entriesRead: Int64): void {
    this.number = takeNumber(stream, name);
    this.lastId.assign(lastId);
    this.setEntriesRead(stream, entriesRead);
    this.write(stream, name);
  }

  /** Sets `entriesRead` to a client's value, capped at the number of entries ever added. */
  setEntriesRead({ metadata }: Stream, read: Int64): void {
    this.entriesRead = read > metadata.added ? metadata.added : read;
  }

  /** Writes the row of the group with this name. */
  write(stream: Stream, name: Span): void {
    view.setUint32(0, this.number, true);
    this.lastId.write(view, 4);
    const { entriesRead } = this;
    if (typeof entriesRead === "number") {
      view.setUint32(20, entriesRead, true);
      view.setInt32(24, Math.floor(entriesRead / 2 ** 32), true);
    } else view.setBigInt64(20, entriesRead, true);
    stream.write(stream.seek(groupsPart, name), written);
  }

  /** Advances `lastId` and `entriesRead` after the new entry `id` was delivered to a consumer. */
  advance(stream: Stream, id: StreamId, firstId: StreamId): void {
    const isCounted = this.entriesRead !== unknown && this.lastId.compare(firstId) >= 0;
    if (isCounted && !hasGapAfter(stream, this.lastId))
      this.entriesRead = addInt64(this.entriesRead, 1) ?? unknown;
    else if (stream.metadata.added !== 0) this.entriesRead = entriesUpTo(stream, id, firstId);
    this.lastId.assign(id);
  }

  /** How many entries the group has not received yet; undefined if deletions make that unknown. */
  lag(stream: Stream, firstId: StreamId): Int64 | undefined {
    const { length, added, deletedId } = stream.metadata;
    if (added === 0 || length === 0) return 0;
    if (this.lastId.compare(firstId) < 0 && deletedId.compare(firstId) < 0) return length;
    const isKnown = this.entriesRead !== unknown && !hasGapAfter(stream, this.lastId);
    const read = isKnown ? this.entriesRead : entriesUpTo(stream, this.lastId, firstId);
    return read === unknown ? undefined : difference(added, read);
  }
}

/** The value of `entriesRead` when the count is unknown. */
export const unknown = -1;

/** Allocates the internal number of a new group or consumer, and stores its name under that number. */
export function takeNumber(stream: Stream, name: Span): number {
  const { metadata } = stream;
  do metadata.lastNumber = metadata.lastNumber >= numberMax ? 1 : metadata.lastNumber + 1;
  while (stream.seek(metadata.lastNumber));
  stream.write(false, name);
  return metadata.lastNumber;
}

/**
 * Counts the pending entries of the group or consumer with this internal number: all its rows except the one
 * with its name.
 */
export function pendingOf(stream: Stream, number: number): number {
  return stream.rowsBefore(number + 1) - stream.rowsBefore(number) - 1;
}

/** Reads the id of the first entry; 0-0 if there is none. */
export function readFirstId(stream: Stream, into: StreamId): StreamId {
  return walk.seek(stream, into.fill(0)) ? into.assign(walk.id) : into.fill(0);
}

/** Whether an entry after this id may have been deleted. */
function hasGapAfter({ metadata }: Stream, id: StreamId): boolean {
  return metadata.length > 0 && !metadata.deletedId.isZero && id.compare(metadata.deletedId) <= 0;
}

/** Number of entries ever added up to `id`, if the stream's metadata determines it; otherwise -1. */
export function entriesUpTo({ metadata }: Stream, id: StreamId, firstId: StreamId): Int64 {
  const { length, added, lastId, deletedId } = metadata;
  const order = id.compare(lastId);
  if (added === 0) return 0;
  if (length === 0 && order <= 0) return added;
  if (!id.isZero && id.compare(deletedId) < 0) return unknown;
  if (order >= 0) return order === 0 ? added : unknown;
  const orderToFirst = id.compare(firstId);
  if (orderToFirst > 0 || !(deletedId.isZero || deletedId.compare(firstId) < 0)) return unknown;
  return difference(added, orderToFirst === 0 ? length - 1 : length);
}

function difference(a: Int64, b: Int64): Int64 {
  if (typeof a === "number" && typeof b === "number") return a - b;
  return addInt64(a, -BigInt(b)) ?? unknown;
}

const row: Span = new Span();
const bytes: Buffer = Buffer.alloc(28);
const view: DataView = viewOf(bytes);
const written: Span = new Span().set(bytes, 0, bytes.length, view);
const walk: EntryWalk = new EntryWalk();
