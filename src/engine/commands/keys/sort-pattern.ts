import { stepsPerHashedByte, stepsPerPatternKey } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { kindOf } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";

/** A pattern of BY or GET. The element replaces the first "*", and "#" is the element itself. */
export class Pattern {
  /** The pattern has no "*". For BY, that disables sorting. */
  readonly isConstant: boolean;
  /** The pattern names other keys. */
  readonly readsKeys: boolean;
  /** Length of the pattern in bytes. */
  readonly length: number;
  readonly #isElement: boolean;
  readonly #before: Buffer;
  readonly #after: Buffer;
  /** The field of a hash, after "->"; undefined: the key holds a string. */
  readonly #field: Buffer | undefined;

  constructor(pattern: Buffer) {
    const star = pattern.indexOf("*");
    const arrow = star < 0 ? -1 : pattern.indexOf("->", star + 1);
    const hasField = arrow >= 0 && arrow + 2 < pattern.length;
    this.length = pattern.length;
    this.isConstant = star < 0;
    this.#isElement = pattern.equals(hash);
    this.readsKeys = !this.#isElement && !this.isConstant;
    this.#before = pattern.subarray(0, Math.max(star, 0));
    this.#after = pattern.subarray(star + 1, hasField ? arrow : pattern.length);
    this.#field = hasField ? pattern.subarray(arrow + 2) : undefined;
  }

  /** Sets `element` to the value that the pattern names for it. Returns false if there is none. */
  read(x: Execution, element: Span): boolean {
    if (this.#isElement) return true;
    if (this.isConstant) return false;
    const key = Buffer.concat([this.#before, element.bytes.subarray(element.from, element.to), this.#after]);
    const { keyspace } = x;
    x.work += stepsPerPatternKey + key.length * (1 + stepsPerHashedByte);
    const handle = keyspace.find(key, 0, key.length);
    if (handle === 0) return false;
    const { arena } = keyspace;
    if (this.#field !== undefined) {
      if (!fields.elements.openRecord(keyspace, handle)) return false;
      if (!fields.find(element.set(this.#field, 0, this.#field.length))) return false;
      fields.readValue(element);
      return true;
    }
    if (kindOf(arena, handle) !== 0) return false;
    const start = valueStart(arena, handle);
    element.set(bytesOf(arena, handle), start, start + valueLength(arena, handle));
    return true;
  }
}

const hash: Buffer = Buffer.from("#");

const fields: Hash = new Hash();
