import { stepsPerHashedByte, stepsPerPatternKey } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { kindOf } from "../../storage/trees/head.ts";
import type { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";

/**
 * A BY or GET pattern of SORT. The element replaces the first "*" to form a key name, and "#" is the element
 * itself.
 */
export class Pattern {
  /** Whether the pattern has no "*". For BY, that disables sorting. */
  readonly isConstant: boolean;
  /** Whether applying the pattern reads other keys. */
  readonly readsKeys: boolean;
  /** Length of the pattern in bytes. */
  readonly length: number;
  readonly #isElement: boolean;
  readonly #before: Buffer;
  readonly #after: Buffer;
  /** The hash field named after "->", or undefined if the pattern refers to string keys. */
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

  /**
   * Applies the pattern to `element`, and points `element` at the resulting value. Returns false if the key
   * or field is missing or has the wrong type.
   */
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
