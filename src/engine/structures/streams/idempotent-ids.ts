import { StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { copyBytes, viewOf } from "../../../base/words.ts";
import type { IdempotencyState, IdempotentId } from "../../../rdb/idempotency.ts";
import { Span } from "../../storage/trees/item.ts";
import { idempotencyPart } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * The first byte of the keys in `idempotencyPart`, which holds the state of XADD IDMP. A producer is encoded as its
 * length (u32) and its name.
 *
 *     key                                value
 *     0                                  `IdempotencyState`, as four f64
 *     1, producer, 0, entry ID, IID      (empty): a producer's IDs, oldest first
 *     1, producer, 1, IID                entry ID
 *     2, entry ID, producer, IID         (empty): all IDs, in the order in which they expire
 *     3, entry ID, producer              (empty): the newest ID of each producer
 *
 * An ID expires by the time in its entry ID. Its rows stay until a later write removes them, so readers pass `oldest`,
 * the lowest entry ID that has not expired. Call `Stream.touch` before a change and `Stream.save` afterwards.
 */
const [stateTag, producerTag, expiryTag, newestTag, endTag] = [0, 1, 2, 3, 4].map((tag) =>
  Buffer.of(tag),
) as [Buffer, Buffer, Buffer, Buffer, Buffer];
const [byAge, byName] = [Buffer.of(0), Buffer.of(1)];

/** Returns undefined if the stream has never used idempotent IDs. */
export function readIdempotency(stream: Stream): IdempotencyState | undefined {
  const { tree } = stream;
  if (tree.count === 0) return undefined;
  tree.seekRank(0);
  if (!stream.isAt(idempotencyPart)) return undefined;
  tree.leaf.readValue(tree.leaf.at, found);
  const field = (index: number): number => found.view.getFloat64(found.from + 8 * index, true);
  return { seconds: field(0), idsMax: field(1), added: field(2), duplicates: field(3) };
}

/** Stores the settings and counters. They must be stored before the first ID. */
export function writeIdempotency(stream: Stream, state: IdempotencyState): void {
  const value = Buffer.allocUnsafe(32);
  for (const [i, field] of [state.seconds, state.idsMax, state.added, state.duplicates].entries())
    value.writeDoubleLE(field, 8 * i);
  put(stream, [stateTag], value);
}

/** Returns the lowest entry ID whose idempotent ID has not expired at a wall time. */
export function oldestAt({ seconds }: IdempotencyState, wallMs: number): StreamId {
  const oldest = new StreamId();
  oldest.setTime(Math.max(0, wallMs - seconds * 1000 + 1));
  return oldest;
}

/** Returns the entry ID of a producer's idempotent ID, even if that has expired. */
export function findEntryId(stream: Stream, producer: Buffer, iid: Buffer): StreamId | undefined {
  if (!seek(stream, [producerTag, sized(producer), byName, iid])) return undefined;
  const { leaf } = stream.tree;
  leaf.readValue(leaf.at, found);
  return new StreamId().read(found.view, found.from);
}

/** Adds or replaces an ID. If the producer then has more than `idsMax`, removes its oldest one. */
export function addId(stream: Stream, { producer, iid, entryId }: IdempotentId, idsMax: number): void {
  const [owner, id] = [sized(producer), bytesOf(entryId)];
  const earlier = findEntryId(stream, producer, iid);
  changeProducer(stream, owner, (count) => {
    if (earlier !== undefined) removeRows(stream, owner, bytesOf(earlier), iid);
    else if (count >= idsMax) {
      const { id: oldestId, rest } = splitId(keyAt(stream, rankOf(stream, [producerTag, owner])), owner);
      removeRows(stream, owner, oldestId, rest);
    }
    put(stream, [producerTag, owner, byAge, id, iid]);
    put(stream, [producerTag, owner, byName, iid], id);
    put(stream, [expiryTag, id, owner, iid]);
  });
}

/** Removes the ID that has expired first, or all IDs if all have expired. Returns the bytes of its key, or 0 if none has. */
export function removeExpiredId(stream: Stream, oldest: StreamId): number {
  const first = rankOf(stream, [expiryTag]);
  const firstLive = rankOf(stream, [expiryTag, bytesOf(oldest)]);
  if (firstLive === first) return 0;
  const key = keyAt(stream, first);
  const ownerAt = 1 + streamIdBytes;
  const iidAt = ownerAt + 4 + key.readUInt32BE(ownerAt);
  const owner = key.subarray(ownerAt, iidAt);
  if (firstLive === rankOf(stream, [newestTag])) removeAllIds(stream);
  else
    changeProducer(stream, owner, () =>
      removeRows(stream, owner, key.subarray(1, ownerAt), key.subarray(iidAt)),
    );
  return key.length;
}

/** Removes all IDs, but not the settings and counters. The cost hardly depends on how many there are. */
export function removeAllIds(stream: Stream): void {
  const first = rankOf(stream, [producerTag]);
  const count = rankOf(stream, [endTag]) - first;
  if (count > 0) stream.tree.removeRange(first, count);
}

/** Counts the IDs that have not expired, and the producers that have any. */
export function countIds(stream: Stream, oldest: StreamId): { ids: number; producers: number } {
  const id = bytesOf(oldest);
  return {
    ids: rankOf(stream, [newestTag]) - rankOf(stream, [expiryTag, id]),
    producers: rankOf(stream, [endTag]) - rankOf(stream, [newestTag, id]),
  };
}

/** The IDs of one producer that have not expired, oldest first. */
export interface ProducerIds {
  readonly producer: Buffer;
  readonly count: number;
  at(index: number): IdempotentId;
}

/** Yields the producers that have IDs which have not expired. The stream must not change meanwhile. */
export function* producersOf(stream: Stream, oldest: StreamId): Iterable<ProducerIds> {
  const from = bytesOf(oldest);
  const end = rankOf(stream, [endTag]);
  for (let rank = rankOf(stream, [newestTag, from]); rank < end; rank++) {
    const owner = keyAt(stream, rank).subarray(1 + streamIdBytes);
    const producer = owner.subarray(4);
    const first = rankOf(stream, [producerTag, owner, byAge, from]);
    const at = (index: number): IdempotentId => {
      const { id, rest } = splitId(keyAt(stream, first + index), owner);
      return { producer, iid: rest, entryId: new StreamId().read(viewOf(id), 0) };
    };
    yield { producer, count: rankOf(stream, [producerTag, owner, byName]) - first, at };
  }
}

/** Estimates the bytes of the keys in `idempotencyPart` from a sample. */
export function idempotencyKeyBytes(stream: Stream): number {
  const rows = stream.rowsBefore(idempotencyPart + 1);
  const samples = Math.min(rows, 16);
  let bytes = 0;
  for (let i = 0; i < samples; i++) bytes += readKey(stream, Math.floor(((i + 0.5) * rows) / samples)).length;
  return rows === 0 ? 0 : Math.round((bytes * rows) / samples);
}

/** Calls `change` with the number of a producer's IDs, and then updates the row of its newest one. */
function changeProducer(stream: Stream, owner: Buffer, change: (count: number) => void): void {
  const inspect = (): [count: number, newest: Buffer | undefined] => {
    const end = rankOf(stream, [producerTag, owner, byName]);
    const count = end - rankOf(stream, [producerTag, owner]);
    return [count, count === 0 ? undefined : splitId(keyAt(stream, end - 1), owner).id];
  };
  const [count, before] = inspect();
  change(count);
  const [, after] = inspect();
  if (before !== undefined) remove(stream, [newestTag, before, owner]);
  if (after !== undefined) put(stream, [newestTag, after, owner]);
}

function removeRows(stream: Stream, owner: Buffer, id: Buffer, iid: Buffer): void {
  remove(stream, [producerTag, owner, byAge, id, iid]);
  remove(stream, [producerTag, owner, byName, iid]);
  remove(stream, [expiryTag, id, owner, iid]);
}

/** Returns the entry ID in the key of a row that orders the IDs of `owner` by age, and the IID after it. */
function splitId(key: Buffer, owner: Buffer): { id: Buffer; rest: Buffer } {
  const idAt = owner.length + 2;
  return { id: key.subarray(idAt, idAt + streamIdBytes), rest: key.subarray(idAt + streamIdBytes) };
}

type KeyParts = readonly Buffer[];

function seek(stream: Stream, parts: KeyParts): boolean {
  let length = 0;
  for (const part of parts) length += part.length;
  const key = length <= keyBuffer.length ? keyBuffer : Buffer.allocUnsafe(length);
  let at = 0;
  for (const part of parts) {
    copyBytes(part, 0, part.length, key, at);
    at += part.length;
  }
  return stream.seek(idempotencyPart, sought.set(key, 0, length, key === keyBuffer ? keyView : viewOf(key)));
}

/** Counts the rows before a key. */
function rankOf(stream: Stream, parts: KeyParts): number {
  seek(stream, parts);
  return stream.tree.rank;
}

function put(stream: Stream, parts: KeyParts, value: Buffer = noBytes): void {
  stream.write(seek(stream, parts), written.set(value, 0, value.length));
}

function remove(stream: Stream, parts: KeyParts): void {
  if (seek(stream, parts)) stream.tree.remove();
}

function readKey({ tree }: Stream, rank: number): Span {
  tree.seekRank(rank);
  tree.settle();
  tree.leaf.readKey(tree.leaf.at, found);
  return found;
}

function keyAt(stream: Stream, rank: number): Buffer {
  return readKey(stream, rank).copy();
}

function sized(name: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(4 + name.length);
  name.copy(bytes, bytes.writeUInt32BE(name.length));
  return bytes;
}

function bytesOf(id: StreamId): Buffer {
  const bytes = Buffer.allocUnsafe(streamIdBytes);
  id.write(keyView, 0);
  copyBytes(keyBuffer, 0, streamIdBytes, bytes, 0);
  return bytes;
}

/** Holds the key of the last search, unless that is long. */
const keyBuffer: Buffer = Buffer.alloc(1_024);
const keyView: DataView = viewOf(keyBuffer);
const noBytes: Buffer = Buffer.alloc(0);
const sought: Span = new Span();
const written: Span = new Span();
const found: Span = new Span();
