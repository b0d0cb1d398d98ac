import { firstIndexWhere } from "../../base/binary-search.ts";
import { countRecords, forEachRecord } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import type { Span } from "../storage/trees/item.ts";
import { keyOverheadBytes } from "./key-value.ts";
import { keyRangeOf } from "./range.ts";
import type { RangeRequest } from "./requests.ts";

/**
 * Computes upper bounds for the size of range replies without reading the ranges. A range read affects the
 * state only if it is too large, which aborts its transaction. So a member that sends no reply can skip the
 * reads if their bounds are within the limit.
 */
export class ReplyBounds {
  readonly #state: State;
  readonly #byModified: Sums;
  readonly #byCreated: Sums;
  #largest = 0;
  /** Total bytes that the running transaction has put since this object was created. */
  #putBytes = 0;

  /** Reads the sizes of all keys, both current versions and those in the history. */
  constructor(state: State) {
    this.#state = state;
    const sizes: Size[] = [];
    const add = (key: Span, { created, modified, value }: KeyVersion): boolean => {
      const bytes = key.length + value.length + keyOverheadBytes;
      this.#largest = Math.max(this.#largest, bytes);
      sizes.push({ created, modified, bytes });
      return true;
    };
    forEachRecord(state.etcdKeyspace, { from: Buffer.alloc(0), to: undefined }, false, true, add);
    const { journal } = state.history.of(state.etcdDatabase);
    const version = new KeyVersion();
    for (let position = journal.head; position < journal.tail; position++) {
      const { key, previous } = journal.at(position);
      version.read(previous);
      if (version.exists) add(key, version);
    }
    this.#byModified = new Sums(sizes, "modified");
    this.#byCreated = new Sums(sizes, "created");
  }

  /** Accounts for a put whose key and value have `bytes` bytes together. */
  put(bytes: number): void {
    this.#largest = Math.max(this.#largest, bytes + keyOverheadBytes);
    this.#putBytes += bytes + keyOverheadBytes;
  }

  /**
   * Returns upper bounds in bytes for the matching keys, which sorting holds in memory, and for the reply.
   */
  of(request: RangeRequest): { readonly matching: number; readonly reply: number } {
    const { key, rangeEnd, revision, limit, countOnly } = request;
    if (countOnly) return { matching: 0, reply: keyOverheadBytes };
    const keyspace = this.#state.etcdKeyspace;
    // The transaction's own puts have the next revision.
    const mayMatchPuts = Math.max(request.modifiedMin, request.createdMin) <= this.#state.revision + 1;
    const putBytes = mayMatchPuts ? this.#putBytes : 0;
    const matching = Math.min(
      putBytes + this.#byModified.between(request.modifiedMin, request.modifiedMax),
      putBytes + this.#byCreated.between(request.createdMin, request.createdMax),
      revision === 0 ? countRecords(keyspace, keyRangeOf(key, rangeEnd)) * this.#largest : Infinity,
    );
    return {
      matching,
      reply: keyOverheadBytes + Math.min(matching, limit > 0 ? limit * this.#largest : Infinity),
    };
  }
}

interface Size {
  readonly created: number;
  readonly modified: number;
  readonly bytes: number;
}

/** Prefix sums of the sizes of key versions, ordered by their created or modified revision. */
class Sums {
  readonly #revisions: number[] = [];
  readonly #bytesBefore: number[] = [0];

  constructor(sizes: Size[], by: "created" | "modified") {
    for (const size of sizes.sort((a, b) => a[by] - b[by])) {
      this.#revisions.push(size[by]);
      this.#bytesBefore.push(this.#bytesBefore.at(-1)! + size.bytes);
    }
  }

  /**
   * Returns the total bytes of the versions with a revision in [min, max]. A `max` of 0 means no upper bound.
   */
  between(min: number, max: number): number {
    const first = firstIndexWhere(this.#revisions, (revision) => revision >= min);
    const end = firstIndexWhere(this.#revisions, (revision) => max !== 0 && revision > max);
    return Math.max(0, this.#bytesBefore[end]! - this.#bytesBefore[first]!);
  }
}
