import { StreamId } from "../../../base/stream-id.ts";
import type { Idempotency } from "../../../rdb/idempotency.ts";
import type { RdbInput } from "../../../rdb/input.ts";
import type { Output } from "../../../rdb/output.ts";
import { readStream } from "../../../rdb/read-stream.ts";
import { type StreamEntry, type StreamState, valueTypes } from "../../../rdb/value.ts";
import type { RdbVersion } from "../../../rdb/version.ts";
import {
  stepsPerChange,
  stepsPerDumpedElement,
  stepsPerElement,
  stepsPerOrderedDelivery,
} from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { defaultEncodingSizes } from "../../structures/encoding-sizes.ts";
import { EntryText } from "../../structures/streams/block.ts";
import { Consumer, never } from "../../structures/streams/consumer.ts";
import { addEntry } from "../../structures/streams/entries.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { entriesUpTo, Group, readFirstId } from "../../structures/streams/group.ts";
import {
  oldestAt,
  readIdempotency,
  removeAllIds,
  writeIdempotency,
} from "../../structures/streams/idempotent-ids.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { StreamEncoder } from "../../types/stream-encoder.ts";
import { noSuchKey, wrongType } from "../shared/errors.ts";
import { restoreId } from "../stream/idempotency.ts";
import { undeliveredName } from "../stream/undelivered.ts";
import { checkElementBytes, tooLarge } from "./dumped-value.ts";
import { GatheredEntries } from "./gathered-entries.ts";
import { StreamSize } from "./stream-size.ts";

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const text = new EntryText();

/**
 * Writes the RDB type and the value of the stream at the first key. Returns the RDB version needed: that of
 * Redis 7.0, or of Redis 8.8 for the state of XNACK or XADD IDMP. Throws KvorumError if it is too large.
 */
export function writeStream(x: Execution, out: Output): RdbVersion {
  const size = new StreamSize(x);
  const isLegacy = !x.state.rules.generalLimits;
  stream.open(x, 1);
  const encoder = new StreamEncoder(stream, x.state.wallAheadMs, (kind, bytes) => {
    if (isLegacy && kind === "node") size.countLegacy(0, bytes);
    else size.count(kind, bytes);
  });
  out.byte(encoder.type);
  if (isLegacy) size.countLegacy(stream.metadata.length, 0);
  else countEntries(x, size);
  for (const _ of encoder.write(out));
  return encoder.version;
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

interface StreamValue extends StreamState {
  readonly entries: GatheredEntries;
  /** Whether the groups' `entries-read` is derived from their IDs, because Redis before 7.0 does not store it. */
  readonly derivesEntriesRead: boolean;
}

/**
 * Decodes a stream from `input`, which is positioned after the type, and counts its elements. Throws
 * KvorumError if it is corrupt or too large.
 */
export function takeStream(x: Execution, input: RdbInput, type: number): StreamValue {
  const entries = new GatheredEntries();
  const size = new StreamSize(x);
  input.spend = (steps) => size.prepay(steps);
  let taken: StreamValue | undefined;
  const entry = (each: StreamEntry): void => {
    size.countFields(each.texts.length / 2);
    for (const { length } of each.texts) checkElementBytes(length);
    addWork(x, stepsPerChange + (each.texts.length / 2) * stepsPerDumpedElement);
    entries.add(each);
  };
  const end = (state: StreamState): void => {
    taken = {
      ...state,
      entries,
      derivesEntriesRead: type === valueTypes.stream && x.state.rules.redis8Replies,
    };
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
    addEntry(stream, from.entries.read(i), defaultEncodingSizes);
    x.work += stepsPerChange;
  }
  metadata.lastId.assign(from.lastId);
  if (from.deletedId.compare(metadata.deletedId) > 0) metadata.deletedId.assign(from.deletedId);
  if (!isContinued || from.added > metadata.added) metadata.added = from.added;
  const firstId = from.derivesEntriesRead ? readFirstId(stream, new StreamId()) : undefined;
  for (const each of from.groups) {
    const read = firstId === undefined ? each.read : entriesUpTo(stream, each.lastId, firstId);
    const name = new Span().set(each.name, 0, each.name.length);
    if (group.find(stream, name)) {
      group.lastId.assign(each.lastId);
      group.setEntriesRead(stream, read);
      group.write(stream, name);
    } else group.add(stream, name, each.lastId, read);
    for (const { name: bytes, seenAt, activeAt, pending: own } of each.consumers) {
      const consumerName = new Span().set(bytes, 0, bytes.length);
      if (!consumer.find(stream, group.number, consumerName))
        consumer.add(stream, group.number, consumerName, 0);
      if (x.state.rules.heldReplies && bytes.equals(undeliveredName)) metadata.mayHaveUndelivered = true;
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
  if (from.idempotency !== undefined) addIdempotency(x, from.idempotency);
  stream.save();
}

function addIdempotency(x: Execution, from: Idempotency): void {
  const before = readIdempotency(stream);
  if (before !== undefined && before.idsMax > from.idsMax) removeAllIds(stream);
  writeIdempotency(stream, from);
  const oldest = oldestAt(from, x.now + x.state.wallAheadMs);
  for (const id of from.ids) if (id.entryId.compare(oldest) >= 0) restoreId(x, stream, id, from);
}
