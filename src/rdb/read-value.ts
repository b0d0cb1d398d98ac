import { type RdbInput, readLength, readText, type Steps, skipLongText } from "./input.ts";
import { readModuleValue } from "./module.ts";
import type { Entries } from "./packed/entries.ts";
import { Intset } from "./packed/intset.ts";
import { Listpack } from "./packed/listpack.ts";
import { Ziplist } from "./packed/ziplist.ts";
import { Zipmap } from "./packed/zipmap.ts";
import { readStream } from "./read-stream.ts";
import { skipArray } from "./skip-value.ts";
import { Text } from "./text.ts";
import { isStreamType, noStreamSink, valueTypes as types, type ValueKind, type ValueSink } from "./value.ts";

/**
 * Reads a value of RDB type `type` (see `valueTypes`) and passes it to `sink`. Returns its number of
 * elements. Throws KvorumError if the input is corrupt; the sink may already have received part of the value.
 */
export function* readValue(input: RdbInput, type: number, sink: ValueSink): Steps<number> {
  const { dialect } = input;
  if (isStreamType(type, dialect)) return yield* emitStream(input, type, sink);
  if (dialect === "valkey" && type >= types.valkeyHash) {
    if (type !== types.valkeyHash) input.refuse(`a value of the unknown type ${type}`);
    return yield* readValkeyFields(input, sink);
  }
  if (dialect === "redis8" && type === types.array) {
    yield* skipArray(input);
    sink.unknown("a value of the type array");
    return 1;
  }
  switch (type) {
    case types.string:
      while (input.textLength() < 0) yield;
      if (input.textLength() > input.stringBytesMax) {
        yield* skipLongText(input);
        sink.unknown(`a string of more than ${input.stringBytesMax} bytes`);
        return 1;
      }
      while (!input.hasTexts(1)) yield;
      input.text(input.first);
      sink.begin("string", 1, false);
      sink.item(input.first.bytes, input.first.from, input.first.to);
      sink.end();
      return 1;
    case types.list:
      return yield* readItems(input, "list", sink);
    case types.set:
      return yield* readItems(input, "set", sink);
    case types.hash:
      return yield* readFields(input, sink);
    case types.expiringHash:
    case types.expiringHashPreGa:
      return yield* readExpiringFields(input, type === types.expiringHash, sink);
    case types.zset:
      return yield* readMembers(input, sink);
    case types.oldZset:
      return yield* readOldMembers(input, sink);
    case types.listZiplists:
    case types.listNodes:
      return yield* readNodes(input, type, sink);
    case types.module:
      yield* readModuleValue(input, sink);
      return 1;
    default:
      return yield* readPacked(input, type, sink);
  }
}

function* emitStream(input: RdbInput, type: number, sink: ValueSink): Steps<1> {
  yield* readStream(input, type, sink.stream?.() ?? noStreamSink);
  if (sink.stream === undefined) sink.unknown("a stream");
  return 1;
}

function* readItems(input: RdbInput, kind: ValueKind, sink: ValueSink): Steps<number> {
  const count = yield* readLength(input);
  const { first } = input;
  sink.begin(kind, count, false);
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(1)) yield;
    input.text(first);
    sink.item(first.bytes, first.from, first.to);
  }
  sink.end();
  return count;
}

function* readFields(input: RdbInput, sink: ValueSink): Steps<number> {
  const count = yield* readLength(input);
  sink.begin("hash", count, false);
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(2)) yield;
    input.text(input.first);
    input.text(input.second);
    emitField(input, 0, sink);
  }
  sink.end();
  return count;
}

/**
 * Reads a hash with field TTLs. Each field is preceded by its expiry time: 0 for none, otherwise 1 plus its
 * offset from the hash's earliest expiry time. Without `hasEarliest`, the times are absolute.
 */
function* readExpiringFields(input: RdbInput, hasEarliest: boolean, sink: ValueSink): Steps<number> {
  while (!input.hasBytes(8)) yield;
  const earliest = hasEarliest ? input.int64() : 1;
  const count = yield* readLength(input);
  sink.begin("hash", count, true);
  for (let i = 0; i < count; i++) {
    while (!input.hasLength()) yield;
    const after = input.length();
    while (!input.hasTexts(2)) yield;
    input.text(input.first);
    input.text(input.second);
    emitField(input, after === 0 ? 0 : earliest + after - 1, sink);
  }
  sink.end();
  return count;
}

/** Reads Valkey's hash with field TTLs. Each value is followed by its expiry time, or by -1 for none. */
function* readValkeyFields(input: RdbInput, sink: ValueSink): Steps<number> {
  const count = yield* readLength(input);
  sink.begin("hash", count, true);
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(2, 8)) yield;
    input.text(input.first);
    input.text(input.second);
    const deadline = input.int64();
    // Valkey allows later times than Redis, and 0 is a time in the past.
    emitField(input, deadline === -1 ? 0 : Math.min(deadline || 1, fieldDeadlineMax), sink);
  }
  sink.end();
  return count;
}

function* readMembers(input: RdbInput, sink: ValueSink): Steps<number> {
  const count = yield* readLength(input);
  sink.begin("zset", count, false);
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(1, 8)) yield;
    input.text(input.first);
    emitMember(input, input.double(), sink);
  }
  sink.end();
  return count;
}

