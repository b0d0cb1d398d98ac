import { StreamId, streamIdBytes } from "../../base/stream-id.ts";
import type { RdbInput } from "../../rdb/input.ts";
import type { Output } from "../../rdb/output.ts";
import { readStream, type StreamValue, writeId, writeInt64 } from "../../rdb/stream-value.ts";
import { valueTypes } from "../../rdb/value.ts";
import { Span } from "../collections/item.ts";
import type { Execution } from "../execution.ts";
import { Consumer, never } from "../streams/consumer.ts";
import { addEntry } from "../streams/entries.ts";
import { Group, pendingOf, readFirstId } from "../streams/group.ts";
import { Pending } from "../streams/pending.ts";
import { blocksPart, groupsPart } from "../streams/rows.ts";
import { Stream } from "../streams/stream.ts";
import { stepsPerChange } from "../work.ts";
import type { DumpSize } from "./dumped-value.ts";

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const key = new Span();
const value = new Span();

/** Writes the stream of the first key as Redis 7.0 does, with its type in front. Throws KvorumError if it is too large. */
export function writeStream(x: Execution, out: Output, size: DumpSize): void {
  stream.open(x, 1);
  out.byte(valueTypes.stream2);
  const { facts, tree } = stream;
  const { leaf } = tree;
  for (let i = 0; i < facts.length; i++) size.add(0);
  out.length(tree.count - stream.rowsBefore(blocksPart));
  for (let isThere = stream.firstBlock(); isThere; leaf.forward(), isThere = stream.isAt(blocksPart)) {
    leaf.readKey(leaf.at, key);
    leaf.readValue(leaf.at, value);
    size.addBytes(value.length);
    out.text(key.bytes, key.from, key.to);
    out.text(value.bytes, value.from, value.to);
  }
  out.length(facts.length);
  writeId(out, facts.lastId);
  writeId(out, readFirstId(stream, new StreamId()));
  writeId(out, facts.deletedId);
  writeInt64(out, facts.added);
  const names = namesAt(groupsPart);
  out.length(names.length);
  for (const name of names) writeGroup(x, out, name, size);
}

/** The keys of all rows with this number. */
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

function writeGroup(x: Execution, out: Output, name: Span, size: DumpSize): void {
  const { wallAheadMs } = x.engine;
  const { leaf } = stream.tree;
  group.find(stream, name);
  out.text(name.bytes, name.from, name.to);
  writeId(out, group.lastId);
  writeInt64(out, group.entriesRead);
  out.length(pendingOf(stream, group.number));
  stream.seek(group.number);
  for (leaf.forward(); stream.isAt(group.number); leaf.forward()) {
    leaf.readKey(leaf.at, key);
    pending.read(stream);
    size.add(streamIdBytes);
    out.raw(key.bytes, key.from, key.to);
    out.int64(pending.deliveredAt + wallAheadMs);
    writeInt64(out, pending.deliveries);
  }
  const consumers = namesAt(-group.number);
  out.length(consumers.length);
  for (const each of consumers) {
    consumer.find(stream, group.number, each);
    size.add(each.length);
    out.text(each.bytes, each.from, each.to);
    out.int64(consumer.seenAt + wallAheadMs);
    out.length(pendingOf(stream, consumer.number));
    stream.seek(consumer.number);
    for (leaf.forward(); stream.isAt(consumer.number); leaf.forward()) {
      leaf.readKey(leaf.at, key);
      out.raw(key.bytes, key.from, key.to);
    }
  }
}

/** Reads the stream that a payload has behind its type, and counts its elements. Throws KvorumError if it is damaged or too large. */
export function takeStream(input: RdbInput, type: number, size: DumpSize): StreamValue {
  const { done, value: taken } = readStream(input, type, (bytes) => size.add(bytes)).next();
  if (done !== true) input.refuse("the value is cut off");
  if (input.hasBytes(1)) input.refuse("more bytes than the value has");
  return taken;
}

/** Puts a stream in the place of the first key. */
export function putStream(x: Execution, from: StreamValue, deadline: number): void {
  const { wallAheadMs } = x.engine;
  stream.openNew(x, 1, deadline);
  stream.touch();
  const { facts } = stream;
  for (const { id, texts } of from.entries) {
    const start = new Int32Array(texts.length);
    const end = new Int32Array(texts.length);
    for (let i = 0, at = 0; i < texts.length; i++) {
      start[i] = at;
      at += texts[i]!.length;
      end[i] = at;
    }
    const words = { bytes: Buffer.concat(texts), start, end };
    addEntry(stream, { id, texts: words, first: 0, fields: texts.length / 2 });
    x.work += stepsPerChange;
  }
  facts.lastId.assign(from.lastId);
  facts.deletedId.assign(from.deletedId);
  facts.added = from.added;
  for (const each of from.groups) {
    const name = new Span().set(each.name, 0, each.name.length);
    group.add(stream, name, each.lastId, each.read);
    for (const { name: text, seenAt, activeAt, pending: own } of each.consumers) {
      const consumerName = new Span().set(text, 0, text.length);
      consumer.add(stream, group.number, consumerName, seenAt - wallAheadMs);
      consumer.activeAt = activeAt < 0 ? never : activeAt - wallAheadMs;
      consumer.write(stream, group.number, consumerName);
      for (const { id, deliveredAt, deliveries } of own) {
        pending.find(stream, group.number, id);
        pending.consumer = consumer.number;
        pending.deliveredAt = deliveredAt - wallAheadMs;
        pending.deliveries = deliveries;
        pending.write(stream, 0);
        x.work += stepsPerChange;
      }
    }
  }
  stream.keep();
}
