import { StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import type { RdbInput } from "../../../rdb/input.ts";
import type { Output } from "../../../rdb/output.ts";
import { readStream } from "../../../rdb/read-stream.ts";
import { type StreamEntry, type StreamState, valueTypes } from "../../../rdb/value.ts";
import { type RdbVersion, redis8Version } from "../../../rdb/version.ts";
import { writeId, writeInt64, writeNoIdempotentIds } from "../../../rdb/write-stream.ts";
import {
  stepsPerChange,
  stepsPerDumpedElement,
  stepsPerElement,
  stepsPerOrderedDelivery,
} from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { EntryText } from "../../structures/streams/block.ts";
import { Consumer, never } from "../../structures/streams/consumer.ts";
import {
  ranksInOrder,
  readIdInOrder,
  releasedAt,
  releasedOf,
} from "../../structures/streams/delivery-order.ts";
import { addEntry } from "../../structures/streams/entries.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Group, pendingOf, readFirstId } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { readGroups } from "../../structures/streams/references.ts";
import { blocksPart, groupsPart, IdKey } from "../../structures/streams/rows.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { noSuchKey, wrongType } from "../shared/errors.ts";
import { checkElementBytes, tooLarge } from "./dumped-value.ts";
import { GatheredEntries } from "./gathered-entries.ts";
import { StreamSize } from "./stream-size.ts";

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const text = new EntryText();
const key = new Span();
const value = new Span();

/**
 * Writes the RDB type and the value of the stream at the first key. Returns the RDB version needed: that of
 * Redis 7.0, or of Redis 8.8 if XNACK has released entries. Throws KvorumError if it is too large.
 */
export function writeStream(x: Execution, out: Output): RdbVersion {
  const size = new StreamSize(x);
  const isLegacy = !x.state.rules.generalLimits;
  stream.open(x, 1);
  const hasReleased =
    stream.metadata.hasDeliveryOrder &&
    readGroups(stream).some(({ number }) => releasedOf(stream, number) > 0);
  out.byte(hasReleased ? valueTypes.stream5 : valueTypes.stream2);
  const { metadata, tree } = stream;
  const { leaf } = tree;
  if (isLegacy) size.countLegacy(metadata.length, 0);
  else countEntries(x, size);
  out.length(tree.count - stream.rowsBefore(blocksPart));
  for (let hasBlock = stream.firstBlock(); hasBlock; leaf.forward(), hasBlock = stream.isAt(blocksPart)) {
    leaf.readKey(leaf.at, key);
    leaf.readValue(leaf.at, value);
    if (isLegacy) size.countLegacy(0, value.length);
    else size.count("node", value.length);
    out.text(key.bytes, key.from, key.to);
    out.text(value.bytes, value.from, value.to);
  }
  out.length(metadata.length);
  writeId(out, metadata.lastId);
  writeId(out, readFirstId(stream, new StreamId()));
  writeId(out, metadata.deletedId);
  writeInt64(out, metadata.added);
  const names = namesAt(groupsPart);
  out.length(names.length);
  for (const name of names) writeGroup(x, out, name, size, hasReleased);
  if (hasReleased) writeNoIdempotentIds(out);
  return hasReleased ? redis8Version : 10;
}

/**
 * Counts the open stream's entries as RESTORE does: each with its field names, even though the entries of a
 * stream node may share them.
 */
function countEntries(x: Execution, size: StreamSize): void {
  const { block } = walk;
  for (let isFound = walk.seek(stream, new StreamId()); isFound; isFound = walk.next()) {
    if (block.fields > size.fieldsMax) throw tooLarge(x, `stream entries of up to ${size.fieldsMax} fields`);
    size.countFields(block.fields);
    let bytes = 0;
    for (let left = block.fields; left > 0; left--) {
      block.readField(text);
      bytes += text.length;
      block.readValue(text);
      bytes += text.length;
    }
    x.work += block.fields * stepsPerElement;
    size.count("entry", bytes);
  }
}

/**
 * Returns copies of the row keys in one section of the open stream's tree: the names of the groups, or of a
 * group's consumers.
 */
function namesAt(part: number): Span[] {
  const names: Span[] = [];
  const { leaf } = stream.tree;
  for (stream.seek(part); stream.isAt(part); leaf.forward()) {
    leaf.readKey(leaf.at, key);
    const copy = key.copy();
    names.push(new Span().set(copy, 0, copy.length));
  }
  return names;
}

function writeGroup(x: Execution, out: Output, name: Span, size: StreamSize, isStream5: boolean): void {
  const { wallAheadMs } = x.state;
  const { leaf } = stream.tree;
  group.find(stream, name);
  size.count("group", name.length);
  out.text(name.bytes, name.from, name.to);
  writeId(out, group.lastId);
  writeInt64(out, group.entriesRead);
  out.length(pendingOf(stream, group.number));
  stream.seek(group.number);
  for (leaf.forward(); stream.isAt(group.number); leaf.forward()) {
    leaf.readKey(leaf.at, key);
    pending.read(stream);
    size.count("pending", streamIdBytes);
    out.raw(key.bytes, key.from, key.to);
    out.int64(pending.isReleased ? 0 : pending.deliveredAt + wallAheadMs);
    writeInt64(out, pending.deliveries);
  }
  const consumers = namesAt(-group.number);
  out.length(consumers.length);
  for (const each of consumers) {
    consumer.find(stream, group.number, each);
    size.count("consumer", each.length);
    out.text(each.bytes, each.from, each.to);
    out.int64(consumer.seenAt + wallAheadMs);
    if (isStream5) out.int64(consumer.activeAt === never ? -1 : consumer.activeAt + wallAheadMs);
    out.length(pendingOf(stream, consumer.number));
    stream.seek(consumer.number);
    for (leaf.forward(); stream.isAt(consumer.number); leaf.forward()) {
      leaf.readKey(leaf.at, key);
      out.raw(key.bytes, key.from, key.to);
    }
  }
  if (isStream5) writeReleased(out);
}

/** Writes the IDs of the open group's entries that XNACK has released, in the order of their release. */
function writeReleased(out: Output): void {
  const [first, end] = ranksInOrder(stream, group.number, releasedAt);
  const [id, idKey] = [new StreamId(), new IdKey()];
  out.length(end - first);
  for (let rank = first; rank < end; rank++)
    out.raw(idKey.of(readIdInOrder(stream, rank, id)).bytes, 0, streamIdBytes);
}

interface StreamValue extends StreamState {
  readonly entries: GatheredEntries;
}

/**
 * Decodes a stream from `input`, which is positioned after the type, and counts its elements. Throws
 * KvorumError if it is corrupt or too large.
 */
export function takeStream(x: Execution, input: RdbInput, type: number): StreamValue {
  const entries = new GatheredEntries();
  const size = new StreamSize(x);
  let taken: StreamValue | undefined;
  const entry = (each: StreamEntry): void => {
    size.countFields(each.texts.length / 2);
    for (const { length } of each.texts) checkElementBytes(length);
    addWork(x, stepsPerChange + (each.texts.length / 2) * stepsPerDumpedElement);
    entries.add(each);
  };
  const end = (state: StreamState): void => {
    taken = { ...state, entries };
  };
  readStream(input, type, { entry, end }, size).next();
  if (taken === undefined) input.refuse("the value is cut off");
  if (input.hasBytes(1)) input.refuse("more bytes than the value has");
  return taken;
}

/** Replaces the value of the first key with a stream. */
export function putStream(x: Execution, from: StreamValue, deadline: number): void {
  stream.openNew(x, 1, deadline);
  addTo(x, from);
}

/**
 * Appends the decoded stream `from` to the stream at the first key, and writes the reply. Replies with an
 * error unless the IDs of `from` come after that stream's last ID.
 */
export function continueStream(x: Execution, from: StreamValue): void {
  if (!stream.open(x, 1)) wrongType(x);
  else if (!stream.exists) x.out.error(noSuchKey);
  else if (startsAfter(from, stream.metadata.lastId)) {
    addTo(x, from);
    x.out.ok();
  } else x.out.error("ERR the payload does not continue the stream: its ids are not behind the last one");
}

function startsAfter({ entries, lastId }: StreamValue, id: StreamId): boolean {
  return entries.count === 0 ? lastId.compare(id) >= 0 : entries.read(0).id.compare(id) > 0;
}

/**
 * Adds entries, groups and consumers to the open stream. Existing groups, consumers and pending entries are
 * updated.
 */
function addTo(x: Execution, from: StreamValue): void {
  const { wallAheadMs } = x.state;
  const isContinued = stream.exists;
  stream.touch();
  const { metadata } = stream;
  for (let i = 0; i < from.entries.count; i++) {
    addEntry(stream, from.entries.read(i));
    x.work += stepsPerChange;
  }
  metadata.lastId.assign(from.lastId);
  if (from.deletedId.compare(metadata.deletedId) > 0) metadata.deletedId.assign(from.deletedId);
  if (!isContinued || from.added > metadata.added) metadata.added = from.added;
  for (const each of from.groups) {
    const name = new Span().set(each.name, 0, each.name.length);
    if (group.find(stream, name)) {
      group.lastId.assign(each.lastId);
      group.setEntriesRead(stream, each.read);
      group.write(stream, name);
    } else group.add(stream, name, each.lastId, each.read);
    for (const { name: bytes, seenAt, activeAt, pending: own } of each.consumers) {
      const consumerName = new Span().set(bytes, 0, bytes.length);
      if (!consumer.find(stream, group.number, consumerName))
        consumer.add(stream, group.number, consumerName, 0);
      consumer.seenAt = seenAt - wallAheadMs;
      consumer.activeAt = activeAt < 0 ? never : activeAt - wallAheadMs;
      consumer.write(stream, group.number, consumerName);
      for (const { id, deliveredAt, deliveries } of own) {
        const before = pending.find(stream, group.number, id) ? pending.consumer : 0;
        pending.consumer = consumer.number;
        pending.deliveredAt = deliveredAt - wallAheadMs;
        pending.deliveries = deliveries;
        pending.write(stream, before);
        x.work += stepsPerChange;
      }
    }
    if (each.released.length > 0) metadata.hasDeliveryOrder = true;
    for (const { id, deliveries } of each.released) {
      const before = pending.find(stream, group.number, id) ? pending.consumer : 0;
      pending.release();
      pending.deliveries = deliveries;
      pending.write(stream, before);
      x.work += stepsPerOrderedDelivery;
    }
  }
  stream.save();
}
