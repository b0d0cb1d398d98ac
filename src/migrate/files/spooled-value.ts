import type { BloomFilter } from "../../rdb/bloom/filter.ts";
import type { StreamSink, StreamState, ValueKind, ValueSink } from "../../rdb/value.ts";
import { StreamWriter } from "../../rdb/write-stream.ts";
import type { ValueWriter } from "../../rdb/write-value.ts";
import type { Entry, Spool } from "../spool.ts";

/**
 * Buffers a value in a temporary file until it is complete. An RDB file stores the element count before the
 * elements, and that count is not known in advance because a collection can change while it is read in pages.
 */
export class SpooledValue implements ValueSink {
  /** A description of the value if its type cannot be written to an RDB file, otherwise "". */
  unknownKind = "";
  readonly #spool: Spool;
  readonly #adaptStream: (state: StreamState) => StreamState;
  #waiting: Entry[] = [];
  #kind: ValueKind = "string";
  #hasDeadlines = false;
  #count = 0;
  #stream: StreamWriter | undefined;
  /** Writes a document or a Bloom filter. These arrive in one call, and are therefore not spooled. */
  #writeWhole: ((writer: ValueWriter) => void) | undefined;

  /** `adaptStream` converts the metadata and groups of a stream before they are encoded. */
  constructor(spool: Spool, adaptStream = (state: StreamState): StreamState => state) {
    this.#adaptStream = adaptStream;
    this.#spool = spool;
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#count++;
    this.#add(0, bytes, from, to);
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#add(0, bytes, from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    this.#count++;
    if (deadline !== 0) this.#hasDeadlines = true;
    this.#add(deadline, bytes, from, to);
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#count++;
    this.#add(score, bytes, from, to);
  }

  end(): void {}

  stream(): StreamSink {
    const writer = new StreamWriter(false);
    this.#stream = writer;
    return { entry: (entry) => writer.entry(entry), end: (state) => writer.end(this.#adaptStream(state)) };
  }

  document(text: Buffer, from: number, to: number): void {
    const copy = Buffer.from(text.subarray(from, to));
    this.#writeWhole = (writer) => writer.document(copy, 0, copy.length);
  }

  filter(filter: BloomFilter): void {
    this.#writeWhole = (writer) => writer.filter(filter);
  }

  unknown(what: string): void {
    this.unknownKind = what;
  }

  get isEmpty(): boolean {
    return this.#count === 0 && this.#stream === undefined && this.#writeWhole === undefined;
  }

  /** Writes the elements received since the last call to the temporary file. */
  async flush(): Promise<void> {
    if (this.#stream !== undefined) this.#waiting.push([0, this.#stream.out.take()]);
    await this.#spool.add(this.#waiting);
    this.#waiting = [];
  }

  /**
   * Replays the whole value into `writer`. Awaits `settle` after each page, so that the caller can drain the
   * writer.
   */
  replay(writer: ValueWriter, settle: () => Promise<void>): Promise<void> {
    if (this.#stream !== undefined) return this.#replayStream(this.#stream, writer, settle);
    if (this.#writeWhole === undefined) return this.replayElements(writer, settle);
    this.#writeWhole(writer);
    return settle();
  }

  async #replayStream(stream: StreamWriter, sink: ValueWriter, settle: () => Promise<void>): Promise<void> {
    sink.beginStream(stream);
    for await (const page of this.#spool.pages()) {
      for (const [, bytes] of page) sink.encoded(bytes);
      await settle();
    }
  }

  /** Replays a string or collection into any sink, awaiting `settle` after each page. */
  async replayElements(sink: ValueSink, settle: () => Promise<void>): Promise<void> {
    sink.begin(this.#kind, this.#count, this.#hasDeadlines);
    let field: Buffer | undefined;
    for await (const page of this.#spool.pages()) {
      for (const [number, text] of page) {
        if (this.#kind === "zset") sink.member(text, 0, text.length, number);
        else if (this.#kind !== "hash") sink.item(text, 0, text.length);
        else if (field === undefined) field = text;
        else {
          sink.field(field, 0, field.length);
          sink.value(text, 0, text.length, number);
          field = undefined;
        }
      }
      await settle();
    }
    sink.end();
  }

  #add(number: number, bytes: Buffer, from: number, to: number): void {
    this.#waiting.push([number, Buffer.from(bytes.subarray(from, to))]);
  }
}
