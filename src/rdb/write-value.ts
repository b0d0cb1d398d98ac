import { assert } from "../base/assert.ts";
import { KvorumError } from "../base/errors.ts";
import { type BloomFilter, writeFilter } from "./bloom/filter.ts";
import { beginDocument, endDocument } from "./module.ts";
import type { Output } from "./output.ts";
import { SmallCollection } from "./small-collection.ts";
import { Text } from "./text.ts";
import { type StreamSink, type ValueKind, type ValueSink, valueTypes } from "./value.ts";
import { type RdbVersion, valkeyVersion } from "./version.ts";
import { StreamWriter } from "./write-stream.ts";

/**
 * Encodes values in RDB format. A small collection gets the compact encoding that Redis uses for the same RDB
 * version. A larger one is written element by element, in encodings that all versions can read.
 */
export class ValueWriter implements ValueSink {
  readonly #out: Output;
  readonly #version: RdbVersion;
  readonly #writeType: (type: number) => void;
  readonly #small: SmallCollection;
  /**
   * Whether to reproduce an old bug that rounded integers near 2^53, for replaying old log entries; see
   * `Text.roundsLargeIntegers`.
   */
  roundsLargeIntegers = false;
  readonly #field = new Text();
  #kind: ValueKind = "string";
  #isSmall = false;
  #hasDeadlines = false;
  /** The element count declared in `begin`, or -1 if unknown. */
  #declaredCount = 0;
  #count = 0;

  /**
   * `writeType` writes a value's type code, plus anything between it and the value, such as the key in an RDB
   * file.
   */
  constructor(
    out: Output,
    version: RdbVersion,
    writeType: (type: number) => void = (type) => out.byte(type),
  ) {
    this.#out = out;
    this.#version = version;
    this.#writeType = writeType;
    this.#small = new SmallCollection(version);
  }

  begin(kind: ValueKind, count: number, hasDeadlines: boolean = false): void {
    if (hasDeadlines && this.#version < 12)
      throw new KvorumError("ERR", "only Redis 7.4 and later can read a hash with fields that expire");
    this.#kind = kind;
    this.#declaredCount = kind === "string" ? 1 : count;
    this.#hasDeadlines = hasDeadlines;
    this.#count = 0;
    this.#isSmall = kind !== "string" && !hasDeadlines;
    if (this.#isSmall) this.#small.begin(kind);
    else this.#beginLarge();
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#count++;
    this.#text(bytes, from, to);
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#field.set(bytes, from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    assert(deadline === 0 || this.#hasDeadlines, "field TTLs must be declared in begin()");
    this.#count++;
    // The format stores 1 plus the offset from the hash's earliest expiry time, which is unknown here.
    // `#beginLarge` writes 1 ms as the earliest time, so the stored number equals `deadline`.
    const isValkey = this.#version === valkeyVersion;
    if (this.#hasDeadlines && !isValkey) this.#out.length(deadline);
    this.#text(this.#field.bytes, this.#field.from, this.#field.to);
    this.#text(bytes, from, to);
    if (this.#hasDeadlines && isValkey) this.#out.int64(deadline || -1);
  }

  /** Adds a sorted set member. Members must be added in order: by score, then by bytes. */
  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#count++;
    this.#text(bytes, from, to);
    if (this.#isSmall) this.#small.addScore(score);
    else this.#out.double(score);
  }

  end(): void {
    assert(
      this.#declaredCount < 0 || this.#declaredCount === this.#count,
      "the element count must match the one declared in begin()",
    );
    if (this.#isSmall) this.#small.write(this.#out, this.#writeType);
    else if (this.#declaredCount < 0) this.#out.closeLength(this.#count);
  }

  /** Streams are always written in the encoding of Redis 7.0 or later, regardless of the RDB version. */
  stream(): StreamSink {
    const writer = new StreamWriter(this.#version >= 11);
    return {
      entry: (entry) => writer.entry(entry),
      end: (state) => {
        writer.end(state);
        this.#writeType(writer.type);
        this.#out.length(writer.nodes);
        this.#out.raw(writer.out.bytes, 0, writer.out.end);
      },
    };
  }

  /** Writes a JSON document in the format that Redis with RedisJSON 2 or later and Valkey can read. */
  document(text: Buffer, from: number, to: number): void {
    const out = this.beginEncoded(valueTypes.module);
    beginDocument(out);
    out.text(text, from, to);
    endDocument(out);
  }

  filter(filter: BloomFilter): void {
    const out = this.beginEncoded(valueTypes.module);
    const writeBitmap = (layer: number): Iterable<void> => {
      out.text(filter.bitmaps[layer]!, 0, filter.layers[layer]!.bytes);
      return [];
    };
    for (const _ of writeFilter(out, filter, writeBitmap));
  }

  /** Writes the type code of a value that the caller encodes. Returns the output for it. */
  beginEncoded(type: number): Output {
    this.#writeType(type);
    return this.#out;
  }

  unknown(what: string): void {
    throw new KvorumError("ERR", `kvorum does not write ${what}`);
  }

  #text(bytes: Buffer, from: number, to: number): void {
    if (this.#isSmall) {
      if (this.#small.add(bytes, from, to)) return;
      this.#unpack();
    }
    this.#out.text(bytes, from, to);
  }

  #beginLarge(): void {
    const out = this.#out;
    if (!this.#hasDeadlines) this.#writeType(valueTypes[this.#kind]);
    else if (this.#version === valkeyVersion) this.#writeType(valueTypes.valkeyHash);
    else {
      this.#writeType(valueTypes.expiringHash);
      out.int64(1);
    }
    if (this.#kind === "string") return;
    if (this.#declaredCount < 0) out.openLength();
    else out.length(this.#declaredCount);
  }

  /** Switches from the compact encoding to the general one, and writes the elements buffered so far. */
  #unpack(): void {
    this.#isSmall = false;
    this.#beginLarge();
    // Before RDB version 10, only sets of integers are buffered.
    if (this.#version < 10 && this.#count === 1) return;
    const entries = this.#small.entries();
    const text = new Text();
    text.roundsLargeIntegers = this.roundsLargeIntegers;
    while (entries.next(text)) {
      this.#out.text(text.bytes, text.from, text.to);
      if (this.#kind === "zset" && entries.next(text)) this.#out.double(text.score());
    }
  }
}
