import { type Int64, parseInt64 } from "../base/int64.ts";
import { StreamId, streamIdBytes } from "../base/stream-id.ts";
import { copyBytes, viewOf } from "../base/words.ts";
import { type Idempotency, type IdempotentId, idempotencyRanges, needsIdempotency } from "./idempotency.ts";
import { type RdbInput, readLength, readText, type Steps } from "./input.ts";
import { Listpack } from "./packed/listpack.ts";
import { entryFlags } from "./packed/stream-node.ts";
import { skipIdempotentIds } from "./skip-value.ts";
import { Text } from "./text.ts";
import { type GroupValue, type PendingValue, type StreamSink, valueTypes } from "./value.ts";

/** What `StreamLimits` counts. A node is a listpack of entries, and "pending" is a pending entry. */
export type StreamPart = "node" | "entry" | "group" | "consumer" | "pending" | "iid";

/** Size limits for reading a stream. */
export interface StreamLimits {
  /** Called with the uncompressed size of each part before more are read. Throws if the total is too large. */
  count(part: StreamPart, bytes: number): void;
  /** Called for listpack elements that belong to no entry: a node's field names, and those of a deleted entry. */
  countUnused(elements: number): void;
  /** Maximum number of fields in one entry. */
  readonly fieldsMax: number;
  /** Whether the state of XADD IDMP is skipped without validation, as by engine versions before 11. */
  readonly skipsIdempotency?: boolean;
}

const unbounded: StreamLimits = { count() {}, countUnused() {}, fieldsMax: Number.POSITIVE_INFINITY };

/**
 * Reads a stream in any of its RDB encodings, skipping deleted entries. Throws KvorumError if it is
 * corrupt.
 */
export function* readStream(
  input: RdbInput,
  type: number,
  sink: StreamSink,
  size: StreamLimits = unbounded,
): Steps {
  let length = 0;
  let before = new StreamId();
  const onEntry = (id: StreamId, texts: readonly Buffer[]): void => {
    if (texts.length === 0 || before.compare(id) >= 0) input.refuse("an entry in the wrong order");
    size.count(
      "entry",
      texts.reduce((sum, text) => sum + text.length, 0),
    );
    length++;
    before = id;
    sink.entry({ id, texts });
  };
  for (let left = yield* readLength(input); left > 0; left--) yield* readNode(input, size, onEntry);
  if ((yield* readLength(input)) !== length) input.refuse("a wrong number of entries");
  const [lastId, deletedId] = [new StreamId(), new StreamId()];
  yield* readId(input, lastId);
  let added: Int64 = length;
  if (type !== valueTypes.stream) {
    yield* readId(input, new StreamId());
    yield* readId(input, deletedId);
    added = yield* readInt64(input);
  }
  if (lastId.compare(before) < 0) input.refuse("an entry behind the last id");
  const groups: GroupValue[] = [];
  const names = new Set<string>();
  for (let left = yield* readLength(input); left > 0; left--) {
    const group = yield* readGroup(input, type, size);
    if (names.size === names.add(group.name.toString("latin1")).size)
      input.refuse("a group that comes twice");
    groups.push(group);
  }
  if (type < valueTypes.stream4 || size.skipsIdempotency) {
    if (type >= valueTypes.stream4) yield* skipIdempotentIds(input);
    sink.end({ lastId, deletedId, added, groups });
    return;
  }
  const idempotency = yield* readIdempotency(input, size);
  const isUsed = idempotency.added > 0 || needsIdempotency(idempotency, idempotency.ids.length);
  sink.end({ lastId, deletedId, added, groups, ...(isUsed && { idempotency }) });
}

function* readIdempotency(input: RdbInput, size: StreamLimits): Steps<Idempotency> {
  const [seconds, idsMax] = [yield* readLength(input), yield* readLength(input)];
  const isWithin = (value: number, { min, max }: typeof idempotencyRanges.seconds): boolean =>
    value >= min && value <= max;
  if (!isWithin(seconds, idempotencyRanges.seconds) || !isWithin(idsMax, idempotencyRanges.idsMax))
    input.refuse("an IDMP setting that is out of range");
  const ids: IdempotentId[] = [];
  for (let producers = yield* readLength(input); producers > 0; producers--) {
    const producer = yield* readCopy(input);
    size.count("iid", producer.length);
    for (let left = yield* readLength(input); left > 0; left--) {
      const [iid, entryId] = [yield* readCopy(input), new StreamId()];
      size.count("iid", producer.length + iid.length);
      yield* readId(input, entryId);
      ids.push({ producer, iid, entryId });
    }
  }
  const counter = (value: number): number => Math.min(value, Number.MAX_SAFE_INTEGER);
  const [added, duplicates] = [counter(yield* readLength(input)), counter(yield* readLength(input))];
  return { seconds, idsMax, added, duplicates, ids };
}

/** An entry's flags, the two parts of its ID, and its number of elements. */
const numbersPerEntry = 4;

