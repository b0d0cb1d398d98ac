import { limits } from "../../../base/limits.ts";
import type { StreamLimits, StreamPart } from "../../../rdb/read-stream.ts";
import { stepsPerUnusedElement } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { checkElementBytes, countDecoding, DumpSize, tooLarge } from "./dumped-value.ts";

/**
 * Enforces the limits of a stream in DUMP and RESTORE. Both count the same parts, so RESTORE accepts every
 * stream that DUMP returns.
 */
export class StreamSize implements StreamLimits {
  readonly fieldsMax: number;
  readonly skipsIdempotency: boolean;
  readonly #x: Execution;
  readonly #size = new DumpSize();
  /**
   * Whether groups, nodes and fields count towards the limits. They do from engine version 8 (the version of
   * the rules for applying log entries).
   */
  readonly #countsAll: boolean;
  #entries = 0;
  #fields = 0;
  #unused = 0;
  #rows = 0;
  #nodeBytes = 0;

  constructor(x: Execution) {
    this.#x = x;
    this.#size.begins(x);
    this.skipsIdempotency = !x.state.rules.idempotentEntries;
    this.#countsAll = x.state.rules.generalLimits;
    this.fieldsMax = Math.min(x.state.limits.dumpElementsMax, x.state.limits.dumpGroupRowsMax / 2);
  }

  /** Counts one part of `bytes` bytes. Throws KvorumError if that exceeds a limit. */
  count(part: StreamPart, bytes: number): void {
    if (part === "node") this.#countNode(bytes);
    else if (part === "entry") this.#countEntry(bytes);
    else if (part !== "group" || this.#countsAll) this.#countRow(bytes);
  }

  /** See `DumpSize.prepay`. */
  prepay(steps: number): void {
    this.#size.prepay(this.#x, steps);
  }

  /** Counts the fields of an entry. Each takes time to restore, even if it is empty. */
  countFields(fields: number): void {
    this.#fields += fields;
    if (this.#countsAll && this.#fields > this.#x.state.limits.dumpElementsMax)
      throw tooLarge(this.#x, `streams of up to ${this.#x.state.limits.dumpElementsMax} fields`);
  }

  /**
   * Counts the elements of a deleted entry, or the field names of a node. Throws KvorumError above a limit that no
   * payload of DUMP reaches, because DUMP omits deleted entries.
   */
  countUnused(elements: number): void {
    const x = this.#x;
    countDecoding(x, elements * stepsPerUnusedElement);
    this.#unused += elements;
    const unusedMax = 2 * x.state.limits.dumpElementsMax;
    if (x.state.rules.countedDecoding && this.#unused > unusedMax)
      throw tooLarge(x, `streams with up to ${unusedMax} elements in deleted entries`);
  }

  /** Counts a stream for DUMP under engine versions before 8, which used the size of its nodes. */
  countLegacy(entries: number, nodeBytes: number): void {
    for (let i = 0; i < entries; i++) this.#size.add(0);
    this.#size.addBytes(nodeBytes);
  }

  /** Counts a stream node's bytes. They have their own limit, because a node also holds deleted entries. */
  #countNode(bytes: number): void {
    if (!this.#countsAll) return;
    this.#x.work += bytes;
    this.#nodeBytes += bytes;
    if (this.#nodeBytes > this.#x.state.limits.dumpBytesMax)
      throw tooLarge(this.#x, `streams of up to ${this.#x.state.limits.dumpBytesMax} bytes`);
  }

  #countEntry(bytes: number): void {
    this.#size.add(bytes);
    if (++this.#entries > limits.dumpUnslicedElementsMax)
      throw tooLarge(this.#x, `streams of up to ${limits.dumpUnslicedElementsMax} entries`);
  }

  #countRow(bytes: number): void {
    checkElementBytes(bytes);
    this.#size.add(bytes);
    if (++this.#rows > this.#x.state.limits.dumpGroupRowsMax)
      throw tooLarge(
        this.#x,
        `up to ${this.#x.state.limits.dumpGroupRowsMax} groups, consumers and pending entries`,
      );
  }
}
