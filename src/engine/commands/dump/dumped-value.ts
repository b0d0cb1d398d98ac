import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { ValueSink } from "../../../rdb/value.ts";
import { stepsPerDumpedByte, stepsPerDumpedElement } from "../../costs.ts";
import { hasProductionSizes } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import { isOutOfWork, takesTooLong } from "../../executor/work.ts";
import { wallTimeOf } from "../../storage/keys/deadline.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { kindOf, kinds, mayHaveFieldTtls } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { List } from "../../structures/collections/list.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";

const list = new List();
const set = new MemberSet();
const hash = new Hash();
const sorted = new SortedSet();
const element = new Span();
const value = new Span();

/**
 * Passes the value of the first key, whose record is `handle`, to `sink`. Throws KvorumError if it is too
 * large.
 */
export function emitValue(x: Execution, handle: number, sink: ValueSink): void {
  const { arena } = x.keyspace;
  size.begins(x);
  switch (kindOf(arena, handle)) {
    case kinds.list:
      list.open(x, 1);
      emitItems(list, "list", sink);
      break;
    case kinds.set:
      set.open(x, 1);
      emitItems(set, "set", sink);
      break;
    case kinds.hash:
      emitFields(x, handle, sink);
      break;
    case kinds.zset:
      emitMembers(x, sink);
      break;
    default: {
      const start = valueStart(arena, handle);
      sink.begin("string", 1, false);
      size.add(valueLength(arena, handle));
      sink.item(bytesOf(arena, handle), start, start + valueLength(arena, handle));
    }
  }
  sink.end();
}

function emitItems(from: List | MemberSet, kind: "list" | "set", sink: ValueSink): void {
  sink.begin(kind, from.count, false);
  from.elements.seekRank(0);
  for (let left = from.count; left > 0; left--, from.next()) {
    from.read(element);
    size.add(element.length);
    sink.item(element.bytes, element.from, element.to);
  }
}

function emitFields(x: Execution, handle: number, sink: ValueSink): void {
  const hasDeadlines = hasFieldDeadlines(x, handle);
  hash.open(x, 1);
  sink.begin("hash", hash.count, hasDeadlines);
  for (let hasField = hash.first(); hasField; hasField = hash.next()) {
    hash.readField(element);
    hash.readValue(value);
    size.add(element.length + value.length);
    const deadline = hash.deadline === 0 ? 0 : wallTimeOf(hash.deadline, x.state.wallAheadMs);
    sink.field(element.bytes, element.from, element.to);
    sink.value(value.bytes, value.from, value.to, deadline);
  }
}

/** Whether the first key, whose record is `handle`, holds a hash with field TTLs. */
export function hasFieldDeadlines(x: Execution, handle: number): boolean {
  if (!mayHaveFieldTtls(x.keyspace.arena, handle)) return false;
  hash.open(x, 1);
  for (let hasField = hash.first(); hasField; hasField = hash.next()) if (hash.deadline !== 0) return true;
  return false;
}

function emitMembers(x: Execution, sink: ValueSink): void {
  sorted.open(x, 1);
  sink.begin("zset", sorted.count, false);
  sorted.forEach(0, sorted.count, false, (member, score) => {
    size.add(member.length);
    sink.member(member.bytes, member.from, member.to, score);
    return true;
  });
}

/** The largest uncompressed value that DUMP and RESTORE accept, in bytes. Any string fits. */
export function dumpBytesMaxOf(x: Execution): number {
  return Math.max(
    hasProductionSizes(x) ? limits.listingBytesMax : earlierDumpBytesMax,
    x.state.valueBytesMax,
  );
}

const earlierDumpBytesMax = 33_554_432;

/** Counts the elements and bytes of a DUMP or RESTORE, and enforces their limits. */
export class DumpSize {
  #x!: Execution;
  #elements = 0;
  #bytes = 0;

  begins(x: Execution): void {
    this.#x = x;
    this.#elements = 0;
    this.#bytes = 0;
  }

  /** Counts one element of `bytes` bytes. Throws KvorumError if that exceeds a limit. */
  add(bytes: number): void {
    this.#elements++;
    this.#x.work += stepsPerDumpedElement;
    this.addBytes(bytes);
  }

  /** Counts `count` further fields of a stream entry as elements. Throws KvorumError if that exceeds a limit. */
  addFields(count: number): void {
    this.#elements += count;
    this.#x.work += count * stepsPerDumpedElement;
    this.addBytes(0);
  }

  /**
   * Adds `bytes` to the size without counting another element. Throws KvorumError if that exceeds a limit.
   */
  addBytes(bytes: number): void {
    this.#bytes += bytes;
    this.#x.work += bytes * stepsPerDumpedByte;
    if (isOutOfWork(this.#x)) throw new KvorumError("TOO_LARGE", takesTooLong(this.#x));
    const { dumpElementsMax } = this.#x.state.limits;
    const dumpBytesMax = dumpBytesMaxOf(this.#x);
    if (this.#elements <= dumpElementsMax && this.#bytes <= dumpBytesMax) return;
    const name = this.#x.command.name.toUpperCase();
    throw new KvorumError(
      "TOO_LARGE",
      `${name} takes values of up to ${dumpElementsMax} elements and ${dumpBytesMax} bytes: copy this one in parts`,
    );
  }
}

const size = new DumpSize();
