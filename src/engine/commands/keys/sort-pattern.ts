import { limits } from "../../../base/limits.ts";
import { copyBytes } from "../../../base/words.ts";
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
  readonly #isElement: boolean;
  readonly #before: Buffer;
  readonly #after: Buffer;
  /** The hash field named after "->", or undefined if the pattern refers to string keys. */
  readonly #field: Buffer | undefined;

  constructor(pattern: Buffer) {
    const star = pattern.indexOf("*");
    const arrow = star < 0 ? -1 : pattern.indexOf("->", star + 1);
    const hasField = arrow >= 0 && arrow + 2 < pattern.length;
    this.isConstant = star < 0;
    this.#isElement = pattern.equals(hash);
    this.readsKeys = !this.#isElement && !this.isConstant;
    this.#before = pattern.subarray(0, Math.max(star, 0));
    this.#after = pattern.subarray(star + 1, hasField ? arrow : pattern.length);
    this.#field = hasField ? pattern.subarray(arrow + 2) : undefined;
  }

  /** Returns the steps to apply the pattern to an element of `bytes` bytes. */
  stepsFor(bytes: number): number {
    if (!this.readsKeys) return 0;
    return stepsPerPatternKey + (this.#before.length + bytes + this.#after.length) * (1 + stepsPerHashedByte);
  }

  /**
   * Applies the pattern to `element`, and points `element` at the resulting value. Returns false if the key
   * or field is missing or has the wrong type.
   */
  read(x: Execution, element: Span): boolean {
    if (this.#isElement) return true;
    if (this.isConstant) return false;
    const { keyspace } = x;
    const [before, after] = [this.#before, this.#after];
    const length = before.length + element.length + after.length;
    x.work += this.stepsFor(element.length);
    if (length > key.length) return false;
    copyBytes(before, 0, before.length, key, 0);
    copyBytes(element.bytes, element.from, element.to, key, before.length);
    copyBytes(after, 0, after.length, key, length - after.length);
    const handle = keyspace.find(key, 0, length);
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

/** The key name that a pattern forms. No key is longer. */
const key: Buffer = Buffer.alloc(limits.keyBytesMax);
const fields: Hash = new Hash();
