import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { encodeDocument } from "../../../json/document.ts";
import { costs } from "../../../rdb/costs.ts";
import { decodeDump } from "../../../rdb/dump.ts";
import type { ValueKind, ValueSink } from "../../../rdb/value.ts";
import { workMaxOf } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import { absoluteDeadline } from "../../storage/keys/deadline.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { List } from "../../structures/collections/list.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { ChunkWriter } from "../../structures/strings/chunk-writer.ts";
import { meterOf } from "../json/execute.ts";
import { MemberTable } from "../set/member-table.ts";
import { hasPassed } from "../shared/ttl.ts";
import { putBytes } from "../shared/values.ts";
import { checkElementBytes, checkFieldsWithDeadlines, DumpSize, dumpBytesMaxOf } from "./dumped-value.ts";

/** How often RESTORE holds the bytes of a collection, and the memory that it needs in addition for each element. */
const memoryDemands: Partial<Record<ValueKind, Record<"copies" | "elementBytes", number>>> = {
  list: { copies: 2, elementBytes: 44 },
  set: { copies: 2, elementBytes: 48 },
  hash: { copies: 2, elementBytes: 80 },
  zset: { copies: 3, elementBytes: 96 },
};
/** A payload is held in the parts in which it was replicated, and as a whole. */
const payloadCopies = 2;

/**
 * Validates a value for RESTORE: checks its size, and that no field or member is duplicated. Throws
 * KvorumError.
 */
export class ValueCheck implements ValueSink {
  /** The number of elements of the value. */
  elements = 0;
  /** Total bytes of the elements, or 0 for a string. */
  bytes = 0;
  /** Whether the value is a hash with field TTLs. */
  hasDeadlines = false;
  readonly #size = new DumpSize();
  readonly #names = new MemberTable();
  readonly #name = new Span();
  #x!: Execution;
  #kind: ValueKind = "string";
  #fieldBytes = 0;
  /** The longest text that was decompressed. */
  #unpackedBytes = 0;

  constructor() {
    this.#size.fits = (elements, bytes) => this.#fits(elements, bytes);
  }

  begins(x: Execution): void {
    this.#x = x;
    this.#unpackedBytes = 0;
    this.#size.prepaidSteps = 0;
  }

  /** Releases the memory of the duplicate check. */
  forget(): void {
    this.#names.clear();
  }

