import { limits } from "../../../base/limits.ts";
import { copyBytes } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { stepsPerHashedByte, stepsPerPatternKey } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { isChunked, kindOf, stringLength } from "../../storage/trees/head.ts";
import type { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { openString } from "../../structures/strings/string-reader.ts";
import { replySpan, replyValue } from "../shared/reply.ts";

/**
 * The GET patterns or the BY pattern of a SORT. The element replaces the first "*" to form a key name, and "#"
 * is the element itself. A request may have millions of patterns, so they are stored outside the JavaScript heap.
 */
export class SortPatterns {
  readonly count: number;
  /** Whether any pattern has a "*", and so reads other keys. */
  readonly readsKeys: boolean = false;
  /** The patterns, concatenated. */
  readonly #bytes: Buffer;
  /**
   * Three offsets into `#bytes` for each pattern: its start, its "*" (or -1), and the end of its key name, which
   * "->" and a hash field may follow. The last offset is the end of the last pattern.
   */
  readonly #offsets: Int32Array;

  /** Copies the arguments at `indexes`. */
  constructor(args: Arguments, indexes: readonly number[]) {
    this.count = indexes.length;
    this.#bytes = Buffer.allocUnsafe(indexes.reduce((sum, index) => sum + args.lengthOf(index), 0));
    this.#offsets = new Int32Array(3 * this.count + 1);
    for (let i = 0; i < this.count; i++) {
      const pattern = args.bytes.subarray(args.start[indexes[i]!], args.end[indexes[i]!]);
      const star = pattern.indexOf("*");
      const arrow = star < 0 ? -1 : pattern.indexOf("->", star + 1);
      const hasField = arrow >= 0 && arrow + 2 < pattern.length;
      const start = this.#offsets[3 * i]!;
      this.#bytes.set(pattern, start);
      this.#offsets[3 * i + 1] = star < 0 ? -1 : start + star;
      this.#offsets[3 * i + 2] = start + (hasField ? arrow : pattern.length);
      this.#offsets[3 * i + 3] = start + pattern.length;
      if (star >= 0) this.readsKeys = true;
    }
  }

  /**
   * Returns the CPU cost, in the steps of costs.ts, of applying pattern `i` to an element of `bytes` bytes.
   */
  stepsFor({ state }: Execution, i: number, bytes: number): number {
    const offsets = this.#offsets;
    const star = offsets[3 * i + 1]!;
    if (star < 0) return 0;
    const before = star - offsets[3 * i]!;
    const keyEnd = offsets[3 * i + 2]!;
    const end = state.rules.countedSortFields ? offsets[3 * i + 3]! : keyEnd;
    const after = end - star - 1;
    return stepsPerPatternKey + (before + bytes + after) * (1 + stepsPerHashedByte);
  }

  /**
   * Applies pattern `i` to `element`, and points `element` at the resulting value. Returns false if the key
   * or field is missing or has the wrong type.
   */
  read(x: Execution, i: number, element: Span): boolean {
    const found = this.#find(x, i, element);
    if (typeof found === "boolean") return found;
    const value = openString(x.keyspace, found).bytes();
    x.work += value.length;
    element.set(value, 0, value.length);
    return true;
  }

  /** Like `read`, but replies with the value or null, without an intermediate copy. */
  reply(x: Execution, i: number, element: Span): void {
    const found = this.#find(x, i, element);
    if (typeof found === "number") replyValue(x, found);
    else if (found) replySpan(x, element);
    else x.out.null();
  }

  /** Like `read`, but returns the record handle of a chunked string instead of reading it. */
  #find(x: Execution, i: number, element: Span): boolean | number {
    const bytes = this.#bytes;
    const offsets = this.#offsets;
    const from = offsets[3 * i]!;
    const star = offsets[3 * i + 1]!;
    const keyEnd = offsets[3 * i + 2]!;
    const to = offsets[3 * i + 3]!;
    if (star < 0) return to - from === 1 && bytes[from] === hash;
    const { keyspace } = x;
    const length = keyEnd - from - 1 + element.length;
    x.work += this.stepsFor(x, i, element.length);
    if (length > key.length) return false;
    copyBytes(bytes, from, star, key, 0);
    copyBytes(element.bytes, element.from, element.to, key, star - from);
    copyBytes(bytes, star + 1, keyEnd, key, star - from + element.length);
    const handle = keyspace.find(key, 0, length);
    if (handle === 0) return false;
    const { arena } = keyspace;
    if (keyEnd < to) {
      if (!fields.elements.openRecord(keyspace, handle)) return false;
      if (!fields.find(element.set(bytes, keyEnd + 2, to))) return false;
      fields.readValue(element);
      return true;
    }
    // A longer string cannot be an element, so it counts as another type.
    if (isChunked(arena, handle) && stringLength(arena, handle) <= limits.elementBytesMax) return handle;
    if (kindOf(arena, handle) !== 0) return false;
    const start = valueStart(arena, handle);
    element.set(bytesOf(arena, handle), start, start + valueLength(arena, handle));
    return true;
  }
}

const hash: number = "#".charCodeAt(0);

/** The key name that a pattern forms. No key is longer. */
const key: Buffer = Buffer.alloc(limits.keyBytesMax);
const fields: Hash = new Hash();
