import { assert } from "../base/assert.ts";
import { KvorumError } from "../base/errors.ts";
import type { Output } from "./output.ts";
import { SmallCollection } from "./small-collection.ts";
import { Text } from "./text.ts";
import { type RdbVersion, type StreamSink, type ValueKind, type ValueSink, valueTypes } from "./value.ts";
import { StreamWriter } from "./write-stream.ts";

/**
 * Encodes values. A small collection gets the packed form that Redis of the same version writes; a larger one is written element
 * by element, in forms that all versions read.
 */
export class ValueWriter implements ValueSink {
  readonly #out: Output;
  readonly #version: RdbVersion;
  readonly #writeType: (type: number) => void;
  readonly #small: SmallCollection;
  /** See `Text.roundsLargeIntegers`. */
  roundsLargeIntegers = false;
  readonly #field = new Text();
  #kind: ValueKind = "string";
  #isSmall = false;
  #hasDeadlines = false;
  /** The announced number of elements, or -1; and how many came. */
  #announced = 0;
  #count = 0;

  /** `writeType` writes the type of a value, and what comes between it and the value. */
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
    this.#announced = kind === "string" ? 1 : count;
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
    assert(deadline === 0 || this.#hasDeadlines, "fields that expire were announced");
    this.#count++;
    // Deadlines count from the earliest one, which is unknown here. So they count from 1 ms, which is earlier than any.
    if (this.#hasDeadlines) this.#out.length(deadline);
    this.#text(this.#field.bytes, this.#field.from, this.#field.to);
    this.#text(bytes, from, to);
  }

  /** Takes the members of a sorted set in their order: by score, then by bytes. */
  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#count++;
    this.#text(bytes, from, to);
    if (this.#isSmall) this.#small.addScore(score);
    else this.#out.double(score);
  }

  end(): void {
    assert(
      this.#announced < 0 || this.#announced === this.#count,
      "all announced elements came, and no more",
    );
    if (this.#isSmall) this.#small.write(this.#out, this.#writeType);
    else if (this.#announced < 0) this.#out.closeLength(this.#count);
  }

  /** Streams get the form of Redis 7.0 at least, whatever the version of the file. */
  stream(): StreamSink {
    const writer = new StreamWriter(this.#version >= 11);
    return {
      entry: (entry) => writer.entry(entry),
      end: (state) => {
        writer.end(state);
        this.beginStream(writer);
        this.encoded(writer.out.take());
      },
    };
  }

  /** Begins a stream that a writer has encoded to its end. The bytes follow by `encoded`. */
  beginStream({ type, nodes }: StreamWriter): void {
    this.#writeType(type);
    this.#out.length(nodes);
  }

  encoded(bytes: Buffer): void {
    this.#out.raw(bytes, 0, bytes.length);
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
    this.#writeType(this.#hasDeadlines ? valueTypes.mortalHash : valueTypes[this.#kind]);
    if (this.#kind === "string") return;
    if (this.#hasDeadlines) out.int64(1);
    if (this.#announced < 0) out.openLength();
    else out.length(this.#announced);
  }

  /** Writes element by element what was gathered for a packed form. */
  #unpack(): void {
    this.#isSmall = false;
    this.#beginLarge();
    const entries = this.#small.entries();
    const text = new Text();
    text.roundsLargeIntegers = this.roundsLargeIntegers;
    while (entries.next(text)) {
      this.#out.text(text.bytes, text.from, text.to);
      if (this.#kind === "zset" && entries.next(text)) this.#out.double(text.score());
    }
  }
}
