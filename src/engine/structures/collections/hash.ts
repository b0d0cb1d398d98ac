import { assert } from "../../../base/assert.ts";
import { hasExpired } from "../../storage/keys/apply-context.ts";
import { kinds, timedEncoding } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { CommandContext } from "../command-context.ts";
import { Elements } from "./elements.ts";
import { countExpired } from "./field-expiry.ts";

/** Up to these limits Redis uses the listpack encoding. */
const listpackFieldsMax = 512;
export const listpackBytesMax = 64;

/**
 * A cursor over a Redis hash. A small one keeps its fields in insertion order, a large one in the order of
 * their hash values.
 *
 * A field whose deadline has passed is treated as missing, although it may be removed slightly later.
 */
export class Hash {
  readonly elements: Elements = new Elements(kinds.hash);
  /** Number of fields that the command is about to set. */
  #expected = 0;
  /**
   * Whether the hash is temporarily removed from `Keyspace.expiring`, the index of hashes by earliest field
   * deadline, because one of its deadlines is being changed.
   */
  #hasLeft = false;
  #isInBatch = false;

  /** Opens the hash named by the argument at index `key`. Returns false if the key has another type. */
  open(x: CommandContext, key: number): boolean {
    const { args, keyspace } = x;
    return this.openAt(x, key, keyspace.find(args.bytes, args.start[key]!, args.end[key]!));
  }

  /** Like `open`, for a record that was already looked up. `handle` is 0 if the key does not exist. */
  openAt(x: CommandContext, key: number, handle: number): boolean {
    assert(!this.#hasLeft, "a command that holds a hash releases it");
    this.#expected = 0;
    const isOpen = this.elements.openAt(x, x.keyspace, handle, key);
    this.elements.countWrite(x);
    return isOpen;
  }

  /** Number of fields. */
  get count(): number {
    const { elements } = this;
    return this.#isTimed() ? elements.count - countExpired(elements) : elements.count;
  }

  /** Whether a field was ever given a deadline. */
  #isTimed(): boolean {
    return (this.elements.encoding & timedEncoding) !== 0;
  }

  /** Finds a field, which is then the current element. */
  find(field: Span): boolean {
    this.elements.item.key.assign(field);
    return this.elements.find() && this.isLive;
  }

  /** Moves to the first field. Returns false if there is none. */
  first(): boolean {
    this.elements.seekRank(0);
    return this.#skipExpired();
  }

  /** Moves to the field after the current one. Returns false after the last one. */
  next(): boolean {
    this.elements.forward();
    return this.#skipExpired();
  }

  /** Reads the field and the value of the current element, and moves to the one after it. Returns false after the last one. */
  take(field: Span, value: Span): boolean {
    this.elements.pack.take(field, value);
    return this.#skipExpired();
  }

  #skipExpired(): boolean {
    const { elements } = this;
    while (elements.isAtElement) {
      if (this.isLive) return true;
      elements.forward();
    }
    return false;
  }

  /** Whether the current field has not expired. `find`, `first`, `next` and `take` already check this. */
  get isLive(): boolean {
    return !this.#isTimed() || !hasExpired(this.elements.keyspace.context, this.deadline);
  }

  /** The expiry time of the current field; 0 for none. */
  get deadline(): number {
    const { pack } = this.elements;
    return pack.deadlineAt(pack.at);
  }

  /** Reads the name of the current field. */
  readField(into: Span): void {
    const { pack } = this.elements;
    pack.readKey(pack.at, into);
  }

  readValue(into: Span): void {
    const { pack } = this.elements;
    pack.readValue(pack.at, into);
  }

  /** Reserves capacity for the field-value pairs in the arguments [from, to), which are about to be set. */
  expect({ args }: CommandContext, from: number, to: number): void {
    this.#expected = (to - from) / 2;
    if (this.#expected === 1) return;
    let bytes = 0;
    for (let i = from; i < to; i++) bytes += 1 + args.lengthOf(i);
    this.elements.expect(bytes);
  }

  /** Sets a field's value and deadline (0 for none). Returns whether the field is new. */
  set(field: Span, value: Span, deadline: number = 0): boolean {
    this.elements.item.key.assign(field);
    const exists = this.elements.find();
    const isNew = !exists || !this.isLive;
    this.#write(exists, field, value, deadline);
    return isNew;
  }

  /** Writes a field at the position that a search has found. */
  #write(isPresent: boolean, field: Span, value: Span, deadline: number): void {
    const { elements } = this;
    const { item } = elements;
    if (deadline !== 0 || (isPresent && this.#isTimed() && this.deadline !== 0)) this.#leaveOrder();
    item.value.assign(value);
    item.deadline = deadline;
    if (isPresent) elements.replace();
    else elements.insert();
    if ((elements.encoding & 1) === 0 && this.#isLarge(field, value))
      elements.raiseEncoding(elements.encoding | 1);
    if (deadline !== 0) elements.raiseEncoding(elements.encoding | timedEncoding);
    this.#enterOrder();
  }

  /** Changes the deadline (0 for none) of the field that `find` has just found. */
  expire(field: Span, deadline: number): void {
    this.readValue(current);
    // Copy the value first, because adding or removing a deadline shifts its stored bytes.
    const value = current.copy();
    this.#write(true, field, current.set(value, 0, value.length), deadline);
  }

  /** Removes a field. Returns false if there is none. */
  remove(field: Span): boolean {
    if (!this.find(field)) return false;
    if (this.#isTimed() && this.deadline !== 0) this.#leaveOrder();
    this.elements.remove();
    this.#enterOrder();
    return true;
  }

  /**
   * Starts a batch of changes. `release` then updates the expiry index `Keyspace.expiring` once for all of
   * them.
   */
  beginBatch(): void {
    this.#isInBatch = true;
  }

  release(): void {
    this.#isInBatch = false;
    this.#enterOrder();
  }

  #leaveOrder(): void {
    const { handle, keyspace } = this.elements;
    if (!this.#hasLeft && handle !== 0) keyspace.expiring.leave(handle);
    this.#hasLeft = true;
  }

  #enterOrder(): void {
    if (!this.#hasLeft || this.#isInBatch) return;
    const { handle, keyspace } = this.elements;
    if (handle !== 0) keyspace.expiring.enter(handle);
    this.#hasLeft = false;
  }

  #isLarge(field: Span, value: Span): boolean {
    // Redis converts to a hashtable if the command has too many fields, even if some are duplicates.
    if (Math.max(this.elements.count, this.#expected) > listpackFieldsMax) return true;
    return field.length > listpackBytesMax || value.length > listpackBytesMax;
  }
}

const current: Span = new Span();
