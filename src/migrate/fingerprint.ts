import { KvorumError } from "../base/errors.ts";
import { halfSipHash } from "../base/hash/half-sip-hash.ts";
import type { StreamId } from "../base/stream-id.ts";
import { viewOf } from "../base/words.ts";
import { encodeDocument } from "../json/document.ts";
import { systemRandom } from "../platform/random.ts";
import type { BloomFilter } from "../rdb/bloom/filter.ts";
import { encodeHeader } from "../rdb/bloom/header.ts";
import type { StreamSink, ValueKind, ValueSink } from "../rdb/value.ts";
import { hasRoundedNumber } from "./rounding.ts";

type Kind = ValueKind | "document" | "filter";

/**
 * Computes a short digest of a value: equal values have the same `text`. The element order of sets, hashes
 * and sorted sets does not matter. The collision probability is 2^-62.
 */
export class Fingerprint implements ValueSink {
  /** A description of the value if kvorum does not support its type, otherwise "". */
  unknownKind = "";
  /** The total size of all elements, in bytes. */
  bytes = 0;
  #kind: Kind = "string";
  #count = 0;
  readonly #sums = [0, 0];
  readonly #names = [0, 0];
  readonly #nowMs: number;

  /** Hash fields that expire by `nowMs` are ignored. */
  constructor(nowMs: number = 0) {
    this.#nowMs = nowMs;
  }

  get text(): string {
    return `${this.#kind} ${this.#count} ${this.#sums}`;
  }

  begin(kind: Kind): void {
    this.#kind = kind;
    this.#count = 0;
    this.#sums.fill(0);
    this.unknownKind = "";
    this.bytes = 0;
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#count++;
    this.bytes += to - from;
    if (this.#kind === "string" && isHyperLogLog(bytes, from, to)) {
      // PFCOUNT in Redis caches its result in bytes 8 to 15, which does not change the value.
      this.#hashItem(bytes, from, from + 8);
      this.#hashItem(bytes, from + 16, to);
    } else this.#hashItem(bytes, from, to);
  }

  #hashItem(bytes: Buffer, from: number, to: number): void {
    for (const i of both) {
      const sum = this.#sums[i]!;
      const isOrdered = this.#kind !== "set";
      const hash = hashOf(i, isOrdered ? sum : 0, viewOf(bytes), from, to);
      this.#sums[i] = isOrdered ? hash : (sum + hash) | 0;
    }
  }

  field(bytes: Buffer, from: number, to: number): void {
    for (const i of both) this.#names[i] = hashOf(i, 0, viewOf(bytes), from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    // DUMP includes expired fields that the server has not removed yet.
    if (deadline !== 0 && deadline <= this.#nowMs) return;
    this.bytes += to - from;
    this.#add((i) => hashOf(i, this.#names[i]!, viewOf(bytes), from, to), deadline);
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.bytes += to - from;
    // Adding 0 turns -0 into 0, because Redis drops the sign of zero in small sorted sets.
    this.#add((i) => hashOf(i, 0, viewOf(bytes), from, to), score + 0);
  }

  end(): void {}

  /**
   * Hashes the stored form of a document, so that whitespace and the spelling of numbers and escapes do not
   * matter. The order of members does, because clients see it.
   */
  document(text: Buffer, from: number, to: number): void {
    let stored: Buffer;
    try {
      stored = encodeDocument(text, from, to);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.unknown(`the JSON document (${error.message})`);
      return;
    }
    if (hasRoundedNumber(text.subarray(from, to))) {
      this.unknown("all digits of a JSON number");
      return;
    }
    this.begin("document");
    this.item(stored, 0, stored.length);
    this.end();
  }

  filter(filter: BloomFilter): void {
    this.begin("filter");
    this.#words(encodeHeader(filter));
    for (const bitmap of filter.bitmaps) this.#words(bitmap);
    this.end();
  }

  /**
   * Hashes a stream. Delivery times are excluded, because they differ by the clock offset between the two
   * servers.
   */
  stream(): StreamSink {
    this.begin("list");
    return {
      entry: ({ id, texts }) => {
        this.#words(id);
        for (const text of texts) this.item(text, 0, text.length);
      },
      end: ({ lastId, groups }) => {
        this.#words("stream", lastId);
        for (const group of groups) {
          this.#words("group", group.name, group.lastId);
          for (const { name, pending } of group.consumers) {
            this.#words("consumer", name);
            for (const { id, deliveries } of pending) this.#words(id, Number(deliveries));
          }
          // Sort the entries released by XNACK by ID. A stream that is read in pages has them in that order,
          // because XPENDING does not show the order in which they were released.
          for (const { id, deliveries } of group.released.toSorted((a, b) => a.id.compare(b.id)))
            this.#words("released", id, Number(deliveries));
        }
        this.end();
      },
    };
  }

  #words(...words: readonly (Buffer | StreamId | string | number)[]): void {
    for (const word of words) {
      const text = Buffer.isBuffer(word) ? word : Buffer.from(String(word));
      this.item(text, 0, text.length);
    }
  }

  unknown(what: string): void {
    this.unknownKind = what;
  }

  /** Adds an element that consists of bytes and a number (a score or an expiry time). */
  #add(hashOfBytes: (i: number) => number, number: number): void {
    this.#count++;
    numbers.setFloat64(0, number);
    for (const i of both) this.#sums[i] = (this.#sums[i]! + hashOf(i, hashOfBytes(i), numbers, 0, 8)) | 0;
  }
}

/** Returns a 53-bit hash of a database number and key name. */
export function hashOfName(db: number, key: Buffer, from: number, to: number): number {
  const view = viewOf(key);
  return hashOf(0, db, view, from, to) * 2 ** 22 + (hashOf(1, db, view, from, to) >>> 9);
}

function isHyperLogLog(bytes: Buffer, from: number, to: number): boolean {
  return to - from > 16 && bytes[from] === 0x48 && bytes.toString("latin1", from, from + 4) === "HYLL";
}

const both = [0, 1] as const;
const numbers = new DataView(new ArrayBuffer(8));
const keys: readonly number[] = Array.from({ length: 4 }, () => systemRandom.uint32() | 0);

/**
 * Computes one of two independent hashes (`which` is 0 or 1) of a byte range, seeded with the hash `before`.
 */
function hashOf(which: number, before: number, view: DataView, from: number, to: number): number {
  return halfSipHash(keys[which * 2]! ^ before, keys[which * 2 + 1]!, view, from, to);
}