/**
 * Reads a sorted set from before Redis 4. Each score is a string with a one-byte length; the lengths 253 to
 * 255 mean NaN, +inf and -inf.
 */
function* readOldMembers(input: RdbInput, sink: ValueSink): Steps<number> {
  const count = yield* readLength(input);
  sink.begin("zset", count, false);
  for (let i = 0; i < count; i++) {
    yield* readText(input, input.first);
    input.first.keep();
    while (!input.hasBytes(1)) yield;
    const size = input.byte();
    const isText = size < 253;
    while (isText && !input.hasBytes(size)) yield;
    if (isText) input.take(input.second, size);
    emitMember(input, isText ? input.second.score() : [NaN, Infinity, -Infinity][size - 253]!, sink);
  }
  sink.end();
  return count;
}

/**
 * Reads a quicklist (Redis 3.2 and later): a sequence of ziplists or listpacks. Since Redis 7, a node may
 * instead be a single large item.
 */
function* readNodes(input: RdbInput, type: number, sink: ValueSink): Steps<number> {
  const nodes = yield* readLength(input);
  let count = 0;
  sink.begin("list", -1, false);
  for (let i = 0; i < nodes; i++) {
    const container = type === types.listNodes ? yield* readLength(input) : packedContainer;
    if (container !== packedContainer && container !== plainContainer)
      input.refuse(`a part of a list in the unknown container ${container}`);
    const offset = input.passed + input.at;
    const { packed } = input;
    yield* readText(input, packed);
    if (container === plainContainer) {
      sink.item(packed.bytes, packed.from, packed.to);
      count++;
      continue;
    }
    const entries = type === types.listNodes ? new Listpack(packed, offset) : new Ziplist(packed, offset);
    count += emitItems(input, entries, sink);
  }
  sink.end();
  return count;
}

const plainContainer = 1;
const packedContainer = 2;

/** Reads a small collection that is encoded as one string: a listpack, ziplist, zipmap or intset. */
function* readPacked(input: RdbInput, type: number, sink: ValueSink): Steps<number> {
  const form = packedForms.get(type);
  if (form === undefined) input.refuse(`a value of the unknown type ${type}`);
  const [kind, Form, hasDeadlines] = form;
  if (type === types.expiringListpack) {
    while (!input.hasBytes(8)) yield;
    // Skip the earliest expiry time, since each field also has its own.
    input.int64();
  }
  const offset = input.passed + input.at;
  yield* readText(input, input.packed);
  const entries = new Form(input.packed, offset);
  sink.begin(kind, -1, hasDeadlines);
  const count =
    kind === "hash"
      ? emitFields(input, entries, hasDeadlines, sink)
      : kind === "zset"
        ? emitMembers(input, entries, sink)
        : emitItems(input, entries, sink);
  sink.end();
  return count;
}

type PackedForm = readonly [ValueKind, new (packed: Text, fileOffset: number) => Entries, boolean];

const packedForms: ReadonlyMap<number, PackedForm> = new Map<number, PackedForm>([
  [types.hashZipmap, ["hash", Zipmap, false]],
  [types.listZiplist, ["list", Ziplist, false]],
  [types.setIntset, ["set", Intset, false]],
  [types.zsetZiplist, ["zset", Ziplist, false]],
  [types.hashZiplist, ["hash", Ziplist, false]],
  [types.hashListpack, ["hash", Listpack, false]],
  [types.zsetListpack, ["zset", Listpack, false]],
  [types.setListpack, ["set", Listpack, false]],
  [types.expiringListpackPreGa, ["hash", Listpack, true]],
  [types.expiringListpack, ["hash", Listpack, true]],
]);

function emitItems({ first }: RdbInput, entries: Entries, sink: ValueSink): number {
  let count = 0;
  for (; entries.next(first); count++) sink.item(first.bytes, first.from, first.to);
  return count;
}

function emitFields(input: RdbInput, entries: Entries, hasDeadlines: boolean, sink: ValueSink): number {
  const deadline = new Text();
  deadline.roundsLargeIntegers = input.first.roundsLargeIntegers;
  let count = 0;
  for (; entries.next(input.first); count++) {
    const isComplete = entries.next(input.second) && (!hasDeadlines || entries.next(deadline));
    if (!isComplete) entries.refuse("ends within a field");
    emitField(input, hasDeadlines ? deadline.score() : 0, sink);
  }
  return count;
}

function emitMembers(input: RdbInput, entries: Entries, sink: ValueSink): number {
  let count = 0;
  for (; entries.next(input.first); count++) {
    if (!entries.next(input.second)) entries.refuse("ends within a member");
    emitMember(input, input.second.score(), sink);
  }
  return count;
}

function emitField(input: RdbInput, deadline: number, sink: ValueSink): void {
  const { first, second } = input;
  if (!(deadline >= 0 && deadline <= fieldDeadlineMax))
    input.refuse(`a field with a deadline at ${deadline}`);
  sink.field(first.bytes, first.from, first.to);
  sink.value(second.bytes, second.from, second.to, deadline);
}

/** Maximum expiry time of a hash field in ms, since Redis stores it in 48 bits. */
const fieldDeadlineMax: number = 2 ** 48 - 1;

function emitMember(input: RdbInput, score: number, sink: ValueSink): void {
  const { first } = input;
  if (Number.isNaN(score)) input.refuse("a score that is no number");
  sink.member(first.bytes, first.from, first.to, score);
}
