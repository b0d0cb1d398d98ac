import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { Output } from "../../../rdb/output.ts";
import type { ValueKind, ValueSink } from "../../../rdb/value.ts";
import { valueTypes } from "../../../rdb/value.ts";
import type { RdbVersion } from "../../../rdb/version.ts";
import { ValueWriter } from "../../../rdb/write-value.ts";
import { stepsPerDumpedByte, stepsPerDumpedElement } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { isOutOfWork, takesTooLong } from "../../executor/work.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { wallTimeOf } from "../../storage/keys/deadline.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { type Kind, kindOf, kinds, mayHaveFieldTtls } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { List } from "../../structures/collections/list.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { openString } from "../../structures/strings/string-reader.ts";
import { textFormatOf, valueTypeOf } from "../../types/index.ts";
import { treeBytesOf } from "../../types/size.ts";
import { encodedBytesOf, writeChunked } from "../../types/string-encoder.ts";
import { peekKey } from "../shared/peek.ts";

const hash = new Hash();
const element = new Span();
const value = new Span();

/** A collection that DUMP encodes element by element. */
export type Dumped = List | MemberSet | Hash | SortedSet;

/** Whether values of a kind are encoded by `emitString` or `emitElements`. */
export function isDumpedByElement(kind: Kind): boolean {
  return kind === kinds.string || kind === kinds.chunked || kind in collections;
}

/** Opens the collection at the first key, whose record is `handle`. Returns undefined for a string. */
export function openDumped(x: Execution, handle: number): Dumped | undefined {
  const collection = collections[kindOf(x.keyspace.arena, handle)];
  collection?.open(x, 1);
  return collection;
}

const collections: Readonly<Record<number, Dumped>> = {
  [kinds.list]: new List(),
  [kinds.set]: new MemberSet(),
  [kinds.hash]: hash,
  [kinds.zset]: new SortedSet(),
};

/** Passes the string in record `handle` to `sink`. Throws KvorumError if it is too large. */
export function emitString(x: Execution, handle: number, sink: ValueSink): void {
  const string = openString(x.keyspace, handle);
  const size = new DumpSize();
  size.begins(x, "string");
  sink.begin("string", 1, false);
  size.add(string.length);
  sink.item(string.bytes(), 0, string.length);
}

/** Encodes the chunked string at the first key, and returns the RDB version. Throws KvorumError if it is too large. */
export function writeLongString(x: Execution, out: Output): RdbVersion {
  const string = openString(x.keyspace, peekKey(x, 1));
  const size = new DumpSize();
  size.begins(x, "string");
  // Gaps count too, because RESTORE must accept the payload and decompresses it whole.
  size.add(string.length);
  out.reserve(encodedBytesOf(string) + framingBytesMax);
  out.byte(valueTypes.string);
  for (const _ of writeChunked(out, string));
  return 9;
}

/**
 * Encodes the value at the first key with the encoder of its type, and returns the RDB version. Throws
 * KvorumError if it is too large.
 */
export function writeByType(x: Execution, out: Output): RdbVersion {
  const { keyspace } = x;
  const { arena } = keyspace;
  const handle = peekKey(x, 1);
  const size = new DumpSize();
  const format = textFormatOf(kindOf(arena, handle));
  let counted =
    format?.length(bytesOf(arena, handle), valueStart(arena, handle)) ??
    valueLength(arena, handle) + treeBytesOf(keyspace, handle);
  x.work += counted * (format?.stepsPerByte ?? 0);
  size.begins(x);
  size.add(counted);
  out.reserve(counted + framingBytesMax);
  const value = valueTypeOf(arena, handle).openRdb(keyspace, handle, x.state.wallAheadMs);
  // The encoding may be longer than the stored value.
  for (const _ of value.write(new ValueWriter(out, value.version))) {
    size.addBytes(Math.max(0, out.end - counted));
    counted = Math.max(counted, out.end);
  }
  return value.version;
}

/** Enough for the type, the lengths and the footer of a payload. */
const framingBytesMax = 64;

/** Passes the elements of a collection to `sink`. Throws KvorumError if it is too large. */
export function* emitElements(
  x: Execution,
  budget: Budget,
  from: Dumped,
  sink: ValueSink,
  hasDeadlines: boolean,
): Steps {
  const size = new DumpSize();
  size.begins(x);
  size.expects(from.count);
  if (from instanceof Hash) {
    if (hasDeadlines) checkFieldsWithDeadlines(x, from.count);
    sink.begin("hash", from.count, hasDeadlines);
    for (let hasField = from.first(); hasField; hasField = from.next()) {
      emitField(x, from, size, sink);
      if (budget.isSpent()) yield;
    }
    return;
  }
  sink.begin(from instanceof SortedSet ? "zset" : from instanceof List ? "list" : "set", from.count, false);
  const { elements } = from;
  for (elements.seekRank(0); elements.isAtElement; elements.forward()) {
    elements.pack.readKey(elements.pack.at, element);
    size.add(element.length);
    if (from instanceof SortedSet) {
      from.readScore();
      sink.member(element.bytes, element.from, element.to, from.score);
    } else sink.item(element.bytes, element.from, element.to);
    if (budget.isSpent()) yield;
  }
}