  begin(kind: ValueKind, _count: number, hasDeadlines: boolean): void {
    this.#kind = kind;
    this.#size.begins(this.#x, kind);
    this.elements = 0;
    this.bytes = 0;
    this.hasDeadlines = hasDeadlines;
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#count(to - from);
    if (this.#kind === "set") this.#enter(bytes, from, to);
  }

  field(bytes: Buffer, from: number, to: number): void {
    checkElementBytes(to - from);
    this.#fieldBytes = to - from;
    this.#enter(bytes, from, to);
  }

  value(_bytes: Buffer, from: number, to: number): void {
    this.#count(to - from, this.#fieldBytes);
    if (this.hasDeadlines) checkFieldsWithDeadlines(this.#x, this.elements);
  }

  member(bytes: Buffer, from: number, to: number): void {
    this.#count(to - from);
    this.#enter(bytes, from, to);
  }

  end(): void {}

  unknown(what: string): void {
    throw new KvorumError("ERR", `kvorum cannot hold ${what}`);
  }

  spend(steps: number): void {
    this.#unpackedBytes = Math.max(this.#unpackedBytes, steps / costs.unpackedByte);
    this.#size.prepay(this.#x, steps);
  }

  /** Whether a collection fits into the memory of a transaction, which is unused while RESTORE runs outside one. */
  #fits(elements: number, bytes: number): boolean {
    const { state, args } = this.#x;
    const demand = memoryDemands[this.#kind];
    if (demand === undefined || state.isInTransaction || !state.rules.freeMemoryBudgets) return false;
    if (elements > limits.dumpElementsMax || bytes > limits.dumpBytesMax) return false;
    const inputBytes = payloadCopies * args.lengthOf(3) + this.#unpackedBytes;
    return inputBytes + demand.copies * bytes + demand.elementBytes * elements <= state.limits.heldBytesMax;
  }

  /** Counts an element of `bytes` bytes. `more` is the size of its field name, if it has one. */
  #count(bytes: number, more: number = 0): void {
    const limit =
      this.#kind === "string" ? this.#x.state.stringBytesMax : this.#x.state.limits.elementBytesMax;
    checkElementBytes(bytes, limit);
    this.#size.add(bytes + more);
    this.elements++;
    if (this.#kind !== "string") this.bytes += bytes + more;
  }

  #enter(bytes: Buffer, from: number, to: number): void {
    const names = this.#names;
    const { count } = names;
    const hash = this.#x.keyspace.hashElement(bytes, from, to);
    if (names.addNew(this.#name.set(bytes, from, to), hash) < count)
      throw new KvorumError("ERR", "Bad data format: an element comes twice");
  }
}

/**
 * Returns the stored form of the JSON document in argument `index`, which is the payload of a module's value. Throws
 * KvorumError if it is corrupt, too large or of another module.
 */
export function documentAt(x: Execution, index: number): Buffer {
  const { bytes, start, end } = x.args;
  const parser = new DocumentParser(x);
  decodeDump(bytes, start[index]!, end[index]!, parser, dumpBytesMaxOf(x));
  return parser.encoded!;
}

/** Unlike `ValueCheck`, it accepts documents, which engine versions before 9 must reject. */
class DocumentParser extends ValueCheck {
  encoded: Buffer | undefined;
  readonly #x: Execution;
  readonly #workMax: number;

  constructor(x: Execution) {
    super();
    this.begins(x);
    this.#x = x;
    this.#workMax = workMaxOf(x);
  }

  /** The limit on the size of a binary document does not bound the time needed to convert its numbers. */
  override spend(steps: number): void {
    super.spend(steps);
    if (this.#x.work > this.#workMax)
      throw new KvorumError(
        "TOO_LARGE",
        "converting this document takes too long: copy it with kvorum import, or with JSON.GET and JSON.SET",
      );
  }

  document(text: Buffer, from: number, to: number): void {
    const size = new DumpSize();
    size.begins(this.#x);
    size.add(to - from);
    const meter = meterOf(this.#x);
    try {
      this.encoded = encodeDocument(text, from, to, meter);
    } finally {
      this.#x.work += meter.steps;
    }
  }
}

/** The bytes that a small collection stores with each short element: its lengths and its score. */
const elementHeadBytes = { list: 1, set: 1, hash: 2, zset: 9 } as const;

/** Stores a validated value at the first key. */
export class RestoredValue implements ValueSink {
  readonly #list = new List();
  readonly #set = new MemberSet();
  readonly #hash = new Hash();
  readonly #sorted = new SortedSet();
  readonly #element = new Span();
  readonly #value = new Span();
  #x!: Execution;
  #kind: ValueKind = "string";
  /** The key's expiry time, or 0 for none. */
  #deadline = 0;
  #size!: Pick<ValueCheck, "elements" | "bytes">;

  /** Prepares to store a value at the first key of the command `x`, with the expiry time `deadline`. */
  begins(x: Execution, deadline: number, size: Pick<ValueCheck, "elements" | "bytes">): void {
    this.#x = x;
    this.#deadline = deadline;
    this.#size = size;
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
    if (kind === "string") return;
    const { elements } = { list: this.#list, set: this.#set, zset: this.#sorted, hash: this.#hash }[kind];
    elements.openNew(this.#x, 1, this.#deadline);
    elements.expect(this.#size.bytes + this.#size.elements * elementHeadBytes[kind]);
    if (kind === "hash") this.#hash.beginBatch();
  }

  item(bytes: Buffer, from: number, to: number): void {
    if (this.#kind === "string") {
      if (to - from <= limits.valueBytesMax) putBytes(this.#x, 1, bytes, from, to, this.#deadline);
      else
        new ChunkWriter()
          .open(this.#x)
          .write(0, bytes, from, to)
          .put(1, to - from, this.#deadline);
      return;
    }
    const element = this.#element.set(bytes, from, to);
    if (this.#kind === "list") this.#list.insert(this.#list.count, element);
    else this.#set.add(element);
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#element.set(bytes, from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadlineMs: number): void {
    const x = this.#x;
    const deadline = deadlineMs === 0 ? 0 : absoluteDeadline(deadlineMs, x.state.version);
    if (deadline !== 0 && hasPassed(x, deadline)) return;
    this.#hash.set(this.#element, this.#value.set(bytes, from, to), deadline);
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#sorted.set(this.#element.set(bytes, from, to), score);
  }

  end(): void {
    if (this.#kind === "hash") this.#hash.release();
  }

  unknown(): void {}
}