function* readNode(
  input: RdbInput,
  size: StreamLimits,
  take: (id: StreamId, texts: readonly Buffer[]) => void,
): Steps {
  const key = yield* readCopy(input);
  if (key.length !== streamIdBytes) input.refuse("a wrong id");
  const first = new StreamId().read(viewOf(key), 0);
  const offset = input.passed + input.at;
  yield* readText(input, input.packed);
  size.count("node", input.packed.to - input.packed.from);
  const pack = new Listpack(input.packed, offset);
  const text = new Text();
  text.roundsLargeIntegers = input.first.roundsLargeIntegers;
  const next = (): Buffer => {
    if (!pack.next(text)) pack.refuse("ends within an entry");
    const copy = Buffer.allocUnsafe(text.to - text.from);
    copyBytes(text.bytes, text.from, text.to, copy, 0);
    return copy;
  };
  const number = (): Int64 => {
    if (!pack.next(text)) pack.refuse("ends within an entry");
    return parseInt64(text.bytes, text.from, text.to) ?? pack.refuse("has a text in the place of a number");
  };
  // Reject a field count larger than the node's size in bytes before allocating memory for it.
  const maxFields = Math.min(size.fieldsMax, input.packed.to - input.packed.from);
  const fieldCount = (): number => {
    const fields = Number(number());
    return fields >= 0 && fields <= maxFields ? fields : input.refuse("a wrong number of fields");
  };
  const count = Number(number()) + Number(number());
  const fields = Array.from({ length: fieldCount() }, next);
  size.countUnused(fields.length);
  number();
  for (let i = 0; i < count; i++) {
    const flags = Number(number());
    const id = new StreamId().assign(first);
    id.addTime(...halves(number()));
    id.addSequence(...halves(number()));
    const texts: Buffer[] = [];
    const hasSameFields = (flags & entryFlags.sameFields) !== 0;
    if (hasSameFields) for (const field of fields) texts.push(field, next());
    else for (let left = 2 * fieldCount(); left > 0; left--) texts.push(next());
    number();
    if ((flags & entryFlags.deleted) === 0) take(id, texts);
    else size.countUnused(numbersPerEntry + (hasSameFields ? fields.length : texts.length));
  }
}

function* readGroup(input: RdbInput, type: number, size: StreamLimits): Steps<GroupValue> {
  const name = yield* readCopy(input);
  size.count("group", name.length);
  const lastId = new StreamId();
  yield* readId(input, lastId);
  const read = type === valueTypes.stream ? -1 : yield* readInt64(input);
  const pending = new Map<string, PendingValue>();
  for (let left = yield* readLength(input); left > 0; left--) {
    while (!input.hasBytes(streamIdBytes + 8)) yield;
    const id = rawId(input);
    const deliveredAt = input.int64();
    size.count("pending", streamIdBytes);
    // XNACK FATAL sets the delivery count to 2^63 − 1, which needs 64-bit precision. In older encodings it is
    // still rounded to a double, so that old log entries replay with the same result.
    const deliveries = yield* type >= valueTypes.stream4 ? readInt64(input) : readLength(input);
    pending.set(String(id), { id, deliveredAt, deliveries });
  }
  const consumers: GroupValue["consumers"] = [];
  const names = new Set<string>();
  for (let left = yield* readLength(input); left > 0; left--) {
    const consumer = yield* readCopy(input);
    if (names.size === names.add(consumer.toString("latin1")).size)
      input.refuse("a consumer that comes twice");
    while (!input.hasBytes(16)) {
      if (type < valueTypes.stream3 && input.hasBytes(8)) break;
      yield;
    }
    size.count("consumer", consumer.length);
    const seenAt = input.int64();
    const activeAt = type >= valueTypes.stream3 ? input.int64() : seenAt;
    consumers.push({ name: consumer, seenAt, activeAt, pending: yield* takePending(input, pending) });
  }
  const released = type === valueTypes.stream5 ? yield* takePending(input, pending) : [];
  if (pending.size > 0) input.refuse("a pending entry without a consumer");
  return { name, lastId, read, consumers, released };
}

/**
 * Reads a list of IDs, and removes and returns their entries from `unassigned`, the group's pending entries
 * that have no owner yet.
 */
function* takePending(input: RdbInput, unassigned: Map<string, PendingValue>): Steps<PendingValue[]> {
  const taken: PendingValue[] = [];
  for (let left = yield* readLength(input); left > 0; left--) {
    while (!input.hasBytes(streamIdBytes)) yield;
    const id = String(rawId(input));
    taken.push(unassigned.get(id) ?? input.refuse("a consumer's entry that its group does not have"));
    unassigned.delete(id);
  }
  return taken;
}

function* readCopy(input: RdbInput): Steps<Buffer> {
  yield* readText(input, input.first);
  return Buffer.from(input.first.bytes.subarray(input.first.from, input.first.to));
}

function rawId(input: RdbInput): StreamId {
  input.at += streamIdBytes;
  return new StreamId().read(viewOf(input.bytes), input.at - streamIdBytes);
}

function* readId(input: RdbInput, into: StreamId): Steps {
  const [ms, sequence] = [yield* readInt64(input), yield* readInt64(input)];
  [into.msHigh, into.msLow] = halves(ms);
  [into.high, into.low] = halves(sequence);
}

/** Reads a length-encoded integer with full 64-bit precision. */
function* readInt64(input: RdbInput): Steps<Int64> {
  while (!input.hasLength()) yield;
  const { at } = input;
  const length = input.length();
  if (length <= Number.MAX_SAFE_INTEGER) return length;
  const exact = viewOf(input.bytes).getBigInt64(at + 1);
  return exact < 0 && exact >= -Number.MAX_SAFE_INTEGER ? Number(exact) : exact;
}

function halves(value: Int64): [number, number] {
  if (typeof value === "number") return [Math.floor(value / 2 ** 32) | 0, value | 0];
  return [Number(BigInt.asIntN(32, value >> 32n)), Number(BigInt.asIntN(32, value))];
}