function emitField(x: Execution, from: Hash, size: DumpSize, sink: ValueSink): void {
  from.readField(element);
  from.readValue(value);
  size.add(element.length + value.length);
  const deadline = from.deadline === 0 ? 0 : wallTimeOf(from.deadline, x.state.wallAheadMs);
  sink.field(element.bytes, element.from, element.to);
  sink.value(value.bytes, value.from, value.to, deadline);
}

/** Whether the first key, whose record is `handle`, holds a hash with field TTLs. */
export function hasFieldDeadlines(x: Execution, handle: number): boolean {
  if (!mayHaveFieldTtls(x.keyspace.arena, handle)) return false;
  hash.open(x, 1);
  for (let hasField = hash.first(); hasField; hasField = hash.next()) if (hash.deadline !== 0) return true;
  return false;
}

/** The largest uncompressed value that DUMP and RESTORE accept, in bytes. */
export function dumpBytesMaxOf(x: Execution, kind?: ValueKind): number {
  // The memory budget assumes a collection, which is copied more often, or a script that holds other values.
  const factor = kind === "string" && !x.state.isInTransaction ? 2 : 1;
  if (x.state.rules.chunkedStrings) return factor * x.state.limits.dumpBytesMax;
  return x.state.rules.generalLimits
    ? Math.min(limits.dumpBytesMax, factor * x.state.limits.dumpBytesMax)
    : Math.max(earlierDumpBytesMax, x.state.valueBytesMax);
}

const earlierDumpBytesMax = 33_554_432;

/** Counts the elements and bytes of a DUMP or RESTORE, and enforces their limits. */
export class DumpSize {
  #x!: Execution;
  #elements = 0;
  #bytes = 0;
  #elementsMax = 0;
  #bytesMax = 0;
  /** Steps of decompression that the costs of the following elements include. */
  prepaidSteps = 0;
  /** Whether a value above the budgets of DUMP is accepted nevertheless. */
  fits: (elements: number, bytes: number) => boolean = () => false;

  begins(x: Execution, kind?: ValueKind): void {
    this.#x = x;
    this.#elements = 0;
    this.#bytes = 0;
    this.#elementsMax = x.state.limits.dumpElementsMax;
    this.#bytesMax = dumpBytesMaxOf(x, kind);
  }

  /** Throws KvorumError if `count` elements are too many, so that none of them has to be encoded first. */
  expects(count: number): void {
    if (count > this.#elementsMax && this.#x.state.rules.generalLimits) this.#refuse();
  }

  /** Counts one element of `bytes` bytes. Throws KvorumError if that exceeds a limit. */
  add(bytes: number): void {
    this.#elements++;
    this.#charge(stepsPerDumpedElement);
    this.addBytes(bytes);
  }

  /**
   * Adds `bytes` to the size without counting another element. Throws KvorumError if that exceeds a limit.
   */
  addBytes(bytes: number): void {
    this.#bytes += bytes;
    this.#charge(bytes * stepsPerDumpedByte);
    if (isOutOfWork(this.#x)) throw new KvorumError("TOO_LARGE", takesTooLong(this.#x));
    const isAboveBudget = this.#elements > this.#elementsMax || this.#bytes > this.#bytesMax;
    if (isAboveBudget && !this.fits(this.#elements, this.#bytes)) this.#refuse();
  }

  /** Counts decompression in advance, because a corrupt payload has no elements that pay for it. */
  prepay(x: Execution, steps: number): void {
    if (x.state.rules.prepaidDecoding) this.prepaidSteps += steps;
    countDecoding(x, steps);
  }

  #charge(steps: number): void {
    const prepaid = Math.min(steps, this.prepaidSteps);
    this.prepaidSteps -= prepaid;
    this.#x.work += steps - prepaid;
  }

  #refuse(): never {
    throw tooLarge(this.#x, `values of up to ${this.#elementsMax} elements and ${this.#bytesMax} bytes`);
  }
}

/** Counts `steps` of decompressing or converting a payload. Throws KvorumError if the transaction has no time left. */
export function countDecoding(x: Execution, steps: number): void {
  if (!x.state.rules.countedDecoding) return;
  x.work += steps;
  if (isOutOfWork(x)) throw new KvorumError("TOO_LARGE", takesTooLong(x));
}

/** The error for a value that exceeds a limit of DUMP and RESTORE. `accepted` describes that limit. */
export function tooLarge({ command, state }: Execution, accepted: string): KvorumError {
  return new KvorumError(
    "TOO_LARGE",
    `${command.name.toUpperCase()} takes ${accepted}: copy this one in parts${orMoreMemory(state.limits, "dumpBytesMax")}`,
  );
}

/** Throws KvorumError if a string in a payload is too long to be stored. */
export function checkElementBytes(bytes: number, limit: number = limits.elementBytesMax): void {
  if (bytes > limit)
    throw new KvorumError("TOO_LARGE", `a value may have ${limit} bytes, this one has ${bytes}`);
}

/**
 * Throws KvorumError if a hash with field TTLs has too many fields for RESTORE, which stores such a hash
 * without yielding to the event loop.
 */
export function checkFieldsWithDeadlines(x: Execution, count: number): void {
  if (count > limits.dumpUnslicedElementsMax && x.state.rules.generalLimits)
    throw tooLarge(x, `hashes with field TTLs of up to ${limits.dumpUnslicedElementsMax} fields`);
}
